//! Settings of the client side: requests, connections, metrics and traces.

use std::time::Duration;

use etcd_api::metrics::Detail;
use etcd_config::Tracing;
use etcd_http::{Http2Options, WhenFull};
use etcd_replica::FeatureGate;
use tracing::warn;

/// The minimum of `--watch-progress-notify-interval`, as in etcd.
const MIN_WATCH_PROGRESS: Duration = Duration::from_millis(100);

/// The value if `--grpc-keepalive-min-time` is 0. It is the default of gRPC, as in etcd.
///
/// # Source
/// grpc-go `internal/transport/defaults.go`.
const GRPC_MIN_TIME: Duration = Duration::from_secs(5 * 60);

/// If the client port has no free connection, one without open requests for this time is closed. gRPC clients connect again by
/// themselves.
const IDLE_FOR: Duration = Duration::from_secs(10);

/// Settings of the client side.
#[derive(Debug)]
pub(crate) struct ClientSettings {
    pub(crate) api: etcd_api::Options,
    pub(crate) http2: Http2Options,
    /// Always `false` in a build without the v2 API.
    #[cfg_attr(not(feature = "v2"), expect(dead_code, reason = "there is no v2 API"))]
    pub(crate) enable_v2: bool,
    pub(crate) metrics: Detail,
    pub(crate) enable_pprof: bool,
    pub(crate) gates: Vec<FeatureGate>,
    pub(crate) tracing: Tracing,
}

impl ClientSettings {
    /// Returns the options of the listeners. `descriptors` is the number of connections that the process may open.
    pub(crate) fn listeners(&self, descriptors: usize) -> etcd_http::Options {
        let defaults = etcd_http::Options::default();
        let max_connections = defaults.max_connections.min(descriptors);
        // Otherwise, a client with many idle connections would keep out all others.
        let when_full = WhenFull::Replace { idle_for: IDLE_FOR };
        etcd_http::Options { http2: Some(self.http2.clone()), max_connections, when_full, ..defaults }
    }
}

/// Returns the options for the flags `--max-concurrent-streams` and `--grpc-keepalive-*`.
pub(super) fn http2(
    max_concurrent_streams: u32,
    min_time: Duration,
    interval: Duration,
    timeout: Duration,
) -> Http2Options {
    Http2Options {
        max_concurrent_streams,
        keep_alive_interval: (!interval.is_zero() && !timeout.is_zero()).then_some(interval),
        keep_alive_timeout: timeout,
        keep_alive_min_time: Some(if min_time.is_zero() { GRPC_MIN_TIME } else { min_time }),
    }
}

/// Returns the interval of the flag, but at least the minimum. Returns `None` for zero, which means the default.
pub(super) fn watch_progress_interval(flag: Duration) -> Option<Duration> {
    if flag.is_zero() {
        return None;
    }
    if flag < MIN_WATCH_PROGRESS {
        let min_ms = MIN_WATCH_PROGRESS.as_millis() as u64;
        warn!(min_ms, "adjusting watch progress notify interval to minimum period");
    }
    Some(flag.max(MIN_WATCH_PROGRESS))
}
