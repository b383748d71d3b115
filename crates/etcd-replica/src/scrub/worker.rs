//! The thread of the scrubber.

use std::path::PathBuf;
use std::sync::Arc;
use std::sync::mpsc::{Receiver, RecvTimeoutError};
use std::time::{Duration, Instant};

use etcd_recovery::Damage;
use etcd_storage::{ReadError, ScrubPosition, Storage};
use etcd_telemetry::with_causes;
use etcd_wal::OpenError;
use tracing::{error, info, warn};

use super::Files;
use super::metrics::Metrics;
use super::pace::{Pace, SLICE_BYTES};
use super::schedule::{FILE, Progress, Schedule, now};

/// The interval of the check that the segments of the log still exist. Entries in a deleted file are not durable.
const FILE_CHECK: Duration = Duration::from_secs(1);

/// The interval at which a changed schedule is stored.
const STORE: Duration = Duration::from_secs(60);

/// The maximum pause after an error that proves no corruption.
const BACKOFF: Duration = Duration::from_secs(300);

/// Reads one slice after the other, whenever a scrub is due.
pub(super) struct Worker {
    interval: Duration,
    storage: Storage,
    log: etcd_wal::Scrubber,
    report: Box<dyn Fn(Damage) + Send>,
    metrics: Arc<Metrics>,
    stop: Receiver<()>,
    schedule: Schedule,
    path: PathBuf,
    /// The content of the file, and the time of the last attempt to write it.
    stored: (Option<Schedule>, Instant),
    /// The time of the last check of the log's files.
    checked: Instant,
}

/// The reason why a step has failed.
enum Problem {
    Corrupt(Damage),
    Other(String),
}

impl Worker {
    pub(super) fn new(
        interval: Duration,
        files: Files<'_>,
        report: Box<dyn Fn(Damage) + Send>,
        metrics: Arc<Metrics>,
        stop: Receiver<()>,
    ) -> Self {
        let Files { storage, log, snap_dir } = files;
        let path = snap_dir.join(FILE);
        let found = Schedule::read(&path).unwrap_or_else(|error| {
            warn!(error = with_causes(&error), "cannot read the schedule of scrubs; a new one begins");
            None
        });
        let schedule = found.clone().unwrap_or_else(|| Schedule::first(now(), interval, rand::random()));
        let (stored, checked) = ((found, Instant::now()), Instant::now());
        let worker = Self { interval, storage, log, report, metrics, stop, schedule, path, stored, checked };
        worker.show();
        worker
    }

    /// Runs until the scrubber is stopped, or finds corruption.
    pub(super) fn run(mut self) {
        loop {
            let pause = match self.step() {
                Ok(pause) => pause,
                Err(Problem::Other(error)) => {
                    warn!(error, "cannot scrub; it will be tried again");
                    self.interval.clamp(FILE_CHECK, BACKOFF)
                }
                Err(Problem::Corrupt(damage)) => {
                    error!(part = %damage.part, detail = damage.detail, "the scrub has found corruption");
                    return (self.report)(damage);
                }
            };
            self.show();
            if self.stored.1.elapsed() >= STORE {
                self.store();
            }
            if self.stop.recv_timeout(pause) != Err(RecvTimeoutError::Timeout) {
                return;
            }
        }
    }

    /// Reads a slice if a scrub is due. Returns the pause before the next step.
    fn step(&mut self) -> Result<Duration, Problem> {
        if self.checked.elapsed() >= FILE_CHECK {
            self.checked = Instant::now();
            self.log.check_files()?;
        }
        let wait = self.schedule.wait(now(), self.interval);
        if !wait.is_zero() {
            return Ok(wait.min(FILE_CHECK));
        }
        let total = self.storage.scrub_bytes() + self.log.bytes();
        let progress = self.schedule.progress.get_or_insert_with(|| {
            info!(bytes = total, "started a scrub");
            Progress::default()
        });
        let started = Instant::now();
        let (bytes, is_done) = read_slice(&self.storage, &mut self.log, progress)?;
        let took = started.elapsed();
        let pause = Pace::new(total, self.interval).pause(bytes, took);
        progress.bytes = progress.bytes.saturating_add(bytes);
        progress.took = progress.took.saturating_add(took + pause);
        self.metrics.bytes.inc_by(bytes);
        if is_done {
            info!(bytes = progress.bytes, took_ms = progress.took.as_millis(), "completed a scrub");
            self.schedule.complete(now(), self.interval);
            self.store();
            self.show();
            self.metrics.completed.inc();
        }
        Ok(pause)
    }

    fn show(&self) {
        *self.metrics.schedule.lock() = Some((self.schedule.clone(), self.interval));
    }

    fn store(&mut self) {
        self.stored.1 = Instant::now();
        if self.stored.0.as_ref() == Some(&self.schedule) {
            return;
        }
        match self.schedule.write(&self.path) {
            Ok(()) => self.stored.0 = Some(self.schedule.clone()),
            Err(error) => warn!(error = with_causes(&error), "cannot store the schedule of scrubs"),
        }
    }
}

/// Reads the next part of the database, or then of the log. Returns its size, and whether it was the last one.
fn read_slice(
    storage: &Storage,
    log: &mut etcd_wal::Scrubber,
    progress: &mut Progress,
) -> Result<(u64, bool), Problem> {
    if progress.has_read_database {
        let read = log.step(SLICE_BYTES)?;
        return Ok((read.bytes, read.is_done));
    }
    let mut position = ScrubPosition::from_bytes(&progress.position).unwrap_or_default();
    let read = storage.scrub(&mut position, SLICE_BYTES)?;
    progress.position = position.to_bytes();
    progress.has_read_database = read.is_done;
    Ok((read.bytes, false))
}

impl From<ReadError> for Problem {
    fn from(error: ReadError) -> Self {
        match error {
            ReadError::Corrupt(corruption) => Self::Corrupt(Damage::database(corruption.to_string())),
            error => Self::Other(with_causes(&error)),
        }
    }
}

impl From<OpenError> for Problem {
    fn from(error: OpenError) -> Self {
        let text = with_causes(&error);
        if error.is_corruption() { Self::Corrupt(Damage::log(text)) } else { Self::Other(text) }
    }
}
