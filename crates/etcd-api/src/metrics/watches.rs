//! `etcd_debugging_server_watch_send_loop_*`: the durations of creating watch responses. Also the number of their events.

use std::fmt;
use std::time::Duration;

use etcd_metrics::Histogram;
use prometheus_client::collector::Collector;
use prometheus_client::encoding::{DescriptorEncoder, EncodeMetric as _};
use prometheus_client::metrics::MetricType;
use prometheus_client::metrics::counter::Counter;

/// The durations of the work for watch streams.
///
/// # Source
/// etcd `server/etcdserver/api/v3rpc/metrics.go`.
#[derive(Debug, Default)]
pub(crate) struct WatchTimes {
    events: Histogram,
    per_event: Histogram,
    control: Histogram,
    progress: Histogram,
    sent: Counter,
}

impl WatchTimes {
    /// Records the encoding of responses with this number of events.
    pub(crate) fn encoded(&self, events: usize, took: Duration) {
        match u32::try_from(events) {
            Ok(0) => self.control.observe(took),
            Ok(events) => {
                self.events.observe(took);
                self.per_event.observe(took / events);
            }
            Err(_) => self.events.observe(took),
        }
    }

    /// Counts events that a stream has taken for its client.
    pub(crate) fn count_sent(&self, events: usize) {
        self.sent.inc_by(events as u64);
    }

    /// Records a request for progress notifications.
    pub(crate) fn requested_progress(&self, took: Duration) {
        self.progress.observe(took);
    }
}

impl Collector for WatchTimes {
    fn encode(&self, mut encoder: DescriptorEncoder<'_>) -> fmt::Result {
        for (name, help, times) in [
            ("watch_stream", "The duration of encoding responses with events", &self.events),
            ("watch_stream", "The duration of encoding responses with events, per event", &self.per_event),
            ("control_stream", "The duration of encoding responses without events", &self.control),
            ("progress", "The duration of requesting progress notifications", &self.progress),
        ] {
            let per_event = if std::ptr::eq(times, &self.per_event) { "_per_event" } else { "" };
            let name = format!("etcd_debugging_server_watch_send_loop_{name}_duration{per_event}_seconds");
            times.write(&mut encoder, &name, help)?;
        }
        let (name, help) = ("etcd_debugging_mvcc_events", "Events sent to watchers");
        self.sent.encode(encoder.encode_descriptor(name, help, None, MetricType::Counter)?)
    }
}
