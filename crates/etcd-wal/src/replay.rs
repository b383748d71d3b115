//! Collects the records of a log: the newest usable mark, the hard state, and the entries after the mark.

use etcd_proto::raftpb::{Entry, HardState};
use etcd_proto::walpb;

use crate::cursor::{Cursor, Effect};
use crate::marker::Markers;
use crate::{Corruption, Metadata, Record};

/// Collects records in order.
#[derive(Debug)]
pub(crate) struct Replay {
    at_or_before: u64,
    metadata: Option<Metadata>,
    cursor: Cursor,
    /// The newest mark that is committed and not beyond `at_or_before`.
    mark: Option<walpb::Snapshot>,
    /// Marks that are not committed yet.
    waiting: Vec<walpb::Snapshot>,
    /// The entries after `mark`, contiguous.
    entries: Vec<Entry>,
    /// Indexes of all committed marks.
    marks: Vec<u64>,
    has_markers: bool,
}

/// The content of the log after all records.
#[derive(Debug)]
pub(crate) struct Replayed {
    pub(crate) metadata: Metadata,
    pub(crate) mark: walpb::Snapshot,
    pub(crate) hard_state: HardState,
    pub(crate) entries: Vec<Entry>,
    pub(crate) cursor: Cursor,
    pub(crate) marks: Vec<u64>,
}

impl Replay {
    /// Starts before the first record of a segment. `first_index` is the index in the segment's name.
    pub(crate) fn new(at_or_before: u64, first_index: u64) -> Self {
        Self {
            at_or_before,
            metadata: None,
            cursor: Cursor { last: first_index.saturating_sub(1), ..Cursor::default() },
            mark: None,
            waiting: Vec::new(),
            entries: Vec::new(),
            marks: Vec::new(),
            has_markers: false,
        }
    }

    pub(crate) fn record(&mut self, record: Record) -> Result<(), Corruption> {
        match record {
            Record::Metadata(metadata) => match self.metadata.replace(metadata) {
                Some(before) if before != metadata => Err(Corruption::Metadata),
                _ => Ok(()),
            },
            // The decoder checks it.
            Record::Crc(_) => Ok(()),
            Record::Entry(entry) => self.entry(entry),
            Record::HardState(state) => self.state(state),
            Record::Mark(mark) => self.snapshot(mark),
        }
    }

    /// Notes the sync markers of a segment.
    pub(crate) fn markers(&mut self, markers: Markers) {
        self.has_markers |= markers.exist();
    }

    /// Returns the highest index that the records cover, by an entry or by any mark.
    pub(crate) fn reach(&self) -> u64 {
        self.waiting.iter().map(|mark| mark.index).fold(self.cursor.reach(), u64::max)
    }

    /// Returns whether the storage can be ahead of this log, although the log has lost nothing. Versions without sync
    /// markers installed a received snapshot before they wrote its mark, but after a hard state.
    pub(crate) fn may_be_behind(&self) -> bool {
        !self.has_markers && self.cursor.state.term > 0
    }

    /// Returns the collected content. Returns `None` if earlier segments have to be read too: there is no
    /// usable mark, or entries after it are missing.
    ///
    /// A torn tail may have lost the hard state that was written with the last entries. Those entries show
    /// the term, and no vote in that term was sent before the hard state was synced. So the returned hard
    /// state has the term of the last entry, and no vote.
    pub(crate) fn finish(mut self) -> Result<Option<Replayed>, Corruption> {
        self.cursor.finish()?;
        let (Some(metadata), Some(mark)) = (self.metadata, self.mark) else { return Ok(None) };
        let continuous = match self.entries.first() {
            Some(first) => first.index == mark.index + 1,
            None => self.cursor.last <= mark.index,
        };
        if !continuous {
            return Ok(None);
        }
        if self.cursor.last_term > self.cursor.state.term {
            self.cursor.state.term = self.cursor.last_term;
            self.cursor.state.vote = 0;
        }
        Ok(Some(Replayed {
            metadata,
            mark,
            hard_state: self.cursor.state,
            entries: self.entries,
            cursor: self.cursor,
            marks: self.marks,
        }))
    }

    fn entry(&mut self, entry: Entry) -> Result<(), Corruption> {
        let before = entry.index.checked_sub(1).and_then(|index| self.term_of(index));
        let effect = self.cursor.entry(&entry, before)?;
        self.apply(&effect);
        let keep = match self.entries.first() {
            Some(first) => entry.index.saturating_sub(first.index),
            None => 0,
        };
        // Fits into `usize`: at least this many entries are in memory.
        self.entries.truncate(usize::try_from(keep).unwrap_or(usize::MAX));
        self.entries.push(entry);
        Ok(())
    }

    fn state(&mut self, state: HardState) -> Result<(), Corruption> {
        let effect = self.cursor.state(state)?;
        self.apply(&effect);
        for mark in std::mem::take(&mut self.waiting) {
            self.offer(mark);
        }
        Ok(())
    }

    fn snapshot(&mut self, mark: walpb::Snapshot) -> Result<(), Corruption> {
        let effect = self.cursor.mark(&mark, self.term_of(mark.index))?;
        self.apply(&effect);
        self.offer(mark);
        Ok(())
    }

    fn apply(&mut self, effect: &Effect) {
        match effect {
            Effect::None => {}
            Effect::Cut(last) => {
                let kept = self.entries.partition_point(|entry| entry.index <= *last);
                self.entries.truncate(kept);
            }
            Effect::Jump(_) => {
                // A received snapshot replaces everything before it, and also the mark found so far.
                self.entries.clear();
                self.mark = None;
            }
        }
    }

    /// Uses `mark` if it is committed, at or before `at_or_before`, and not older than the current one.
    fn offer(&mut self, mark: walpb::Snapshot) {
        if mark.index > self.cursor.state.commit {
            self.waiting.push(mark);
            return;
        }
        self.marks.push(mark.index);
        let newer = self.mark.as_ref().is_none_or(|current| current.index <= mark.index);
        if mark.index > self.at_or_before || !newer {
            return;
        }
        let covered = self.entries.partition_point(|entry| entry.index <= mark.index);
        self.entries.drain(..covered);
        self.mark = Some(mark);
    }

    fn term_of(&self, index: u64) -> Option<u64> {
        if let Some(mark) = self.mark.as_ref().filter(|mark| mark.index == index) {
            return Some(mark.term);
        }
        let position = index.checked_sub(self.entries.first()?.index)?;
        self.entries.get(usize::try_from(position).ok()?).map(|entry| entry.term)
    }
}
