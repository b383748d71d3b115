//! Rewrites header blocks: replaces invalid values of `:authority`, and keeps the meaning of everything else.
//!
//! Client and server each have a dynamic table, whose indexes count from the newest entry. The replacement is never
//! added to the server's table, because it may be longer than the original and evict another entry. So the server
//! lacks these entries of the client, and greater indexes are reduced by their number. The server has all other
//! entries of the client, because they need no more room there.

use http::uri::Authority;

use super::huffman;

/// The bytes are not a valid header block.
#[derive(Debug, PartialEq, Eq)]
pub(super) struct Malformed;

const NAME: Text<'_> = Text { is_coded: false, bytes: b":authority" };
const CODED_NAME: Text<'_> = Text { is_coded: true, bytes: b"\xb8\x3b\x53\x39\xec\x32\x7d\x7f" };
/// The index of `:authority` in the static table. Its value there is empty, and so invalid.
const AUTHORITY_INDEX: usize = 1;
/// The index of the newest entry of the dynamic table.
const NEWEST: usize = 62;
/// `:authority: -` as a literal that is not added to the table.
const REPLACEMENT: &[u8] = b"\x01\x01-";
/// The maximum length of a value that is remembered as valid, in bytes.
const MAX_REMEMBERED: usize = 512;

/// Rewrites the header blocks of one connection. It must see all of them, in order.
#[derive(Default)]
pub(super) struct Rewriter {
    table: Table,
    /// The last valid value and whether it is Huffman encoded. Some clients send it with each request.
    valid: Option<(bool, Vec<u8>)>,
}

impl Rewriter {
    /// Returns the block for the server, or `None` if it needs no change.
    ///
    /// # Errors
    /// If the block does not follow RFC 7541, section 6.
    pub(super) fn rewrite(&mut self, block: &[u8]) -> Result<Option<Vec<u8>>, Malformed> {
        let mut table = self.table;
        let mut reader = Reader { block, at: 0 };
        let (mut written, mut copied) = (Vec::new(), 0);
        while let Some(&first) = block.get(reader.at) {
            let start = reader.at;
            let bits = match first {
                // An indexed field.
                0x80.. => 7,
                // A literal with a new table entry.
                0x40.. => 6,
                // A new table size.
                0x20.. => {
                    reader.integer(5)?;
                    continue;
                }
                // A literal without a table entry.
                _ => 4,
            };
            let index = reader.integer(bits)?;
            let after_index = reader.at;
            let (is_authority, is_invalid) = if bits == 7 {
                (table.is_authority(index), table.is_invalid(index))
            } else {
                let is_authority = match index {
                    0 => [NAME, CODED_NAME].contains(&reader.string()?),
                    index => table.is_authority(index),
                };
                let value = reader.string()?;
                (is_authority, is_authority && !self.is_valid(&value))
            };
            let server_index = table.server_index(index);
            if is_invalid {
                written.extend_from_slice(&block[copied..start]);
                written.extend_from_slice(REPLACEMENT);
                copied = reader.at;
            } else if server_index != index {
                written.extend_from_slice(&block[copied..start]);
                write_integer(first, bits, server_index, &mut written);
                copied = after_index;
            }
            if bits == 6 {
                table.add(is_authority, is_invalid);
            }
        }
        self.table = table;
        if copied == 0 {
            return Ok(None);
        }
        written.extend_from_slice(&block[copied..]);
        Ok(Some(written))
    }

    /// Processes the block only if it needs no change. Returns whether it was processed.
    pub(super) fn skip(&mut self, block: &[u8]) -> bool {
        let before = self.table;
        let is_unchanged = self.rewrite(block) == Ok(None);
        if !is_unchanged {
            self.table = before;
        }
        is_unchanged
    }

    /// Returns whether the client's table may have entries that the server's table lacks.
    pub(super) const fn tables_differ(&self) -> bool {
        self.table.invalid != 0
    }

    /// Returns whether the HTTP/2 library accepts this value of `:authority`.
    fn is_valid(&mut self, value: &Text<'_>) -> bool {
        let Text { is_coded, bytes } = *value;
        if self.valid.as_ref().is_some_and(|valid| valid.0 == is_coded && valid.1 == bytes) {
            return true;
        }
        let parses = |text: &[u8]| Authority::try_from(text).is_ok();
        let is_valid =
            if is_coded { huffman::decode(bytes).is_some_and(|text| parses(&text)) } else { parses(bytes) };
        if is_valid && bytes.len() <= MAX_REMEMBERED {
            self.valid = Some((is_coded, bytes.to_vec()));
        }
        is_valid
    }
}

/// The client's dynamic table, with one bit for each entry. Bit 0 is the newest entry.
///
/// The server allows 4,096 bytes, and an entry has at least 32. So there are at most 128 entries. Evictions do not
/// matter, because they do not change the indexes of the other entries.
#[derive(Default, Clone, Copy)]
struct Table {
    /// The entries with the name `:authority`.
    authorities: u128,
    /// Those of them with an invalid value.
    invalid: u128,
}

impl Table {
    fn add(&mut self, is_authority: bool, is_invalid: bool) {
        self.authorities = self.authorities << 1 | u128::from(is_authority);
        self.invalid = self.invalid << 1 | u128::from(is_invalid);
    }

    fn is_authority(&self, index: usize) -> bool {
        index == AUTHORITY_INDEX || bit(index).is_some_and(|bit| self.authorities & bit != 0)
    }

    fn is_invalid(&self, index: usize) -> bool {
        index == AUTHORITY_INDEX || bit(index).is_some_and(|bit| self.invalid & bit != 0)
    }

    /// Returns the server's index for an entry. For an entry that the server lacks, it has the same name.
    fn server_index(&self, index: usize) -> usize {
        match bit(index) {
            None => index,
            Some(bit) if self.invalid & bit != 0 => AUTHORITY_INDEX,
            Some(bit) => index - (self.invalid & (bit - 1)).count_ones() as usize,
        }
    }
}

/// Returns `None` if the index cannot be one of the dynamic table.
fn bit(index: usize) -> Option<u128> {
    1_u128.checked_shl(index.checked_sub(NEWEST)?.try_into().ok()?)
}

/// An encoded HPACK string.
#[derive(PartialEq, Eq)]
struct Text<'a> {
    is_coded: bool,
    bytes: &'a [u8],
}

struct Reader<'a> {
    block: &'a [u8],
    at: usize,
}

impl<'a> Reader<'a> {
    fn byte(&mut self) -> Result<u8, Malformed> {
        let byte = self.block.get(self.at).ok_or(Malformed)?;
        self.at += 1;
        Ok(*byte)
    }

    /// Reads an integer that begins in the low `bits` of the next byte.
    fn integer(&mut self, bits: u32) -> Result<usize, Malformed> {
        let full = (1 << bits) - 1;
        let mut value = u32::from(self.byte()?) & full;
        if value < full {
            return Ok(value as usize);
        }
        // Four more bytes are enough for all lengths and indexes here.
        for shift in [0, 7, 14, 21] {
            let byte = self.byte()?;
            value += u32::from(byte & 0x7f) << shift;
            if byte < 0x80 {
                return Ok(value as usize);
            }
        }
        Err(Malformed)
    }

    fn string(&mut self) -> Result<Text<'a>, Malformed> {
        let is_coded = self.block.get(self.at).is_some_and(|first| first & 0x80 != 0);
        let length = self.integer(7)?;
        let bytes = self.block[self.at..].get(..length).ok_or(Malformed)?;
        self.at += length;
        Ok(Text { is_coded, bytes })
    }
}

/// Writes an integer that begins in the low `bits` of a byte. The other bits are those of `first`.
fn write_integer(first: u8, bits: u32, value: usize, written: &mut Vec<u8>) {
    let full: u8 = (1 << bits) - 1;
    let Some(mut rest) = value.checked_sub(full.into()) else {
        return written.push(first & !full | value as u8);
    };
    written.push(first | full);
    while rest >= 0x80 {
        written.push(rest as u8 | 0x80);
        rest >>= 7;
    }
    written.push(rest as u8);
}
