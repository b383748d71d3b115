//! The pages of redb's file format 3. Any bytes can be parsed.
//!
//! ```text
//! leaf    1: u8  _: u8  pairs: u16  key ends: u32…  value ends: u32…  keys  values
//! branch  2: u8  _: u8  keys: u16  _: u32  checksums: u128…  page numbers: u64…  key ends: u32…  keys
//! ```
//!
//! Numbers are little-endian. Ends are positions in the page, and are left out for a fixed width. A branch has one more
//! child than keys. A checksum is XXH3-128 of a page up to its last end.
//!
//! # Source
//! redb `docs/design.md`.

use twox_hash::XxHash3_128;

use crate::checked_file::PAGE;

const LEAF: u8 = 1;
const BRANCH: u8 = 2;

/// A page number has this many bits for the position in a region, and for the region.
const INDEX_BITS: u32 = 20;

/// A key and its value.
pub(super) type Pair<'a> = (&'a [u8], &'a [u8]);

/// The place of a page, and the checksum that it should have.
#[derive(Clone, Copy)]
pub(super) struct Link {
    /// The position and the length in the file, in bytes.
    pub(super) offset: u64,
    pub(super) len: u64,
    pub(super) checksum: u128,
}

/// The lengths of the keys and of the values of a table, if they are fixed.
#[derive(Clone, Copy)]
pub(super) struct Widths {
    pub(super) key: Option<usize>,
    pub(super) value: Option<usize>,
}

/// The entries of a page that are within it.
pub(super) enum Node<'a> {
    Leaf(Vec<Pair<'a>>),
    Branch(Vec<Link>),
}

impl Widths {
    pub(super) const ANY: Self = Self { key: None, value: None };
}

impl Link {
    /// Parses a page number that is followed by its checksum, as for the root of a tree.
    pub(super) fn at(bytes: &[u8], at: usize) -> Option<Self> {
        Some(Self::new(array(bytes, at)?, array(bytes, at + 8)?))
    }

    fn new(number: [u8; 8], checksum: [u8; 16]) -> Self {
        const MASK: u64 = (1 << INDEX_BITS) - 1;
        let number = u64::from_le_bytes(number);
        let (order, region) = (number >> 59, (number >> INDEX_BITS) & MASK);
        let pages_before = 1 + (region << INDEX_BITS) + ((number & (MASK >> order)) << order);
        let page = PAGE as u64;
        Self { offset: pages_before * page, len: page << order, checksum: u128::from_le_bytes(checksum) }
    }
}

/// Returns the entries of a page, and its checksum unless its end is not within it.
pub(super) fn parse(page: &[u8], widths: Widths) -> Option<(Node<'_>, Option<u128>)> {
    let count = usize::from(u16::from_le_bytes(array(page, 2)?));
    let (node, end) = match page[0] {
        LEAF if count > 0 => leaf(page, count, widths),
        BRANCH if count > 0 => branch(page, count),
        _ => return None,
    };
    Some((node, end.and_then(|end| page.get(..end)).map(checksum)))
}

/// Corrects one flipped bit in a branch, which would otherwise cost all rows below it. The checksum proves the result.
pub(super) fn correct_branch(page: &mut [u8], expected: u128) {
    let is_intact = |page: &[u8]| {
        page[0] == BRANCH && branch_end(page).and_then(|end| page.get(..end)).map(checksum) == Some(expected)
    };
    if page.len() != PAGE || page[0] == LEAF || is_intact(page) {
        return;
    }
    for bit in 0..PAGE * 8 {
        page[bit / 8] ^= 1 << (bit % 8);
        if is_intact(page) {
            return;
        }
        page[bit / 8] ^= 1 << (bit % 8);
    }
}

pub(super) fn checksum(bytes: &[u8]) -> u128 {
    XxHash3_128::oneshot(bytes)
}

pub(super) fn array<const N: usize>(bytes: &[u8], at: usize) -> Option<[u8; N]> {
    bytes.get(at..)?.first_chunk().copied()
}

fn leaf(page: &[u8], count: usize, widths: Widths) -> (Node<'_>, Option<usize>) {
    let ends_len = |width: Option<usize>| if width.is_some() { 0 } else { 4 * count };
    let value_ends = 4 + ends_len(widths.key);
    let keys = Column { page, ends: 4, start: Some(value_ends + ends_len(widths.value)), width: widths.key };
    let values = Column { page, ends: value_ends, start: keys.start_of(count), width: widths.value };
    let pairs = (0..count).filter_map(|number| keys.get(number).zip(values.get(number)));
    (Node::Leaf(pairs.collect()), values.start_of(count))
}

fn branch(page: &[u8], count: usize) -> (Node<'_>, Option<usize>) {
    let numbers = 8 + 16 * (count + 1);
    let child =
        |number: usize| Some(Link::new(array(page, numbers + 8 * number)?, array(page, 8 + 16 * number)?));
    (Node::Branch((0..=count).filter_map(child).collect()), branch_end(page))
}

/// Only tables with keys of any length have branches here.
fn branch_end(page: &[u8]) -> Option<usize> {
    let count = usize::from(u16::from_le_bytes(array(page, 2)?));
    Column { page, ends: 8 + 24 * (count + 1), start: None, width: None }.start_of(count)
}

/// The keys or the values of a page.
struct Column<'a> {
    page: &'a [u8],
    /// The positions of the list of ends, and of the first item.
    ends: usize,
    start: Option<usize>,
    width: Option<usize>,
}

impl<'a> Column<'a> {
    fn get(&self, number: usize) -> Option<&'a [u8]> {
        self.page.get(self.start_of(number)?..self.start_of(number + 1)?)
    }

    fn start_of(&self, number: usize) -> Option<usize> {
        match (self.width, number.checked_sub(1)) {
            (None, Some(previous)) => {
                Some(u32::from_le_bytes(array(self.page, self.ends + 4 * previous)?) as usize)
            }
            (width, _) => Some(self.start? + width.unwrap_or(0) * number),
        }
    }
}
