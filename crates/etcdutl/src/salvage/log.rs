//! Reads the entries that a database lacks, also from a corrupt log.

use std::fs;
use std::path::Path;

use anyhow::Result;
use etcd_cli::chain;
use etcd_proto::raftpb::Entry;
use etcd_wal::{FsDisk, Located, OpenError, Record};

/// The end of a log.
#[derive(Debug, Default)]
pub(super) struct Tail {
    /// The readable entries after the last applied one, without gaps.
    pub(super) entries: Vec<Entry>,
    /// The term of the last applied entry, if the log has it.
    pub(super) applied_term: Option<u64>,
    /// The entries up to this index are the ones that count. Later ones may have been replaced in a part that is lost.
    pub(super) valid_to: u64,
    /// The reason why the log may have had more entries.
    pub(super) problem: Option<String>,
}

/// Returns the entries after `applied`, the index of the database.
///
/// All entries of a whole log count, as with `--force-new-cluster`: the stored commit index is often behind the
/// acknowledged writes.
pub(super) fn read(directory: &Path, applied: Option<u64>) -> Result<Tail> {
    let Some(applied) = applied else {
        let problem = "it is not known which entries the database has".to_owned();
        return Ok(Tail { problem: Some(problem), ..Tail::default() });
    };
    match etcd_wal::read_only(&FsDisk, directory, applied) {
        Ok(log) => {
            let (before, entries): (Vec<_>, _) =
                log.entries.into_iter().partition(|entry| entry.index <= applied);
            let applied_term = before.last().filter(|entry| entry.index == applied).map(|entry| entry.term);
            Ok(Tail { entries, applied_term, valid_to: u64::MAX, problem: None })
        }
        Err(error @ OpenError::NotFound { .. }) => {
            Ok(Tail { problem: Some(format!("{error}; check --wal-dir")), ..Tail::default() })
        }
        Err(error) if error.is_corruption() || matches!(error, OpenError::NoMark { .. }) => {
            Ok(Tail { problem: Some(chain(&error)), ..read_to_damage(directory, applied)? })
        }
        Err(error) => Err(error.into()),
    }
}

/// Decodes each segment by itself, so that damage before the first missing entry does not matter.
fn read_to_damage(directory: &Path, applied: u64) -> Result<Tail> {
    let mut tail = Tail::default();
    let mut next = None;
    for path in etcd_files::list(directory, &[".wal"])? {
        let number =
            path.file_name().and_then(|name| u64::from_str_radix(name.to_str()?.get(..16)?, 16).ok());
        if !tail.entries.is_empty() && (next.is_none() || number != next) {
            break;
        }
        // A segment that the disk cannot read is like one that is damaged at its beginning.
        let segment = etcd_wal::decode_all(&fs::read(&path).unwrap_or_default());
        if !segment.records.into_iter().all(|Located { record, .. }| tail.add(record, applied)) {
            break;
        }
        next = number
            .filter(|_| segment.damage.is_none() && !segment.torn)
            .and_then(|number| number.checked_add(1));
    }
    Ok(tail)
}

impl Tail {
    /// Returns `false` if the record does not continue the entries.
    fn add(&mut self, record: Record, applied: u64) -> bool {
        let position = |index: u64| usize::try_from(index.checked_sub(applied)?.checked_sub(1)?).ok();
        match record {
            Record::Entry(entry) => match position(entry.index) {
                Some(position) if position > self.entries.len() => return false,
                Some(position) => {
                    self.entries.truncate(position);
                    self.entries.push(entry);
                }
                None => self.entries.clear(),
            },
            Record::HardState(state) => self.valid_to = state.commit,
            // The mark of a received database replaces the entries that do not lead to it.
            Record::Mark(mark) => {
                let is_reached =
                    |at| self.entries.get(at).is_some_and(|entry: &Entry| entry.term == mark.term);
                return position(mark.index).is_none_or(is_reached);
            }
            _ => {}
        }
        true
    }
}
