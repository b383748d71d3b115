//! Ranges that are read in parts.

use std::ops::ControlFlow;

use bytes::Bytes;

use crate::Error;

/// An open range at one revision, in the requested order. While it exists, compactions wait.
pub trait RangeCursor: Send + 'static {
    /// Returns the latest revision at the time when the range was opened, for the response header.
    fn revision(&self) -> i64;

    /// Passes the pairs after `from` to `visit`, each encoded as `mvccpb.KeyValue`, until `visit` breaks. Blocks.
    ///
    /// Returns the position at the break, or the other fields of the response at the end.
    ///
    /// # Errors
    /// [`Error::Compacted`] if a compaction has not waited for this range, or another error that prevents reading.
    fn read(
        &self,
        from: &RangePosition,
        visit: &mut dyn FnMut(&[u8]) -> ControlFlow<()>,
    ) -> Result<Result<RangeTail, RangePosition>, Error>;

    /// Like [`Self::read`], but `visit` only gets the length of each pair in bytes, which can be much cheaper. Returns
    /// `None` after a break.
    ///
    /// # Errors
    /// As [`Self::read`].
    fn measure(
        &self,
        from: &RangePosition,
        visit: &mut dyn FnMut(usize) -> ControlFlow<()>,
    ) -> Result<Option<RangeTail>, Error> {
        Ok(self.read(from, &mut |row| visit(row.len()))?.ok())
    }
}

/// A position in a range.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct RangePosition {
    /// The last key that was read.
    pub after: Bytes,
    /// The number of keys that were read.
    pub shown: usize,
}

/// The fields of a range response after the pairs.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct RangeTail {
    /// Whether there are more keys than the limit.
    pub more: bool,
    /// The number of keys after the start position, without the limit.
    pub count: i64,
}
