//! `etcdctl endpoint wait`
//!
//! It only reads `/readyz` and `/metrics`. So it needs no user, and also works with the URLs of `--listen-metrics-urls`.

use std::time::Duration;

use etcd_cli::{Code, Failure, screen};
use etcd_clientv3::Client;
use futures_util::future::join_all;
use tokio::time::{sleep, timeout};

use crate::context::Context;
use crate::metrics;

/// The pause between two rounds of requests.
const INTERVAL: Duration = Duration::from_millis(500);

/// Maximum time for the responses of one endpoint in a round.
const ENDPOINT_TIMEOUT: Duration = Duration::from_secs(5);

/// Waits until one endpoint is a ready member whose cluster size and number of voters are both `voters`. The state of
/// the others is printed when it changes.
///
/// # Errors
/// If `--command-timeout` is set and has passed.
pub(super) async fn run(
    context: &Context,
    client: &Client,
    endpoints: &[String],
    voters: u8,
) -> Result<(), Failure> {
    let limit = context.given_timeout().unwrap_or(Duration::MAX);
    timeout(limit, wait(client, endpoints, voters)).await.map_err(|_elapsed| {
        Failure::new(Code::Error, format!("no endpoint has reported a cluster of {voters} voters"))
    })?;
    screen::print_line(format_args!("The cluster has {voters} voters."))
}

async fn wait(client: &Client, endpoints: &[String], voters: u8) {
    let mut printed = vec![String::new(); endpoints.len()];
    loop {
        let checks = endpoints.iter().map(|endpoint| async move {
            let checked = timeout(ENDPOINT_TIMEOUT, check(client.only(endpoint), voters)).await;
            checked.unwrap_or_else(|_elapsed| Err("no response".to_owned())).err()
        });
        let Some(reasons) = join_all(checks).await.into_iter().collect::<Option<Vec<_>>>() else { return };
        for ((endpoint, reason), before) in endpoints.iter().zip(&reasons).zip(&printed) {
            if reason != before {
                screen::warn(format_args!("{endpoint}: {reason}"));
            }
        }
        printed = reasons;
        sleep(INTERVAL).await;
    }
}

async fn check(client: Client, voters: u8) -> Result<(), String> {
    // A member that is not ready may know an old membership.
    client.page("/readyz").await.map_err(|error| format!("not ready: {error}"))?;
    check_metrics(&client.page("/metrics").await.map_err(|error| error.to_string())?, voters)
}

fn check_metrics(page: &str, wanted: u8) -> Result<(), String> {
    let size = metrics::sum(page, "etcd_autopilot_cluster_size");
    let Some((size, voters)) = size.zip(metrics::sum(page, "etcd_autopilot_voters")) else {
        return Err("it runs without --cluster-size".to_owned());
    };
    if [size, voters] == [f64::from(wanted); 2] {
        Ok(())
    } else {
        Err(format!("it knows {voters} voters, and its cluster size is {size}"))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_size_and_the_voters_must_both_match() {
        let check = |size: u8, voters: u8| {
            check_metrics(&format!("etcd_autopilot_cluster_size {size}\netcd_autopilot_voters {voters}\n"), 3)
        };
        assert_eq!(check(3, 3), Ok(()));
        assert_eq!(check(3, 5).unwrap_err(), "it knows 5 voters, and its cluster size is 3");
        assert_eq!(check(5, 3).unwrap_err(), "it knows 3 voters, and its cluster size is 5");
        assert_eq!(check_metrics("up 1\n", 3).unwrap_err(), "it runs without --cluster-size");
    }
}
