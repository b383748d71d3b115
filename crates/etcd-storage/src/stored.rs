//! The format of a row in redb.
//!
//! ```text
//! inline     value                                                        0: u8  checksum: u32
//! separated  head  gap  len  whole  segment  offset  stored_len (all u32)  1: u8  checksum: u32
//! ```
//!
//! Numbers are little-endian. `checksum` is the CRC-32C of the key and of all bytes before it. See [`Pointer`] for
//! the other numbers.

use std::ops::Range;

use prost::encoding::{DecodeContext, decode_key, skip_field};

use crate::values::Location;
use crate::{Bucket, checksum};

/// The size from which a value is moved to a segment, in bytes. Below it, the second read would cost more than
/// compression can save.
pub(crate) const MIN_SEPARATED: usize = 512;

/// The maximum size of a row with a separated value, in bytes. So all its lengths fit in 32 bits.
const MAX_SEPARATED: usize = 1 << 30;

/// The number of the field `value` in `mvccpb.KeyValue`.
const VALUE_FIELD: u32 = 5;

const INLINE: u8 = 0;
const SEPARATED: u8 = 1;

/// The content of a row in redb.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct Stored<'a> {
    /// The value of the row, without the part that `pointer` leads to.
    pub(crate) head: &'a [u8],
    pub(crate) pointer: Option<Pointer>,
}

/// Leads to the part of a value that is in a segment.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct Pointer {
    /// The position in the head at which the part belongs.
    pub(crate) gap: u32,
    /// The length of the part, uncompressed.
    pub(crate) len: u32,
    /// The CRC-32C of the key and the whole value.
    pub(crate) whole: u32,
    pub(crate) location: Location,
}

impl<'a> Stored<'a> {
    pub(crate) const fn inline(value: &'a [u8]) -> Self {
        Self { head: value, pointer: None }
    }

    /// Returns the length of the whole value in bytes.
    pub(crate) fn len(&self) -> usize {
        self.head.len() + self.pointer.map_or(0, |pointer| pointer.len as usize)
    }

    /// Replaces the content of `out` by the encoded row.
    pub(crate) fn encode(&self, key: &[u8], out: &mut Vec<u8>) {
        out.clear();
        out.extend_from_slice(self.head);
        if let Some(Pointer { gap, len, whole, location }) = self.pointer {
            let numbers = [gap, len, whole, location.segment, location.offset, location.stored_len];
            out.extend_from_slice(numbers.map(u32::to_le_bytes).as_flattened());
        }
        out.push(if self.pointer.is_some() { SEPARATED } else { INLINE });
        let checksum = checksum::extend(0, key, out);
        out.extend_from_slice(&checksum.to_le_bytes());
    }

    /// Returns the head of a row that does not match its checksum, as far as it can be guessed.
    pub(crate) fn unverified_head(encoded: &[u8]) -> &[u8] {
        let is_separated = encoded.last_chunk().is_some_and(|[kind, _, _, _, _]| *kind == SEPARATED);
        &encoded[..encoded.len().saturating_sub(if is_separated { 24 + 5 } else { 5 })]
    }

    /// Returns `None` if the row is corrupt.
    pub(crate) fn decode(key: &[u8], encoded: &'a [u8]) -> Option<Self> {
        let (checked, checksum) = encoded.split_last_chunk()?;
        if checksum::extend(0, key, checked) != u32::from_le_bytes(*checksum) {
            return None;
        }
        match checked.split_last()? {
            (&INLINE, value) => Some(Self::inline(value)),
            (&SEPARATED, rest) => {
                let (head, numbers) = rest.split_last_chunk::<24>()?;
                let numbers = <[[u8; 4]; 6]>::try_from(numbers.as_chunks::<4>().0).ok()?;
                let [gap, len, whole, segment, offset, stored_len] = numbers.map(u32::from_le_bytes);
                let pointer = Pointer { gap, len, whole, location: Location { segment, offset, stored_len } };
                let is_valid =
                    gap as usize <= head.len() && stored_len <= len && len as usize <= MAX_SEPARATED;
                is_valid.then_some(Self { head, pointer: Some(pointer) })
            }
            _ => None,
        }
    }
}

/// Returns the part of a row's value that belongs in a segment, if any: a large field `value` of a key-value pair.
/// The rest is still a valid pair.
pub(crate) fn separable(bucket: Bucket, value: &[u8]) -> Option<Range<usize>> {
    if bucket != Bucket::KEY || !(MIN_SEPARATED..=MAX_SEPARATED).contains(&value.len()) {
        return None;
    }
    let mut rest = value;
    loop {
        let start = value.len() - rest.len();
        let (field, wire_type) = decode_key(&mut rest).ok()?;
        skip_field(wire_type, field, &mut rest, DecodeContext::default()).ok()?;
        if field == VALUE_FIELD {
            return Some(start..value.len() - rest.len()).filter(|part| part.len() >= MIN_SEPARATED);
        }
    }
}
