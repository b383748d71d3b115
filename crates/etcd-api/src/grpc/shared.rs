//! The parts that all calls share.

use std::sync::Arc;

use tokio_util::sync::CancellationToken;

use super::health::HealthService;
use super::slow::SlowLog;
use crate::limits::Limits;
use crate::metrics::Metrics;
use crate::{Options, Replica};

/// The parts that all calls share.
pub(crate) struct Shared {
    pub(crate) replica: Arc<dyn Replica>,
    pub(crate) options: Options,
    pub(crate) metrics: Metrics,
    pub(crate) slow: SlowLog,
    pub(crate) limits: Limits,
    /// Cancelled when all streams must end.
    pub(crate) closing: CancellationToken,
    pub(crate) health: HealthService,
}

impl Shared {
    pub(crate) fn new(replica: Arc<dyn Replica>, options: Options, metrics: Metrics) -> Self {
        Self {
            replica,
            slow: SlowLog::new(options.warning_unary_request_duration),
            limits: Limits::new(&options),
            closing: CancellationToken::new(),
            health: HealthService::new(),
            options,
            metrics,
        }
    }
}
