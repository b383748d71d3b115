//! Decides when zeros are written ahead of the records.
//!
//! The first write to a reserved block changes the metadata of its file, so its sync also waits for the journal of the file
//! system. Writing zeros first pays this once for many syncs, but each byte is then written twice. This is only worth it
//! for small syncs, which rewrite a whole page anyway.

use std::ops::Range;

/// The number of zeros that are written at once. They delay one sync.
const STEP: u64 = 256 << 10;

/// Syncs are small if they have at most this many bytes on average.
const SMALL_SYNC: u64 = 8 << 10;

/// The newest sync has this share of the average: one eighth.
const SMOOTHING: u64 = 8;

/// The zeros in the last segment, and the size of recent syncs.
#[derive(Debug, Default)]
pub(crate) struct Fill {
    /// End of the zeros that were written.
    end: u64,
    /// Moving average of the bytes in a sync.
    average: u64,
}

impl Fill {
    pub(crate) fn begin_segment(&mut self) {
        self.end = 0;
    }

    /// Notes that `records` are about to be synced. Returns the range to fill with zeros in the same sync, if any. It is
    /// after the records, and within a segment of `segment_bytes`.
    pub(crate) fn before_sync(&mut self, records: Range<u64>, segment_bytes: u64) -> Option<Range<u64>> {
        self.average = (self.average * (SMOOTHING - 1) + records.end - records.start) / SMOOTHING;
        if self.average > SMALL_SYNC || records.end + SMALL_SYNC <= self.end {
            return None;
        }
        let start = self.end.max(records.end);
        self.end = (start + STEP).min(segment_bytes);
        (start < self.end).then_some(start..self.end)
    }
}
