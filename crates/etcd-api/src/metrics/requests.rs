//! `etcd_server_request_duration_seconds`: the time from the arrival of a request to its response.

use std::fmt;
use std::time::Duration;

use etcd_metrics::Histogram;
use prometheus_client::collector::Collector;
use prometheus_client::encoding::DescriptorEncoder;

use crate::rpc::Rpc;

/// Durations by type and success.
#[derive(Debug)]
pub(crate) struct Requests {
    /// The durations by call. `None` if a call is not measured.
    by_call: Box<[Option<RequestKind>]>,
    /// The durations of read-only transactions.
    read_only: RequestKind,
}

#[derive(Debug)]
struct RequestKind {
    name: &'static str,
    failed: Histogram,
    succeeded: Histogram,
}

impl RequestKind {
    fn new(name: &'static str) -> Self {
        Self { name, failed: Histogram::default(), succeeded: Histogram::default() }
    }
}

impl Default for Requests {
    fn default() -> Self {
        let by_call = Rpc::ALL.iter().map(|rpc| rpc.duration_label().map(RequestKind::new)).collect();
        Self { by_call, read_only: RequestKind::new("ReadonlyTxn") }
    }
}

impl Requests {
    /// Records the duration of a request.
    pub(crate) fn record(&self, rpc: Rpc, is_read_only: bool, has_succeeded: bool, took: Duration) {
        let kind = if is_read_only { Some(&self.read_only) } else { self.by_call[rpc as usize].as_ref() };
        if let Some(kind) = kind {
            let times = if has_succeeded { &kind.succeeded } else { &kind.failed };
            times.observe(took);
        }
    }
}

impl Collector for Requests {
    fn encode(&self, mut encoder: DescriptorEncoder<'_>) -> fmt::Result {
        let kinds = self.by_call.iter().flatten().chain([&self.read_only]);
        let family = kinds.flat_map(|kind| {
            let both = [("false", &kind.failed), ("true", &kind.succeeded)];
            let seen = both.into_iter().filter(|(_, times)| times.count() > 0);
            seen.map(|(success, times)| ([("type", kind.name), ("success", success)], times))
        });
        let help = "Response latency distribution in seconds for each type";
        Histogram::write_family(&mut encoder, "etcd_server_request_duration_seconds", help, family)
    }
}
