//! Compaction: removes old versions that can no longer be read.

use std::ops::{Bound, ControlFlow};
use std::sync::atomic::Ordering;
use std::time::{Duration, Instant};

use etcd_failpoints::{Failpoint, reach};
use etcd_storage::{Batch, Bucket, Row};
use tracing::{info, warn};

use crate::hash::Hasher;
use crate::queue::Job;
use crate::restore::{FINISHED, compaction_row};
use crate::revision::Change;
use crate::store::Inner;
use crate::{Compaction, HashKv, RangeError, stats};

/// The number of rows that are read per batch, as a multiple of the limit for removed rows.
const SCAN_FACTOR: usize = 10;

/// The interval at which the wait for readers checks whether to stop.
const POLL: Duration = Duration::from_millis(100);

/// The reason why a compaction has stopped early.
enum Stopped {
    /// The store was closed or reloaded.
    Interrupted,
    Read(RangeError),
    Write(etcd_storage::WriteError),
}

/// Runs compactions until the store is closed.
pub(crate) fn run(inner: &Inner) {
    while let Some(job) = inner.queue.next() {
        match compact(inner, &job) {
            Ok(()) | Err(Stopped::Interrupted) => {}
            Err(Stopped::Read(error)) => {
                warn!(revision = job.revision, %error, "Failed compaction; it will resume after a restart");
            }
            Err(Stopped::Write(error)) => {
                warn!(revision = job.revision, %error, "Failed compaction; it will resume after a restart");
            }
        }
        job.compactions.iter().for_each(Compaction::end);
    }
    inner.queue.abandon();
}

fn compact(inner: &Inner, job: &Job) -> Result<(), Stopped> {
    let started = Instant::now();
    wait_for_readers(inner, job)?;
    let (dropped, any_kept) = trim_index(inner, job)?;
    let removed = dropped.len();
    let hash = remove_rows(inner, job, &dropped, any_kept)?;
    if job.has_all_rows {
        inner.hashes.store(hash);
    }
    stats::add(&inner.counters.compacted, removed);
    inner.counters.compaction_ended();
    inner.counters.times.total.observe(started.elapsed());
    let took_ms = started.elapsed().as_millis();
    info!(
        compact_revision = job.revision,
        removed,
        took_ms,
        hash = hash.hash,
        "finished scheduled compaction"
    );
    Ok(())
}

fn wait_for_readers(inner: &Inner, job: &Job) -> Result<(), Stopped> {
    let deadline = Instant::now() + inner.options.compaction_reader_wait;
    while !inner.pins.wait_below(job.revision, POLL) {
        drop(inner.queue.step(job.epoch).ok_or(Stopped::Interrupted)?);
        if Instant::now() >= deadline {
            warn!(revision = job.revision, "compaction interrupts readers of older revisions");
            break;
        }
    }
    Ok(())
}

/// Removes old versions from the index. Returns them in the order of their rows, and whether a version at or
/// below the compacted revision was kept.
fn trim_index(inner: &Inner, job: &Job) -> Result<(Vec<Change>, bool), Stopped> {
    let mut dropped = Vec::new();
    let mut any_kept = false;
    let mut last: Option<Box<[u8]>> = None;
    loop {
        let work = inner.queue.step(job.epoch).ok_or(Stopped::Interrupted)?;
        inner.trimmed.fetch_max(job.revision, Ordering::SeqCst);
        let begun = Instant::now();
        let (next, kept) = inner.index.compact_chunk(last.as_deref(), job.revision, &mut dropped);
        inner.counters.times.index_pause.observe(begun.elapsed());
        drop(work);
        any_kept |= kept;
        if next.is_none() {
            break;
        }
        last = next;
    }
    dropped.sort_unstable();
    Ok((dropped, any_kept))
}

/// Removes the rows of `dropped`. Returns the hash of all rows up to the compacted revision before the removal.
/// Large values are not read.
fn remove_rows(inner: &Inner, job: &Job, dropped: &[Change], any_kept: bool) -> Result<HashKv, Stopped> {
    let mut hasher = Hasher::new(job.previous, job.revision);
    let mut dropped = dropped.iter().copied().peekable();
    let end = (job.revision + 1).to_be_bytes();
    let limit = inner.options.compaction_batch_limit.max(1);
    let mut last: Option<Vec<u8>> = None;
    loop {
        let work = inner.queue.step(job.epoch).ok_or(Stopped::Interrupted)?;
        let begun = Instant::now();
        let mut batch = Batch::new(0);
        let mut scanned = 0;
        let mut is_complete = true;
        let start = last.as_deref().map_or(Bound::Unbounded, Bound::Excluded);
        let mut newest = None;
        let visit = |row: &Row<'_>| {
            if scanned >= limit.saturating_mul(SCAN_FACTOR) || batch.len() >= limit {
                is_complete = false;
                return Ok(ControlFlow::Break(()));
            }
            scanned += 1;
            if let Some(change) = Change::from_row_key(row.key()) {
                while dropped.next_if(|dropped| *dropped < change).is_some() {}
                let is_dropped = dropped.next_if_eq(&change).is_some();
                if is_dropped {
                    batch.delete(Bucket::KEY, change.row_key());
                }
                hasher.add(change, !is_dropped || !any_kept, |hash| row.extend_checksum(hash));
            }
            newest = Some(row.key().to_vec());
            Ok(ControlFlow::Continue(()))
        };
        inner.storage.scan(Bucket::KEY, start, Bound::Excluded(&end), visit).map_err(Stopped::Read)?;
        reach(if is_complete {
            Failpoint::CompactBeforeSetFinishedCompact
        } else {
            Failpoint::CompactBeforeCommitBatch
        });
        if is_complete {
            batch.put(Bucket::META, FINISHED, compaction_row(job.revision));
        }
        inner.storage.write(batch).map_err(Stopped::Write)?;
        inner.counters.times.rows_pause.observe(begun.elapsed());
        reach(if is_complete {
            Failpoint::CompactAfterSetFinishedCompact
        } else {
            Failpoint::CompactAfterCommitBatch
        });
        if is_complete {
            // The commit frees the space, and makes the size for the quota fall.
            inner.storage.commit().map_err(Stopped::Write)?;
            inner.queue.finish(job.revision);
            return Ok(hasher.finish());
        }
        drop(work);
        last = newest.or(last);
        inner.queue.sleep(inner.options.compaction_sleep_interval);
    }
}
