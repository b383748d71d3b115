//! A row whose large value is only read on request.

use bytes::Bytes;

use crate::stored::Stored;
use crate::view::View;
use crate::{Bucket, Corruption, ReadError, checksum};

/// A row of a bucket. Only [`Row::value`] and [`Row::to_bytes`] read from a segment.
pub struct Row<'a> {
    pub(crate) view: &'a View,
    pub(crate) bucket: Bucket,
    pub(crate) key: &'a [u8],
    pub(crate) stored: Stored<'a>,
}

impl<'a> Row<'a> {
    /// Returns the key.
    pub fn key(&self) -> &'a [u8] {
        self.key
    }

    /// Returns the value, or a part of it: a pair in [`Bucket::KEY`] may lack its field `value`.
    pub fn head(&self) -> &'a [u8] {
        self.stored.head
    }

    /// Returns the length of the whole value in bytes, uncompressed.
    pub fn value_len(&self) -> usize {
        self.stored.len()
    }

    /// Continues a CRC-32C with the key and the whole value.
    ///
    /// The checksum of a large value was stored when it was written, so this does not notice later damage to it.
    pub fn extend_checksum(&self, checksum: u32) -> u32 {
        match self.stored.pointer {
            None => checksum::extend(checksum, self.key, self.stored.head),
            Some(pointer) => {
                checksum::combine(checksum, pointer.whole, (self.key.len() + self.value_len()) as u32)
            }
        }
    }

    /// Like [`Storage::mark_row_corrupt`](crate::Storage::mark_row_corrupt). The row can also be from a file that no storage has
    /// open.
    pub fn mark_corrupt(&self) -> ReadError {
        self.view.corrupt(self.bucket, self.key)
    }

    /// Returns a copy of the whole value.
    ///
    /// # Errors
    /// Those of [`Self::value`].
    pub fn to_bytes(&self) -> Result<Bytes, ReadError> {
        if self.stored.pointer.is_none() {
            return Ok(Bytes::copy_from_slice(self.stored.head));
        }
        let mut value = Vec::new();
        self.value(&mut value)?;
        Ok(value.into())
    }

    /// Returns the whole value. A large one is read into `buffer`, which can be used again for other rows.
    ///
    /// # Errors
    /// If its segment cannot be read, or [`ReadError::Corrupt`] if it does not match its checksum.
    pub fn value<'b>(&self, buffer: &'b mut Vec<u8>) -> Result<&'b [u8], ReadError>
    where
        'a: 'b,
    {
        let Some(pointer) = self.stored.pointer else { return Ok(self.stored.head) };
        let missing = || self.view.corrupt(self.bucket, self.key);
        let segment = self.view.segment(pointer.location.segment).ok_or_else(missing)?;
        let corruption = || Corruption::row(segment.path(), self.bucket, self.key);
        let read = segment.read_value(self.key, self.stored.head, pointer, buffer);
        read.map_err(|source| self.view.segment_error(segment, source, corruption))?;
        Ok(buffer)
    }
}
