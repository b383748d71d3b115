//! Asks the name servers for the names that a name may mean.

use std::net::SocketAddr;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::Duration;

use futures_util::StreamExt as _;
use futures_util::stream::FuturesUnordered;
use hickory_resolver::proto::rr::{Name, Record, RecordType};
use tokio::time::{sleep, timeout};

use super::LookupError;
use super::config::Config;
use super::exchange::{Failure, ask};

/// The maximum duration of a search.
const LIMIT: Duration = Duration::from_secs(30);

/// The time after which the next server is asked as well.
const HEAD_START: Duration = Duration::from_millis(400);

/// Returns the records of the first candidate that has some of these types. A failure of one candidate does not
/// end the search. The error is that of the name itself.
pub(super) async fn search(
    config: &Config,
    name: &str,
    types: &[RecordType],
) -> Result<Vec<Record>, LookupError> {
    static TURN: AtomicUsize = AtomicUsize::new(0);
    let mut servers = config.servers.clone();
    if config.rotate {
        servers.rotate_left(TURN.fetch_add(1, Ordering::Relaxed) % config.servers.len());
    }
    let mut search = Search { config, types, servers };
    let found = timeout(LIMIT, search.candidates(name)).await.unwrap_or(Err(Failure::Timeout));
    found.map_err(|failure| LookupError::new(name, failure))
}

struct Search<'a> {
    config: &'a Config,
    types: &'a [RecordType],
    servers: Vec<SocketAddr>,
}

impl Search<'_> {
    async fn candidates(&mut self, name: &str) -> Result<Vec<Record>, Failure> {
        let mut reported = Failure::NoSuchHost;
        for candidate in self.config.candidates(name) {
            let Some(full) = dns_name(&candidate) else { continue };
            match self.attempts(&full).await {
                Ok(records) => return Ok(records),
                Err(failure) if candidate == name.trim_end_matches('.') => reported = failure,
                Err(_) => {}
            }
        }
        Err(reported)
    }

    async fn attempts(&mut self, name: &Name) -> Result<Vec<Record>, Failure> {
        let mut left = self.config.attempts;
        loop {
            left -= 1;
            match self.round(name).await {
                Err(failure) if failure != Failure::NoSuchHost && left > 0 => {}
                outcome => return outcome,
            }
        }
    }

    /// Asks the servers in order. Records of any server are used at once. But a later server may not know the
    /// private zones of an earlier one, so its "no such host" only counts after the earlier ones have failed.
    async fn round(&mut self, name: &Name) -> Result<Vec<Record>, Failure> {
        let (config, types, servers) = (self.config, self.types, self.servers.clone());
        let mut waiting = servers.iter().enumerate();
        let mut failures = vec![None; servers.len()];
        let mut queries = FuturesUnordered::new();
        loop {
            if !failures.contains(&Some(Failure::NoSuchHost))
                && let Some((index, server)) = waiting.next()
            {
                queries.push(async move { (index, ask(config, *server, name, types).await) });
            }
            let (index, failure) = tokio::select! {
                Some((index, outcome)) = queries.next() => match outcome {
                    Ok(records) => return Ok(records),
                    Err(failure) => (index, failure),
                },
                () = sleep(HEAD_START) => continue,
            };
            if failure == Failure::Timeout {
                // The other candidates do not wait for this server again.
                self.servers.sort_by_key(|server| *server == servers[index]);
            }
            failures[index] = Some(failure.clone());
            match failures.iter().find(|failure| matches!(failure, None | Some(Failure::NoSuchHost))) {
                Some(None) => {}
                Some(Some(_)) => return Err(Failure::NoSuchHost),
                None => return Err(failure),
            }
        }
    }
}

/// Returns `None` if the text is not a name. Underscores are allowed everywhere, unlike in IDNA.
fn dns_name(text: &str) -> Option<Name> {
    let is_valid = text.bytes().all(|byte| byte.is_ascii_alphanumeric() || b"-_.".contains(&byte));
    Name::from_labels(text.split('.').map(str::as_bytes)).ok().filter(|_| is_valid)
}
