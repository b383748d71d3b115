//! Prepares a closed log for a storage from another member.

use std::path::Path;
use std::sync::Arc;

use etcd_proto::walpb;

use crate::disk::Disk;
use crate::{AnnounceError, Options, Wal};

/// Tells a closed log that its storage will be replaced by one that ends at `position`. Call it before the replacement: a
/// storage that is ahead of the log otherwise proves that the log has lost its end.
///
/// If the log lacks this position, it gets a mark that is not committed. Term, vote and entries stay, except for
/// entries that contradict the position; those can never be committed. So the log can still be opened with the old
/// storage, and the call can be repeated with any other position.
///
/// # Errors
/// `TooOld` or `Diverged` if that storage cannot be used with this log; nothing is appended then.
pub fn announce(
    disk: Arc<dyn Disk>,
    dir: &Path,
    options: Options,
    position: &walpb::Snapshot,
) -> Result<(), AnnounceError> {
    let (mut wal, log) = Wal::open(disk, dir, options, u64::MAX)?;
    let (index, commit) = (position.index, log.hard_state.commit);
    if index < log.mark.index {
        return Err(AnnounceError::TooOld { index, mark: log.mark.index });
    }
    // A storage of an old format does not know its term.
    if log.term_of(index).is_some_and(|term| term == position.term || position.term == 0) {
        return Ok(());
    }
    if index <= commit || log.term_of(commit).is_some_and(|term| term > position.term) {
        return Err(AnnounceError::Diverged { index });
    }
    wal.save_mark(position)?;
    Ok(())
}
