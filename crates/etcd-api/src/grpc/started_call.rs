//! An admitted call.

use std::time::{Duration, Instant};

use super::slow::Finished;
use super::{RequestSummary, Rpc};
use etcd_http::Share;

use crate::Delays;
use crate::api::Shared;
use crate::serve::Remote;

/// A call that is being answered, with the data for metrics and for the log of slow calls.
pub(crate) struct StartedCall {
    pub(super) rpc: Rpc,
    pub(super) summary: RequestSummary,
    /// The size of the request in bytes.
    pub(super) size: usize,
    pub(super) is_read_only_txn: bool,
    pub(super) started: Instant,
    /// The timeout that the client has set.
    pub(super) timeout: Option<Duration>,
    pub(super) remote: Remote,
    pub(super) delays: Delays,
    /// Held until the call is answered, because the request uses memory until then.
    pub(super) _share: Option<Share>,
}

impl StartedCall {
    /// Returns the remaining time until the deadline of the client.
    pub(super) fn left(&self) -> Duration {
        self.timeout.map_or(Duration::MAX, |timeout| timeout.saturating_sub(self.started.elapsed()))
    }

    pub(super) fn deadline(&self) -> Option<Instant> {
        self.timeout.and_then(|timeout| self.started.checked_add(timeout))
    }

    /// Records the duration of the call, and returns it.
    pub(crate) fn count(&self, shared: &Shared, has_succeeded: bool) -> Duration {
        let took = self.started.elapsed();
        shared.metrics.requests().answered(self.rpc, self.is_read_only_txn, has_succeeded, took);
        took
    }

    /// Logs the call if it was slow. `size` is the size of the response in bytes, and `count` the number of its keys.
    pub(crate) fn log(&self, shared: &Shared, took: Duration, count: i64, size: usize) {
        let finished = Finished {
            path: self.rpc.path(),
            remote: self.remote,
            request: &self.summary,
            request_size: self.size,
            response_count: count,
            response_size: size,
            delays: self.delays,
        };
        shared.slow.note(took, &finished);
    }
}
