//! Repeats a step of a start that depends on DNS or on other hosts.

use std::fmt::Display;
use std::time::Duration;

use tokio::time::{Instant, sleep};
use tracing::warn;

/// The time for which a start waits for one thing. etcd waits as long for the names of its own URLs, and CoreDNS
/// in Kubernetes keeps a response for at most this time.
pub const START_LIMIT: Duration = Duration::from_secs(30);

/// The pause between two attempts.
const PAUSE: Duration = Duration::from_secs(1);

/// The minimum time between two log lines with the same error.
const LOG_INTERVAL: Duration = Duration::from_secs(5);

/// Repeats `attempt` each second until it succeeds, and logs `waiting for {what}` with the error meanwhile.
///
/// No attempt begins after `limit`. Each attempt must have its own time limit.
///
/// # Errors
/// The first error for which `may_pass` is false, or the last one within `limit`.
pub async fn wait_for<T, E: Display, F: Future<Output = Result<T, E>>>(
    what: &str,
    limit: Duration,
    may_pass: impl Fn(&E) -> bool,
    mut attempt: impl FnMut() -> F,
) -> Result<T, E> {
    let deadline = Instant::now() + limit;
    let mut logged = (String::new(), Instant::now());
    loop {
        let error = match attempt().await {
            Err(error) if may_pass(&error) && Instant::now() + PAUSE <= deadline => error.to_string(),
            outcome => return outcome,
        };
        let now = Instant::now();
        if error != logged.0 || now >= logged.1 + LOG_INTERVAL {
            warn!(error, remaining_s = deadline.duration_since(now).as_secs(), "waiting for {what}");
            logged = (error, now);
        }
        sleep(PAUSE).await;
    }
}

#[cfg(test)]
mod tests {
    use std::future::ready;

    use super::*;

    /// Returns the outcome and the seconds until then. The attempts have these outcomes, and then the last one.
    async fn run(outcomes: &[Result<u8, &'static str>]) -> (Result<u8, &'static str>, u64) {
        let begin = Instant::now();
        let mut left = outcomes.iter();
        let attempt = || ready(*left.next().or_else(|| outcomes.last()).unwrap());
        let outcome = wait_for("a test", START_LIMIT, |error| *error != "final", attempt).await;
        (outcome, begin.elapsed().as_secs())
    }

    #[tokio::test(start_paused = true)]
    async fn the_wait_ends_with_a_success_a_final_error_or_the_limit() {
        assert_eq!(run(&[Ok(1)]).await, (Ok(1), 0));
        assert_eq!(run(&[Err("early"), Err("early"), Ok(1)]).await, (Ok(1), 2));
        assert_eq!(run(&[Err("early"), Err("final"), Ok(1)]).await, (Err("final"), 1));
        assert_eq!(run(&[Err("early"), Err("late")]).await, (Err("late"), 30));
    }
}
