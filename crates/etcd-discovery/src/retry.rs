//! Retries of failed requests.

use std::sync::Arc;
use std::time::Duration;

use tracing::warn;

use crate::error::DiscoveryError;
use crate::sleeper::Sleeper;

const FIRST_PAUSE: Duration = Duration::from_secs(2);
const MAX_PAUSE: Duration = Duration::from_secs(256);

/// The failure of one request to the service.
#[derive(Debug)]
pub(crate) enum Failure {
    /// It may disappear after some time. Contains the reason.
    Temporary(String),
    /// There was no response in time.
    #[cfg_attr(not(feature = "v2"), allow(dead_code, reason = "v3 retries it like other failures"))]
    Timeout,
    /// A retry would not help.
    Permanent(DiscoveryError),
}

impl From<DiscoveryError> for Failure {
    fn from(error: DiscoveryError) -> Self {
        Self::Permanent(error)
    }
}

/// The step in which a failure happens.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Phase {
    /// The first requests, before this member is registered.
    StatusCheck,
    /// Registering.
    Registering,
    /// Waiting for others. This member is registered and would be refused if it started again, so it does not
    /// give up.
    Waiting,
}

impl Phase {
    const fn words(self) -> &'static str {
        match self {
            Self::StatusCheck => "cluster status check",
            Self::Registering => "registering",
            Self::Waiting => "waiting for other nodes",
        }
    }
}

/// Pauses of 2, 4, 8 … 256 s between attempts. They start again at 2 s after a success.
pub(crate) struct Retry {
    sleeper: Arc<dyn Sleeper>,
    /// The address of the service, for the log.
    address: String,
    next: Duration,
}

impl Retry {
    pub(crate) fn new(sleeper: Arc<dyn Sleeper>, address: String) -> Self {
        Self { sleeper, address, next: FIRST_PAUSE }
    }

    pub(crate) const fn succeeded(&mut self) {
        self.next = FIRST_PAUSE;
    }

    /// Waits until the next attempt.
    ///
    /// # Errors
    /// If there must be no next attempt.
    ///
    /// # Source
    /// etcd `server/etcdserver/api/v2discovery/discovery.go`, `logAndBackoffForRetry`.
    pub(crate) async fn after(&mut self, failure: Failure, phase: Phase) -> Result<(), DiscoveryError> {
        let reason = match failure {
            Failure::Permanent(error) => return Err(error),
            Failure::Timeout if phase == Phase::StatusCheck => return Err(DiscoveryError::Timeout),
            Failure::Timeout => DiscoveryError::Timeout.to_string(),
            Failure::Temporary(reason) => reason,
        };
        let (url, backoff) = (self.address.as_str(), format!("{}s", self.next.as_secs()));
        warn!(url, error = reason, "failed to get from discovery server");
        let what = phase.words();
        warn!(url, reason = what, backoff, "{what}: error connecting to {url}, retrying in {backoff}");
        self.sleeper.sleep(self.next).await;
        self.next = (self.next * 2).min(MAX_PAUSE);
        Ok(())
    }

    /// A short pause without a failure: the service responds although nothing has changed.
    pub(crate) async fn short_pause(&self) {
        self.sleeper.sleep(Duration::from_secs(1)).await;
    }
}
