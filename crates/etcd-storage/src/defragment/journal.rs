//! Records the rows that change while the database is being copied.

use std::collections::BTreeSet;
use std::ops::Bound;

use bytes::Bytes;

use crate::buffer::Buffer;
use crate::view::View;
use crate::{Bucket, ReadError};

/// Maximum number of changed rows. Beyond it the copy fails. Each costs about a hundred bytes of memory.
const MAX_CHANGED: usize = 1 << 20;

/// The changes since the copy of one view began.
///
/// Rows after the last key of the view are not recorded, because a scan from there finds them. So a database
/// that mostly appends rows needs few records.
#[derive(Debug)]
pub(crate) struct Journal {
    /// The last key of each bucket in the view.
    copied_to: [Option<Bytes>; Bucket::ALL.len()],
    changed: BTreeSet<(Bucket, Bytes)>,
    /// Whether there were too many changes to record.
    is_overrun: bool,
}

impl Journal {
    /// Starts with the copy of `view`.
    pub(crate) fn new(view: &View) -> Result<Self, ReadError> {
        let mut copied_to = [const { None }; Bucket::ALL.len()];
        for bucket in Bucket::ALL {
            copied_to[bucket.index()] = view.last(bucket)?;
        }
        Ok(Self { copied_to, changed: BTreeSet::new(), is_overrun: false })
    }

    /// Records the changes of a commit.
    pub(crate) fn record(&mut self, buffer: &Buffer) {
        if self.is_overrun {
            return;
        }
        for bucket in Bucket::ALL {
            let Some(copied_to) = self.copied_to[bucket.index()].as_deref() else { continue };
            let known = buffer.overlay(bucket).range(Bound::Unbounded, Bound::Included(copied_to));
            // Copied, because the key may be a slice of a large buffer.
            self.changed.extend(known.map(|(key, _)| (bucket, Bytes::copy_from_slice(key))));
        }
        if self.changed.len() > MAX_CHANGED {
            self.is_overrun = true;
            self.changed.clear();
        }
    }

    /// Returns the changed keys among the copied ones in ascending order, or `None` if there were too many.
    pub(crate) fn changed(&self) -> Option<impl ExactSizeIterator<Item = &(Bucket, Bytes)>> {
        (!self.is_overrun).then(|| self.changed.iter())
    }

    /// Returns the start of the rows of a bucket that were not copied.
    pub(crate) fn rest(&self, bucket: Bucket) -> Bound<&[u8]> {
        self.copied_to[bucket.index()].as_deref().map_or(Bound::Unbounded, Bound::Excluded)
    }
}
