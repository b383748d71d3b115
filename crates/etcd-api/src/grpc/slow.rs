//! The log of slow unary calls. It contains keys, but never values.

use std::time::Duration;

use etcd_http::Remote;
use tonic::Code;
use tracing::warn;

use super::RequestSummary;
use crate::{RequestTimings, Wait};

/// The maximum number of bytes of a key in a log line.
const KEY_SHOWN: usize = 128;

/// Logs each call that takes longer than the threshold. The subscriber limits the number of lines.
pub(crate) struct SlowLog {
    threshold: Duration,
}

/// A finished call.
pub(crate) struct Finished<'a> {
    pub(crate) path: &'static str,
    pub(crate) remote: Remote,
    pub(crate) request: &'a RequestSummary,
    pub(crate) request_size: usize,
    /// The number of keys in the response, or -1 if this is not known.
    pub(crate) response_count: i64,
    pub(crate) response_size: usize,
    pub(crate) timings: RequestTimings,
    pub(crate) code: Code,
}

impl SlowLog {
    pub(crate) fn new(threshold: Duration) -> Self {
        Self { threshold }
    }

    /// Logs the call if it was slow. A threshold of zero disables the log.
    pub(crate) fn note(&self, took: Duration, call: &Finished<'_>) {
        if took <= self.threshold || self.threshold.is_zero() {
            return;
        }
        let shown = &call.request.key[..call.request.key.len().min(KEY_SHOWN)];
        warn!(
            took_ms = took.as_millis() as u64,
            confirm_ms = call.timings.confirm.ms(),
            log_ms = call.timings.log.ms(),
            queued_ms = call.timings.queued.ms(),
            apply_ms = call.timings.apply.ms(),
            waiting_for = call.timings.waiting_for.map(Wait::name),
            code = ?call.code,
            remote = %call.remote,
            method = call.path,
            key = %shown.escape_ascii(),
            request_count = call.request.count,
            request_size = call.request_size,
            response_count = call.response_count,
            response_size = call.response_size,
            "request stats"
        );
    }
}

#[cfg(test)]
mod tests;
