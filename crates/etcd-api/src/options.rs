//! Options of the API.

use std::time::Duration;

/// Limits and other options of the API.
#[derive(Debug, Clone)]
#[non_exhaustive]
pub struct Options {
    /// `--max-request-bytes`. A gRPC message can be 512 KiB larger, because it also contains other data.
    pub max_request_bytes: usize,
    /// `--max-txn-ops`
    pub max_txn_ops: usize,
    /// `--warning-unary-request-duration`. Zero disables the log of slow calls.
    pub warning_unary_request_duration: Duration,
    /// The timeout of the read for `/health`.
    pub health_timeout: Duration,
    /// The time that a client has to send a request.
    pub request_read_timeout: Duration,
    /// `--watch-progress-notify-interval`: the interval of progress notifications for watchers without events.
    pub watch_progress_interval: Duration,
    /// `--election-timeout`. Streams that need a leader end after three of these periods without a leader.
    pub election_timeout: Duration,
    /// The maximum total size of requests above 64 KiB, in bytes.
    pub max_inflight_bytes: usize,
    /// The maximum total size of smaller requests that are incomplete, in bytes.
    pub max_unfinished_bytes: usize,
    /// The maximum approximate memory of all open streams, their watchers and their unread messages, in bytes.
    pub max_stream_bytes: usize,
    /// `--enable-grpc-gateway`: whether to serve JSON at `/v3/…`.
    pub gateway: bool,
    /// The gate `StopGRPCServiceOnDefrag`: whether the gRPC health service reports that the member does not serve while it
    /// defragments its database for a client. Balancers then use the other members.
    pub stops_serving_to_defragment: bool,
    /// `--cors`: the origins whose web pages may use the API. `*` allows all.
    pub cors: Vec<String>,
    /// `--host-whitelist`: the allowed host names in HTTP requests without TLS. `*` allows all.
    pub host_whitelist: Vec<String>,
    /// The command line for `/debug/vars`. It must not contain secrets.
    pub command_line: Vec<String>,
}

impl Default for Options {
    /// Returns the defaults of etcd, if etcd has the option.
    fn default() -> Self {
        Self {
            max_request_bytes: 3 << 19,
            max_txn_ops: 128,
            warning_unary_request_duration: Duration::from_millis(300),
            health_timeout: Duration::from_secs(7),
            request_read_timeout: Duration::from_secs(30),
            watch_progress_interval: Duration::from_secs(10 * 60),
            election_timeout: Duration::from_secs(1),
            max_inflight_bytes: 512 << 20,
            max_unfinished_bytes: 128 << 20,
            max_stream_bytes: 1 << 30,
            gateway: true,
            stops_serving_to_defragment: false,
            cors: vec!["*".to_owned()],
            host_whitelist: vec!["*".to_owned()],
            command_line: Vec::new(),
        }
    }
}

impl Options {
    /// Returns the maximum size of a gRPC request.
    pub(crate) const fn receive_limit(&self) -> usize {
        self.max_request_bytes + (512 << 10)
    }
}
