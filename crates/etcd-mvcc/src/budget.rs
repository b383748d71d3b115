//! The limit of the work for one response.

use crate::RangeError;

/// The maximum memory that a pair needs in addition to its key and value.
const PAIR_OVERHEAD: usize = 128;

/// The number of keys and bytes that may still be read for a response.
///
/// If it is exceeded, reads fail with [`RangeError::OverBudget`]. If the response is no longer needed, they
/// fail with [`RangeError::Abandoned`].
pub struct Budget<'a> {
    keys: usize,
    bytes: usize,
    is_used_up: bool,
    is_wanted: &'a dyn Fn() -> bool,
}

impl<'a> Budget<'a> {
    /// Allows visiting `keys` keys in the index, and reading `bytes` bytes of pairs. Each pair counts with
    /// its key, its value and 128 extra bytes. `is_wanted` returns whether the response is still needed. It
    /// is called after each thousand keys and for each row.
    pub fn new(keys: usize, bytes: usize, is_wanted: &'a dyn Fn() -> bool) -> Self {
        Self { keys, bytes, is_used_up: false, is_wanted }
    }

    /// Returns a budget without limits. It is for reads that affect the result of a log entry, because these
    /// must be the same on all members.
    pub fn unlimited() -> Self {
        Self::new(usize::MAX, usize::MAX, &|| true)
    }

    /// Returns the number of keys that may still be visited.
    pub fn keys(&self) -> usize {
        self.keys
    }

    /// Returns whether a read has failed because the budget was exceeded.
    pub fn is_used_up(&self) -> bool {
        self.is_used_up
    }

    /// Returns whether `pairs` more pairs of `bytes` bytes each would fit.
    pub(crate) fn has_room(&self, pairs: usize, bytes: usize) -> bool {
        pairs.saturating_mul(bytes.saturating_add(PAIR_OVERHEAD)) <= self.bytes
    }

    /// Counts visited keys.
    pub(crate) fn count_keys(&mut self, keys: usize) -> Result<(), RangeError> {
        self.spend(keys, 0)
    }

    /// Counts a pair of `bytes` bytes. Called before the pair is stored in the response.
    pub(crate) fn count_pair(&mut self, bytes: usize) -> Result<(), RangeError> {
        self.spend(0, bytes.saturating_add(PAIR_OVERHEAD))
    }

    /// Counts keys and bytes. For responses that are not read from the key space.
    ///
    /// # Errors
    /// `OverBudget` or `Abandoned`.
    pub fn spend(&mut self, keys: usize, bytes: usize) -> Result<(), RangeError> {
        let left = self.keys.checked_sub(keys).zip(self.bytes.checked_sub(bytes));
        let Some(left) = left else {
            self.is_used_up = true;
            return Err(RangeError::OverBudget);
        };
        (self.keys, self.bytes) = left;
        if (self.is_wanted)() { Ok(()) } else { Err(RangeError::Abandoned) }
    }
}
