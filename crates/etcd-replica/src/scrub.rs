//! The scrubber: reads the database and the log at a low pace, so that corruption is found while the peers have good
//! copies.

mod metrics;
mod pace;
mod schedule;
#[cfg(test)]
mod tests;
mod worker;

use std::path::Path;
use std::sync::Arc;
use std::sync::mpsc::{Sender, channel};
use std::thread::{self, JoinHandle};
use std::time::Duration;

use etcd_recovery::Damage;
use etcd_storage::Storage;
use parking_lot::Mutex;
use prometheus_client::registry::Registry;
use tracing::error;

use self::metrics::Metrics;
use self::worker::Worker;

/// The handle of the scrubber's thread. The thread also ends if the handle is dropped.
pub(crate) struct Scrubber {
    /// `None` if scrubs are off, or the thread was started.
    waiting: Mutex<Option<(Worker, Sender<()>)>>,
    /// Nothing is sent: the thread ends when the sender is dropped.
    running: Mutex<Option<(JoinHandle<()>, Sender<()>)>>,
}

/// The files that a scrub reads.
pub(crate) struct Files<'a> {
    pub(crate) storage: Storage,
    pub(crate) log: etcd_wal::Scrubber,
    /// The directory of the database. The schedule is stored there.
    pub(crate) snap_dir: &'a Path,
}

impl Scrubber {
    /// Reads the schedule, and registers the metrics. An interval of zero turns scrubs off. `report` gets the first
    /// corruption; there are no scrubs after it.
    pub(crate) fn new(
        interval: Duration,
        files: Files<'_>,
        report: impl Fn(Damage) + Send + 'static,
        registry: &mut Registry,
    ) -> Self {
        let metrics = Arc::new(Metrics::default());
        registry.register_collector(Box::new(Arc::clone(&metrics)));
        let waiting = (!interval.is_zero()).then(|| {
            let (keep_running, stop) = channel();
            (Worker::new(interval, files, Box::new(report), metrics, stop), keep_running)
        });
        Self { waiting: Mutex::new(waiting), running: Mutex::default() }
    }

    /// Starts the thread, with a low priority.
    pub(crate) fn start(&self) {
        let Some((worker, keep_running)) = self.waiting.lock().take() else { return };
        let started = thread::Builder::new().name("scrub".to_owned()).spawn(move || {
            etcd_http::lower_priority();
            worker.run();
        });
        match started {
            Ok(thread) => *self.running.lock() = Some((thread, keep_running)),
            Err(error) => error!(%error, "cannot start the scrubber"),
        }
    }

    /// Waits until the thread has read its current slice and has ended. It then uses no file, so a repair may move them.
    pub(crate) async fn stop(&self) {
        let Some((thread, keep_running)) = self.running.lock().take() else { return };
        drop(keep_running);
        if !matches!(tokio::task::spawn_blocking(move || thread.join()).await, Ok(Ok(()))) {
            error!("the scrubber has failed");
        }
    }
}
