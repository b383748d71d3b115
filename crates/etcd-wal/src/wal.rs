//! The log, open for writing.

use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

use etcd_proto::raftpb::{Entry, HardState};
use etcd_proto::walpb;
use tracing::warn;

use crate::cursor::Cursor;
use crate::disk::Disk;
use crate::encode::{Encoder, FRAME_OVERHEAD};
use crate::error::DiskError;
use crate::fill::Fill;
use crate::inventory::Inventory;
use crate::segment::Segment;
use crate::{AppendError, Corruption, CreateError, Metadata, OpenError, Options, Recovered, create, open};

/// The segmented log of one member, open for appending.
///
/// It has one writer. All methods block on disk I/O. The segments are locked while the log is open.
#[derive(Debug)]
pub struct Wal {
    /// It is dropped first, so that a scrubber ends before the locks are released.
    pub(crate) inventory: Arc<Inventory>,
    pub(crate) disk: Arc<dyn Disk>,
    pub(crate) dir: PathBuf,
    pub(crate) options: Options,
    pub(crate) metadata: Metadata,
    /// Oldest first, never empty; records are appended to the last one.
    pub(crate) segments: Vec<Segment>,
    /// End of the records in the last segment.
    pub(crate) offset: u64,
    /// End of the header in the last segment, if this process wrote it; 0 otherwise.
    pub(crate) header_end: u64,
    pub(crate) encoder: Encoder,
    pub(crate) cursor: Cursor,
    /// The commit index that survives a crash.
    pub(crate) durable_commit: u64,
    /// Indexes of the marks, oldest first.
    pub(crate) marks: Vec<u64>,
    pub(crate) fill: Fill,
    /// Whether there are writes that are not synced.
    pub(crate) dirty: bool,
    /// End of the synced records in the last segment.
    pub(crate) synced: u64,
    /// Whether the next write begins with a sync marker.
    pub(crate) needs_marker: bool,
    poisoned: bool,
}

/// The synced end of the last segment, where a writer continues.
pub(crate) struct End {
    pub(crate) offset: u64,
    pub(crate) encoder: Encoder,
    pub(crate) cursor: Cursor,
    pub(crate) needs_marker: bool,
}

/// One round of Raft output: its entries, then its hard state.
#[derive(Clone, Copy, Debug, Default)]
pub struct Round<'a> {
    /// Contiguous entries. The first one follows the log's last entry, or replaces existing ones.
    pub entries: &'a [Entry],
    /// The hard state, if it changed.
    pub hard_state: Option<&'a HardState>,
}

/// The disk activity of one call, for metrics.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct Written {
    /// Bytes of the records.
    pub bytes: u64,
    /// Time spent in writes.
    pub write: Duration,
    /// Time spent in the sync, if there was one.
    pub sync: Option<Duration>,
    /// Whether a new segment was begun, which takes additional syncs.
    pub cut: bool,
}

impl Wal {
    /// Creates a log in `dir`, for the member and cluster in `metadata`, with a snapshot mark at index 0.
    ///
    /// The log is built in `<dir>.tmp` and renamed: a crash leaves a complete log or none. `dir` may exist if
    /// it is empty.
    ///
    /// # Errors
    /// `AlreadyExists` when `dir` contains a log; otherwise an I/O error.
    ///
    /// # Source
    /// etcd `server/storage/wal/wal.go` Create.
    pub fn create(
        disk: Arc<dyn Disk>,
        dir: &Path,
        metadata: Metadata,
        options: Options,
    ) -> Result<Self, CreateError> {
        create::create(disk, dir, metadata, options)
    }

    /// Opens the log in `dir`, and reads the entries after the newest committed snapshot mark whose index is
    /// at most `at_or_before`. This is the index that the storage durably holds, or `u64::MAX` to use the
    /// newest mark.
    ///
    /// Repairs a torn tail, see the crate documentation, and syncs what it returns. A log that ends before `at_or_before`
    /// is corrupt. So the mark of a received snapshot must be saved before that snapshot replaces the storage.
    ///
    /// # Errors
    /// `NotFound`, `Locked`, `NoMark` or [corruption](OpenError::is_corruption), which change no file; otherwise an I/O
    /// error.
    pub fn open(
        disk: Arc<dyn Disk>,
        dir: &Path,
        options: Options,
        at_or_before: u64,
    ) -> Result<(Self, Recovered), OpenError> {
        open::open(disk, dir, options, at_or_before)
    }

    /// Appends entries, then the hard state, in one write; syncs if `sync` is set.
    ///
    /// Without new records, `sync` makes earlier appends durable.
    ///
    /// # Errors
    /// `Invalid` if the records cannot follow the log; nothing is written then. Any other error poisons the
    /// log.
    ///
    /// # Source
    /// etcd `server/storage/wal/wal.go` Save.
    pub fn append(
        &mut self,
        entries: &[Entry],
        hard_state: Option<&HardState>,
        sync: bool,
    ) -> Result<Written, AppendError> {
        self.append_many(&[Round { entries, hard_state }], sync)
    }

    /// Appends several rounds with one write and at most one sync.
    ///
    /// # Errors
    /// As [`append`](Self::append).
    pub fn append_many(&mut self, rounds: &[Round<'_>], sync: bool) -> Result<Written, AppendError> {
        self.check()?;
        let (cursor, bytes) = self.validate(rounds).map_err(|reason| AppendError::Invalid { reason })?;
        let state = self.cursor.state;
        let encode = |encoder: &mut Encoder| encode_rounds(encoder, rounds, state);
        let written = self.write(bytes, sync, encode).map_err(|error| self.poison(error))?;
        self.advance(cursor);
        Ok(written)
    }

    /// Writes a snapshot mark and syncs. The storage durably holds all entries up to `mark.index`; `mark`
    /// also has the Raft configuration at that index.
    ///
    /// A mark beyond the commit index stands for a received snapshot, which the storage is about to install. Once a hard
    /// state commits the mark, the log continues after it.
    ///
    /// # Errors
    /// `Invalid` if the configuration is missing or the mark contradicts the log. Any other error poisons the
    /// log.
    ///
    /// # Source
    /// etcd `server/storage/wal/wal.go` SaveSnapshot.
    pub fn save_mark(&mut self, mark: &walpb::Snapshot) -> Result<Written, AppendError> {
        self.check()?;
        let mut cursor = self.cursor;
        let missing = mark.index > 0 && mark.conf_state.is_none();
        let valid = if missing { Err(Corruption::Content) } else { cursor.mark(mark, None) };
        valid.map_err(|reason| AppendError::Invalid { reason })?;
        let members = mark.conf_state.as_ref().map_or(0, |state| {
            state.voters.len()
                + state.learners.len()
                + state.voters_outgoing.len()
                + state.learners_next.len()
        });
        let bytes = FRAME_OVERHEAD + 12 * members;
        let written =
            self.write(bytes, true, |encoder| encoder.snapshot(mark)).map_err(|error| self.poison(error))?;
        self.advance(cursor);
        self.marks.push(mark.index);
        Ok(written)
    }

    /// Makes earlier appends durable.
    ///
    /// # Errors
    /// As [`append`](Self::append).
    pub fn sync(&mut self) -> Result<Written, AppendError> {
        self.append_many(&[], true)
    }

    /// Returns the member and cluster that the log belongs to.
    pub fn metadata(&self) -> Metadata {
        self.metadata
    }

    /// Returns the index of the last entry, or of the snapshot mark that replaces it.
    pub fn last_index(&self) -> u64 {
        self.cursor.last
    }

    /// Returns the newest hard state.
    pub fn hard_state(&self) -> HardState {
        self.cursor.state
    }

    /// Returns whether a write or sync has failed. All further writes are refused then.
    pub fn is_poisoned(&self) -> bool {
        self.poisoned
    }

    #[expect(clippy::too_many_arguments, reason = "both creating and opening a log end here")]
    pub(crate) fn assemble(
        disk: Arc<dyn Disk>,
        dir: &Path,
        options: Options,
        metadata: Metadata,
        segments: Vec<Segment>,
        inventory: Inventory,
        End { offset, encoder, cursor, needs_marker }: End,
        marks: Vec<u64>,
    ) -> Self {
        inventory.extend_to(offset);
        Self {
            inventory: Arc::new(inventory),
            disk,
            dir: dir.to_path_buf(),
            options,
            metadata,
            segments,
            offset,
            header_end: 0,
            encoder,
            durable_commit: cursor.state.commit,
            cursor,
            marks,
            fill: Fill::default(),
            dirty: false,
            synced: offset,
            needs_marker: needs_marker && !options.no_sync,
            poisoned: false,
        }
    }

    fn check(&self) -> Result<(), AppendError> {
        if self.poisoned { Err(AppendError::Poisoned) } else { Ok(()) }
    }

    /// Refuses all further writes, and cuts off what was not synced. After a failed sync, Linux counts the data
    /// as written: the next process would read them from the page cache and rely on them, but no later sync
    /// writes them to the disk.
    fn poison(&mut self, error: DiskError) -> AppendError {
        self.poisoned = true;
        if !self.options.no_sync
            && let Err(DiskError { path, source }) = self.with_tail(|file, wal| file.set_len(wal.synced))
        {
            warn!(path = %path.display(), error = %source, "could not cut off what was not synced");
        }
        error.into()
    }

    /// Stores the new state after a successful write.
    fn advance(&mut self, cursor: Cursor) {
        self.cursor = cursor;
        if !self.dirty || self.options.no_sync {
            self.durable_commit = cursor.state.commit;
        }
    }

    /// Checks `rounds`. Returns the state after them, and an upper bound of their encoded size in bytes.
    fn validate(&self, rounds: &[Round<'_>]) -> Result<(Cursor, usize), Corruption> {
        let mut cursor = self.cursor;
        let mut bytes = 0;
        for round in rounds {
            for entry in round.entries {
                // Never write a record that would count as damage when it is read.
                if entry.r#type != 0 && entry.data.is_empty() {
                    return Err(Corruption::Content);
                }
                cursor.entry(entry, None)?;
                bytes += FRAME_OVERHEAD + entry.data.len();
            }
            if let Some(state) = round.hard_state.filter(|&state| worth_writing(state, &cursor.state)) {
                cursor.state(*state)?;
                bytes += FRAME_OVERHEAD;
            }
        }
        cursor.finish()?;
        Ok((cursor, bytes))
    }
}

fn encode_rounds(encoder: &mut Encoder, rounds: &[Round<'_>], mut state: HardState) {
    for round in rounds {
        for entry in round.entries {
            encoder.entry(entry);
        }
        if let Some(next) = round.hard_state.filter(|&next| worth_writing(next, &state)) {
            encoder.state(next);
            state = *next;
        }
    }
}

/// Returns whether the hard state has to be written: it is not empty, and has changed.
fn worth_writing(next: &HardState, current: &HardState) -> bool {
    *next != HardState::default() && next != current
}
