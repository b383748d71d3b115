//! The metrics of the scrubber.

use std::fmt;
use std::time::Duration;

use parking_lot::Mutex;
use prometheus_client::collector::Collector;
use prometheus_client::encoding::{DescriptorEncoder, EncodeMetric};
use prometheus_client::metrics::counter::Counter;
use prometheus_client::metrics::gauge::ConstGauge;

use super::schedule::{Schedule, now};

/// The counters, and a copy of the schedule. The gauges are computed from it, so they are right even if the thread hangs.
#[derive(Debug, Default)]
pub(super) struct Metrics {
    pub(super) completed: Counter,
    pub(super) bytes: Counter,
    /// The schedule and the interval. `None` if scrubs are off.
    pub(super) schedule: Mutex<Option<(Schedule, Duration)>>,
}

impl Collector for Metrics {
    fn encode(&self, mut encoder: DescriptorEncoder<'_>) -> fmt::Result {
        let shown = self.schedule.lock().clone();
        let overdue =
            shown.as_ref().map(|(schedule, interval)| now().saturating_sub(schedule.deadline(*interval)));
        let schedule = shown.unwrap_or_default().0;
        let seconds = |time: Duration| ConstGauge::new(time.as_secs_f64());
        let metrics: [(&str, &str, &dyn EncodeMetric); 6] = [
            ("etcd_scrub_completed", "The number of scrubs that have read all data", &self.completed),
            ("etcd_scrub_read_bytes", "The number of bytes that scrubs have read", &self.bytes),
            (
                "etcd_scrub_running",
                "Whether a scrub has begun and is not complete",
                &ConstGauge::new(i64::from(schedule.progress.is_some())),
            ),
            (
                "etcd_scrub_last_completed_timestamp_seconds",
                "The Unix time at the end of the last complete scrub; 0 if there was none",
                &seconds(schedule.completed),
            ),
            (
                "etcd_scrub_last_duration_seconds",
                "The duration of the last complete scrub",
                &seconds(schedule.took),
            ),
            (
                "etcd_scrub_overdue_seconds",
                "The time by which a scrub is more than one interval late; 0 if it is not, or if scrubs are off",
                &seconds(overdue.unwrap_or_default()),
            ),
        ];
        metrics.into_iter().try_for_each(|(name, help, metric)| {
            metric.encode(encoder.encode_descriptor(name, help, None, metric.metric_type())?)
        })
    }
}
