//! Pauses between attempts. Tests replace them.

use std::fmt;
use std::pin::Pin;
use std::time::Duration;

/// Waits between two attempts.
pub trait Sleeper: fmt::Debug + Send + Sync {
    /// Returns a future that completes after `length`.
    fn pause(&self, length: Duration) -> Pin<Box<dyn Future<Output = ()> + Send>>;
}

/// Real pauses, for production.
#[derive(Debug, Clone, Copy)]
pub struct RealPauses;

impl Sleeper for RealPauses {
    fn pause(&self, length: Duration) -> Pin<Box<dyn Future<Output = ()> + Send>> {
        Box::pin(tokio::time::sleep(length))
    }
}
