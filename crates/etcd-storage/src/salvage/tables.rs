//! Finds the tables of the last commit.
//!
//! ```text
//! header  magic: 9 bytes  flags: u8  …  two slots of 128 bytes at byte 64; the lowest flag selects one
//! slot    version: u8  has root: u8  …  root of the list of tables at byte 8  …  checksum of all before: u128
//! table   kind: u8  rows: u64  has root: u8  root  …
//! ```

use std::collections::BTreeMap;
use std::convert::Infallible;

use redb::TableHandle as _;

use super::page::{self, Link, Node, Widths};
use super::tree;
use crate::checked_file::{CheckedFile, PAGE};
use crate::database::{FIRST_FORMAT, MANIFEST, META};
use crate::integrity::unreadable;
use crate::manifest::Manifest;
use crate::{Corruption, OpenError};

const FLAGS: usize = 9;
const FIRST_SLOT: usize = 64;
const SLOT_BYTES: usize = 128;

/// The tables of one commit.
pub(super) struct Tables {
    /// An empty table has no root.
    roots: Entries<Option<Link>>,
    /// The version of our format, and the manifest, unless they are lost.
    pub(super) format: Option<u64>,
    pub(super) manifest: Option<Manifest>,
}

type Entries<T> = BTreeMap<Vec<u8>, T>;

impl Tables {
    /// Returns the tables that the header leads to. If it does not, returns the newest ones in the file, and the damage.
    pub(super) fn find(file: &CheckedFile) -> Result<(Self, Vec<Corruption>), OpenError> {
        let damage = match last_commit(file) {
            None => Corruption::part(file.path(), "the header"),
            Some(list) => match Self::read(file, list) {
                Some(tables) => return Ok((tables, Vec::new())),
                None => Corruption::page(file.path(), list.offset),
            },
        };
        let newest = Self::search(file).ok_or_else(|| unreadable(file, "no commit is left"))?;
        Ok((newest, vec![damage]))
    }

    /// Returns `None` if the table is lost, and `Some(None)` if it is empty.
    pub(super) fn root(&self, name: &str) -> Option<Option<Link>> {
        self.roots.get(name.as_bytes()).copied()
    }

    fn read(file: &CheckedFile, list: Link) -> Option<Self> {
        let root = |table: Vec<u8>| {
            if table.get(9) == Some(&0) { Some(None) } else { Link::at(&table, 10).map(Some) }
        };
        let listed = entries(file, list, Widths::ANY)?.into_iter();
        let roots = listed.filter_map(|(name, table)| Some((name, root(table)?))).collect();
        let mut tables = Self { roots, format: None, manifest: None };
        let rows = |name, key, value| entries(file, tables.root(name)??, Widths { key, value });
        let (meta, manifest) = (rows(META.name(), None, Some(8)), rows(MANIFEST.name(), Some(0), None));
        let number =
            |name: &str| Some(u64::from_le_bytes(page::array(meta.as_ref()?.get(name.as_bytes())?, 0)?));
        tables.format = number("format");
        tables.manifest = if tables.format == Some(FIRST_FORMAT) {
            number("mark").map(|consistent_index| Manifest { consistent_index, ..Manifest::default() })
        } else {
            manifest.and_then(|rows| Manifest::from_row(rows.values().next()?))
        };
        Some(tables)
    }

    /// Looks at all pages for lists of tables, which have one page each.
    fn search(file: &CheckedFile) -> Option<Self> {
        let len = PAGE as u64;
        let candidates = (len..file.len()).step_by(PAGE).filter_map(|offset| {
            let bytes = tree::read(file, offset, len);
            let (Node::Leaf(pairs), Some(checksum)) = page::parse(&bytes, Widths::ANY)? else { return None };
            let is_list = pairs.iter().any(|(key, _)| *key == MANIFEST.name().as_bytes());
            is_list.then(|| Self::read(file, Link { offset, len, checksum }))?
        });
        // Both numbers only grow. Several lists can belong to the same rows, and one of them can be the damaged one.
        candidates.max_by_key(|tables| {
            let age =
                tables.manifest.as_ref().map(|manifest| (manifest.consistent_index, manifest.freed_bytes));
            (age, tables.roots.values().flatten().filter(|root| is_intact(file, **root)).count())
        })
    }
}

/// Returns the root of the list of tables, if the header has a valid one.
fn last_commit(file: &CheckedFile) -> Option<Link> {
    let header = tree::read(file, 0, PAGE as u64);
    let start = FIRST_SLOT + usize::from(header.get(FLAGS)? & 1) * SLOT_BYTES;
    let (slot, checksum) = header[start..start + SLOT_BYTES].split_last_chunk()?;
    let is_valid = page::checksum(slot) == u128::from_le_bytes(*checksum) && slot[1] != 0;
    Link::at(slot, 8).filter(|_| is_valid)
}

/// Returns all entries of a small tree, unless it is damaged.
fn entries(file: &CheckedFile, root: Link, widths: Widths) -> Option<Entries<Vec<u8>>> {
    let (mut entries, mut is_intact) = (Entries::new(), true);
    let Ok(()) = tree::walk::<Infallible>(file, root, widths, &mut |leaf| {
        is_intact &= leaf.is_intact;
        entries.extend(
            leaf.pairs.iter().filter(|_| is_intact).map(|(key, value)| (key.to_vec(), value.to_vec())),
        );
        Ok(())
    });
    is_intact.then_some(entries)
}

/// Returns whether the root of a bucket has its checksum.
fn is_intact(file: &CheckedFile, root: Link) -> bool {
    let bytes = tree::read(file, root.offset, root.len);
    page::parse(&bytes, Widths::ANY).is_some_and(|(_, checksum)| checksum == Some(root.checksum))
}
