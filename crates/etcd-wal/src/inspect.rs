//! Reads what a log says about its member, also from a corrupt one.

use std::path::Path;

use etcd_proto::raftpb::{Entry, EntryType, HardState};
use etcd_proto::walpb;

use crate::disk::Disk;
use crate::error::At as _;
use crate::read::{read_segment, scan};
use crate::{Metadata, OpenError, Record, open, segment};

/// Only this many segments are searched for hints, so that a log that is never released does not take long.
const MAX_SEGMENTS: usize = 8;
/// The maximum number of configuration changes, and of marks, that are kept.
const MAX_HINTS: usize = 1024;

/// The facts in a log, without its data.
///
/// If `corruption` is set, they come from the records before the first damage in each segment, and may be outdated.
#[derive(Debug, Default)]
#[non_exhaustive]
pub struct Summary {
    /// Member and cluster that the log belongs to; `None` if no header can be read.
    pub metadata: Option<Metadata>,
    /// The newest hard state.
    pub hard_state: HardState,
    /// The newest committed mark. A storage must hold at least its index to be used with this log.
    pub mark: walpb::Snapshot,
    /// The index of the last entry, or of the snapshot mark that replaces it.
    pub last_index: u64,
    /// The newest configuration changes, oldest first. They are only hints: some may have been refused or replaced.
    pub conf_changes: Vec<Entry>,
    /// The reason why the log cannot be opened with any storage; `None` if it is whole.
    pub corruption: Option<OpenError>,
}

/// Reads the facts in a log. Changes nothing and takes no locks.
///
/// # Errors
/// `NotFound`, or an I/O error. Corruption is part of the result.
pub fn inspect(disk: &dyn Disk, dir: &Path) -> Result<Summary, OpenError> {
    match open::read_only(disk, dir, u64::MAX) {
        Ok(log) => Ok(Summary {
            metadata: Some(log.metadata),
            hard_state: log.hard_state,
            last_index: log.last_index(),
            mark: log.mark,
            ..readable(disk, dir)?
        }),
        Err(error) if error.is_corruption() => {
            Ok(Summary { corruption: Some(error), ..readable(disk, dir)? })
        }
        Err(error) => Err(error),
    }
}

/// Reads each segment by itself, as far as possible.
fn readable(disk: &dyn Disk, dir: &Path) -> Result<Summary, OpenError> {
    let names = segment::list(disk, dir).at(dir)?;
    let (mut summary, mut marks) = (Summary::default(), Vec::new());
    for &name in &names[names.len().saturating_sub(MAX_SEGMENTS)..] {
        let bytes = match read_segment(disk, dir, name) {
            Err(error) if error.is_corruption() => continue,
            bytes => bytes?,
        };
        // The caller knows the damage that matters.
        let _ = scan(&bytes, None, true, |_, record| {
            summary.note(record, &mut marks);
            Ok(())
        });
    }
    let committed = marks.into_iter().filter(|mark| mark.index <= summary.hard_state.commit);
    summary.mark = committed.max_by_key(|mark| mark.index).unwrap_or_default();
    summary.last_index = summary.last_index.max(summary.mark.index);
    Ok(summary)
}

impl Summary {
    fn note(&mut self, record: Record, marks: &mut Vec<walpb::Snapshot>) {
        match record {
            Record::Metadata(metadata) => _ = self.metadata.get_or_insert(metadata),
            Record::HardState(state) if state.term >= self.hard_state.term => self.hard_state = state,
            Record::Mark(mark) => keep_newest(marks, mark),
            Record::Entry(entry) => {
                self.last_index = entry.index;
                if entry.r#type() != EntryType::EntryNormal {
                    keep_newest(&mut self.conf_changes, entry);
                }
            }
            Record::HardState(_) | Record::Crc(_) => {}
        }
    }
}

fn keep_newest<T>(hints: &mut Vec<T>, hint: T) {
    if hints.len() == MAX_HINTS {
        hints.drain(..MAX_HINTS / 2);
    }
    hints.push(hint);
}
