//! Pages that wait to be written in the order of the file.
//!
//! redb writes the pages of a commit one by one, in the order of a hash table. With syncs between them, each page would be a
//! separate request to the disk, and a separate piece of the file.

use std::collections::BTreeMap;
use std::io;

use bytes::Bytes;

/// Maximum size of one write, in bytes. Linux caches a file in pieces of the size of its writes, and a later write of one page
/// has to visit all blocks of its piece.
pub(crate) const MAX_WRITE: usize = 64 << 10;

/// Data by its offset in the file. Invariant: the parts do not overlap.
#[derive(Clone, Default)]
pub(crate) struct DirtyPages {
    parts: BTreeMap<u64, Bytes>,
    bytes: usize,
}

impl DirtyPages {
    /// Returns the size of all parts.
    pub(crate) fn bytes(&self) -> usize {
        self.bytes
    }

    /// Adds a part, which must not overlap another one.
    pub(crate) fn insert(&mut self, offset: u64, data: Bytes) {
        self.bytes += data.len();
        self.parts.insert(offset, data);
    }

    /// Returns the parts that overlap `len` bytes at `offset`.
    pub(crate) fn overlapping(&self, offset: u64, len: usize) -> Self {
        let mut found = Self::default();
        let before_end = self.parts.range(..offset.saturating_add(len as u64)).rev();
        for (start, data) in before_end.take_while(|(start, data)| **start + data.len() as u64 > offset) {
            found.insert(*start, data.clone());
        }
        found
    }

    /// Copies the parts over `read`, which has the bytes of the file at `offset`. All parts must overlap it.
    pub(crate) fn copy_over(&self, offset: u64, read: &mut [u8]) {
        for (start, data) in &self.parts {
            let from = &data[offset.saturating_sub(*start) as usize..];
            let to = &mut read[start.saturating_sub(offset) as usize..];
            let len = from.len().min(to.len());
            to[..len].copy_from_slice(&from[..len]);
        }
    }

    /// Calls `write` with all parts in order. Neighbours are joined.
    pub(crate) fn write(&self, mut write: impl FnMut(u64, &[u8]) -> io::Result<()>) -> io::Result<()> {
        let mut parts = self.parts.iter().peekable();
        let mut joined = Vec::with_capacity(self.bytes.min(MAX_WRITE));
        while let Some((start, data)) = parts.next() {
            joined.clear();
            joined.extend_from_slice(data);
            while let Some((_, data)) = parts.next_if(|(next, data)| {
                **next == start + joined.len() as u64 && joined.len() + data.len() <= MAX_WRITE
            }) {
                joined.extend_from_slice(data);
            }
            write(*start, &joined)?;
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn neighbours_are_written_together_and_in_order() {
        const PAGE: usize = MAX_WRITE / 4;
        let mut unwritten = DirtyPages::default();
        for page in [9, 3, 0, 4, 2, 1, 5] {
            unwritten.insert(u64::from(page) * PAGE as u64, vec![page; PAGE].into());
        }
        let mut writes = Vec::new();
        let record = |offset, data: &[u8]| {
            writes.push((offset / PAGE as u64, data.iter().step_by(PAGE).copied().collect()));
            Ok(())
        };
        unwritten.write(record).unwrap();
        assert_eq!(writes, [(0, vec![0, 1, 2, 3]), (4, vec![4, 5]), (9, vec![9])]);
    }
}
