//! The files of an open log, as its writer knows them. The scrubber compares the disk with this list.

use std::sync::{Mutex, MutexGuard, PoisonError};

use crate::segment::{self, SegmentName};

/// The part of a segment that does not change any more.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Extent {
    pub(crate) name: SegmentName,
    /// In bytes.
    pub(crate) length: u64,
}

/// The segments of an open log. No I/O happens under its lock, so the writer never waits for the scrubber.
#[derive(Debug)]
pub(crate) struct Inventory(Mutex<State>);

#[derive(Debug)]
struct State {
    /// Oldest first.
    extents: Vec<Extent>,
    /// A start reads the log from this mark, or from a later one.
    mark: u64,
}

/// The importance of a segment.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Need {
    /// It is no longer part of the log.
    Released,
    /// The storage durably holds all of its entries.
    Obsolete,
    /// A start reads it.
    Needed,
}

impl Inventory {
    pub(crate) fn new(extents: Vec<Extent>, mark: u64) -> Self {
        Self(Mutex::new(State { extents, mark }))
    }

    pub(crate) fn extents(&self) -> Vec<Extent> {
        self.lock().extents.clone()
    }

    pub(crate) fn need_of(&self, name: SegmentName) -> Need {
        let state = self.lock();
        let first_needed = segment::position_of(state.extents.iter().map(|extent| extent.name), state.mark);
        match state.extents.iter().position(|extent| extent.name == name) {
            None => Need::Released,
            Some(position) if position < first_needed => Need::Obsolete,
            Some(_) => Need::Needed,
        }
    }

    pub(crate) fn push(&self, extent: Extent) {
        self.lock().extents.push(extent);
    }

    /// Sets the length of the last segment.
    pub(crate) fn extend_to(&self, length: u64) {
        if let Some(last) = self.lock().extents.last_mut() {
            last.length = length;
        }
    }

    /// Notes a committed mark whose index the storage durably holds.
    pub(crate) fn set_mark(&self, mark: u64) {
        self.lock().mark = mark;
    }

    /// Removes this segment and all earlier ones from the list.
    pub(crate) fn forget_through(&self, name: SegmentName) {
        self.lock().extents.retain(|extent| extent.name > name);
    }

    fn lock(&self) -> MutexGuard<'_, State> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}
