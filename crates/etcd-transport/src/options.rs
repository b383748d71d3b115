//! Limits and time limits of the transport.

use std::net::IpAddr;
use std::num::NonZeroU64;
use std::sync::Arc;
use std::time::Duration;

use etcd_tls::Tls;

/// The options of the transport. The defaults are etcd's, with additional limits.
///
/// A number of 0 means 1. Intervals shorter than 10 ms are raised to 10 ms.
#[derive(Debug, Clone)]
pub struct Options {
    /// The TLS configuration for peers with https URLs. Without it they cannot be reached.
    pub tls: Option<Arc<Tls>>,
    /// The local address of connections to peers. Without it, the operating system selects one.
    pub local_address: Option<IpAddr>,
    /// The time limit for opening a connection to a peer, including the DNS lookup.
    pub dial_timeout: Duration,
    /// The pause between two attempts to open a stream.
    pub dial_retry: Duration,
    /// A stream without data for this time is closed. Heartbeats are sent three times within it.
    pub read_timeout: Duration,
    /// A connection to a peer is closed if a write makes no progress for this time.
    pub write_timeout: Duration,
    /// The time limit for a message or probe that is sent as a separate request.
    pub request_timeout: Duration,
    /// The maximum number of messages that wait for one stream. Further ones are dropped and reported.
    pub stream_queue: usize,
    /// The maximum size of their payloads in bytes. A single message may exceed it.
    pub stream_queue_bytes: usize,
    /// The maximum number of concurrent requests to a peer without an open stream.
    pub pipeline_workers: usize,
    /// The maximum number of messages that wait for such a request.
    pub pipeline_queue: usize,
    /// The maximum size of a received message in bytes.
    pub max_message_bytes: usize,
    /// The maximum total size in bytes of messages that are being received as separate requests. At least one
    /// message fits.
    pub max_post_bytes: usize,
    /// The maximum number of snapshots that are sent at the same time. Further ones wait.
    pub snapshot_sends: usize,
    /// The maximum number of snapshots that are received at the same time. Further ones are rejected, unless
    /// one of them has stalled.
    pub snapshot_receives: usize,
    /// The maximum rate at which each snapshot is sent or received, in bytes per second. It must be high enough for
    /// 128 KiB within the time limits of the peer.
    pub snapshot_rate_limit: Option<NonZeroU64>,
    /// A snapshot fails if it makes no progress for this time. Its total time is not limited.
    pub snapshot_stall: Duration,
    /// The time limit for the response after the last byte of a snapshot.
    pub snapshot_response: Duration,
    /// The pause after a failed snapshot, before Raft may send the next one. It doubles with each failure, up
    /// to 16 times this value.
    pub snapshot_retry: Duration,
    /// The interval between two probes of a peer. It must be shorter than the idle time limit of the peer's
    /// port.
    pub probe_interval: Duration,
    /// The maximum number of unknown members whose messages can be answered.
    pub max_remotes: usize,
}

impl Options {
    /// Raises values that are too small to the minimum.
    pub(crate) fn with_minimums(self) -> Self {
        let least = Duration::from_millis(10);
        Self {
            dial_retry: self.dial_retry.max(least),
            read_timeout: self.read_timeout.max(least),
            write_timeout: self.write_timeout.max(least),
            probe_interval: self.probe_interval.max(least),
            stream_queue: self.stream_queue.max(1),
            pipeline_workers: self.pipeline_workers.max(1),
            pipeline_queue: self.pipeline_queue.max(1),
            max_post_bytes: self.max_post_bytes.max(self.max_message_bytes),
            snapshot_sends: self.snapshot_sends.max(1),
            snapshot_receives: self.snapshot_receives.max(1),
            ..self
        }
    }
}

impl Default for Options {
    fn default() -> Self {
        Self {
            tls: None,
            local_address: None,
            dial_timeout: Duration::from_secs(2),
            dial_retry: Duration::from_millis(100),
            read_timeout: Duration::from_secs(5),
            write_timeout: Duration::from_secs(5),
            request_timeout: Duration::from_secs(10),
            stream_queue: 4096,
            stream_queue_bytes: 64 << 20,
            pipeline_workers: 4,
            pipeline_queue: 64,
            max_message_bytes: 64 << 20,
            // This is the size of two messages of the maximum size. Peers send separate requests only while a
            // stream is not open.
            max_post_bytes: 128 << 20,
            snapshot_sends: 2,
            snapshot_receives: 2,
            snapshot_rate_limit: None,
            snapshot_stall: Duration::from_secs(30),
            snapshot_response: Duration::from_secs(120),
            snapshot_retry: Duration::from_secs(1),
            probe_interval: Duration::from_secs(4),
            max_remotes: 32,
        }
    }
}
