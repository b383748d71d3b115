//! The parts that all calls share.

use std::sync::Arc;

use etcd_http::FairLimit;
use prometheus_client::registry::Registry;
use tokio_util::sync::CancellationToken;

use super::{Options, large, open_stream};
use crate::Replica;
use crate::grpc::{HealthService, SlowLog};
use crate::http::{AccessRules, SharedPage};
use crate::metrics::Metrics;
use crate::slots::FairSemaphore;

/// The maximum number of concurrent snapshots for clients. While a snapshot is sent, the database cannot reuse free
/// space.
const SNAPSHOTS: usize = 4;

/// The maximum number of concurrent ranges that are sent in parts. Each of them delays compactions, and needs a
/// thread and a few megabytes.
const LONG_RANGES: usize = 64;

/// The maximum number of concurrent responses that are completely in memory, without small ones. Each has up to 64
/// MiB, and the same again while it is sent. So they need at most 1 GiB.
const LARGE_RESPONSES: usize = 8;

/// The parts that all calls share.
pub(crate) struct Shared {
    pub(crate) replica: Arc<dyn Replica>,
    pub(crate) options: Options,
    pub(crate) metrics: Metrics,
    pub(crate) registry: Arc<Registry>,
    pub(crate) metrics_page: SharedPage,
    pub(crate) slow: SlowLog,
    /// The bytes of large requests that are being received or answered.
    pub(super) large_requests: FairLimit,
    /// The bytes of smaller requests that are incomplete.
    pub(super) unfinished_requests: FairLimit,
    /// The memory of open streams.
    pub(super) open_streams: FairLimit,
    pub(crate) snapshots: FairSemaphore,
    pub(crate) long_ranges: FairSemaphore,
    pub(crate) large_responses: FairSemaphore,
    /// The only slot for requests that run one after another.
    pub(crate) turns: FairSemaphore,
    /// Cancelled when all streams must end.
    pub(crate) closing: CancellationToken,
    pub(crate) access: AccessRules,
    pub(crate) health: HealthService,
}

impl Shared {
    pub(super) fn new(
        replica: Arc<dyn Replica>,
        options: Options,
        metrics: Metrics,
        registry: Arc<Registry>,
    ) -> Self {
        Self {
            replica,
            slow: SlowLog::new(options.warning_unary_request_duration),
            large_requests: large::room(options.max_inflight_bytes),
            unfinished_requests: large::room(options.max_unfinished_bytes),
            open_streams: open_stream::limit(options.max_stream_bytes),
            snapshots: FairSemaphore::new(SNAPSHOTS),
            long_ranges: FairSemaphore::new(LONG_RANGES),
            large_responses: FairSemaphore::new(LARGE_RESPONSES),
            turns: FairSemaphore::new(1),
            closing: CancellationToken::new(),
            access: AccessRules::new(&options.cors, &options.host_whitelist),
            health: HealthService::new(),
            options,
            metrics,
            registry,
            metrics_page: SharedPage::default(),
        }
    }
}
