//! An admitted call.

use std::time::{Duration, Instant};

use etcd_http::{Remote, Share};
use tonic::Code;

use super::slow::Finished;
use super::unary::within;
use super::{RequestSummary, Shared};
use crate::rpc::Rpc;
use crate::{Error, RequestTimings, Wait};

/// A call that is being handled, with the data for metrics and for the log of slow calls.
pub(crate) struct StartedCall {
    pub(super) rpc: Rpc,
    pub(super) summary: RequestSummary,
    /// The size of the request in bytes.
    pub(super) size: usize,
    pub(super) is_read_only_txn: bool,
    /// Whether the call waits for other clients. Such a call is never logged as slow.
    pub(super) waits: bool,
    pub(super) started: Instant,
    /// The timeout that the client has set.
    pub(super) timeout: Option<Duration>,
    pub(super) remote: Remote,
    pub(super) timings: RequestTimings,
    /// Held until the call is handled, because the request uses memory until then.
    pub(super) _share: Option<Share>,
}

impl StartedCall {
    /// Returns the remaining time until the deadline of the client.
    pub(super) fn left(&self) -> Duration {
        self.timeout.map_or(Duration::MAX, |timeout| timeout.saturating_sub(self.started.elapsed()))
    }

    pub(crate) fn deadline(&self) -> Option<Instant> {
        self.timeout.and_then(|timeout| self.started.checked_add(timeout))
    }

    /// Waits for a slot until the deadline of the client. Records the call if it ends here.
    pub(crate) async fn wait_for_slot<T>(
        &self,
        shared: &Shared,
        slot: impl Future<Output = Result<T, Error>>,
    ) -> Result<T, Error> {
        let timings = RequestTimings { waiting_for: Some(Wait::Slot), ..self.timings };
        let failed = |code| self.record_with(shared, Err(code), timings);
        let (taken, _) = RequestTimings::of(within(self.left(), slot), |_| failed(Code::Cancelled)).await;
        taken.unwrap_or(Err(Error::DeadlineExceeded)).inspect_err(|error| failed(error.code()))
    }

    /// Records the duration of the call, and logs it if it was slow. `outcome` is the size of the response in bytes
    /// with the number of its keys, or the code of the error.
    pub(crate) fn record(&self, shared: &Shared, outcome: Result<(usize, i64), Code>) {
        self.record_with(shared, outcome, self.timings);
    }

    /// Like [`StartedCall::record`], with timings that are not stored in the call yet.
    pub(super) fn record_with(
        &self,
        shared: &Shared,
        outcome: Result<(usize, i64), Code>,
        timings: RequestTimings,
    ) {
        let took = self.started.elapsed();
        shared.metrics.requests().record(self.rpc, self.is_read_only_txn, outcome.is_ok(), took);
        if self.waits {
            return;
        }
        let (response_size, response_count) = outcome.unwrap_or_default();
        let finished = Finished {
            path: self.rpc.path(),
            remote: self.remote,
            request: &self.summary,
            request_size: self.size,
            response_count,
            response_size,
            timings,
            code: outcome.err().unwrap_or(Code::Ok),
        };
        shared.slow.note(took, &finished);
    }
}
