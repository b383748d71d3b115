//! Pauses between attempts. Tests replace them.

use std::fmt;
use std::pin::Pin;
use std::time::Duration;

/// Waits between two attempts.
pub trait Sleeper: fmt::Debug + Send + Sync {
    /// Returns a future that completes after `length`.
    fn sleep(&self, length: Duration) -> Pin<Box<dyn Future<Output = ()> + Send>>;
}

/// Sleeps with the timer of tokio.
#[derive(Debug, Clone, Copy)]
pub struct TokioSleeper;

impl Sleeper for TokioSleeper {
    fn sleep(&self, length: Duration) -> Pin<Box<dyn Future<Output = ()> + Send>> {
        Box::pin(tokio::time::sleep(length))
    }
}
