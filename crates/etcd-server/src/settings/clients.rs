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
    pub(crate) max_request_bytes: usize,
    pub(crate) max_txn_ops: usize,
    pub(crate) gateway: bool,
    /// Always `false` in a build without the v2 API.
    #[cfg_attr(not(feature = "v2"), expect(dead_code, reason = "there is no v2 API"))]
    pub(crate) enable_v2: bool,
    /// The gate `StopGRPCServiceOnDefrag`.
    pub(crate) stops_serving_to_defragment: bool,
    pub(crate) cors: Vec<String>,
    pub(crate) host_whitelist: Vec<String>,
    pub(crate) warning_unary_request_duration: Duration,
    pub(crate) election_timeout: Duration,
    /// `None` for the default.
    pub(crate) watch_progress_interval: Option<Duration>,
    pub(crate) max_concurrent_streams: u32,
    /// The value of the flag. Zero means the default of gRPC.
    pub(crate) keepalive_min_time: Duration,
    pub(crate) keepalive_interval: Duration,
    pub(crate) keepalive_timeout: Duration,
    pub(crate) extensive_metrics: bool,
    pub(crate) enable_pprof: bool,
    pub(crate) gates: Vec<FeatureGate>,
    pub(crate) tracing: Tracing,
}

impl ClientSettings {
    pub(crate) fn api(&self) -> etcd_api::Options {
        let mut options = etcd_api::Options::default();
        options.max_request_bytes = self.max_request_bytes;
        options.max_txn_ops = self.max_txn_ops;
        options.gateway = self.gateway;
        options.stops_serving_to_defragment = self.stops_serving_to_defragment;
        options.cors.clone_from(&self.cors);
        options.host_whitelist.clone_from(&self.host_whitelist);
        options.command_line = etcd_telemetry::command_line();
        options.warning_unary_request_duration = self.warning_unary_request_duration;
        options.election_timeout = self.election_timeout;
        options.watch_progress_interval =
            self.watch_progress_interval.unwrap_or(options.watch_progress_interval);
        options
    }

    /// Returns the options of the listeners. `descriptors` is the number of connections that the process may open.
    pub(crate) fn listeners(&self, descriptors: usize) -> etcd_http::Options {
        let defaults = etcd_http::Options::default();
        let max_connections = defaults.max_connections.min(descriptors);
        // Otherwise, a client with many idle connections would keep out all others.
        let when_full = WhenFull::Replace { idle_for: IDLE_FOR };
        etcd_http::Options { http2: Some(self.http2()), max_connections, when_full, ..defaults }
    }

    fn http2(&self) -> Http2Options {
        let pings = !self.keepalive_interval.is_zero() && !self.keepalive_timeout.is_zero();
        let min_time = self.keepalive_min_time;
        Http2Options {
            max_concurrent_streams: self.max_concurrent_streams,
            keep_alive_interval: pings.then_some(self.keepalive_interval),
            keep_alive_timeout: self.keepalive_timeout,
            keep_alive_min_time: Some(if min_time.is_zero() { GRPC_MIN_TIME } else { min_time }),
        }
    }

    pub(crate) fn metrics_detail(&self) -> Detail {
        if self.extensive_metrics { Detail::Extensive } else { Detail::Basic }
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
