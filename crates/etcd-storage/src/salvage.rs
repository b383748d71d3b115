//! Reads what is left of a damaged database.
//!
//! redb stops at the first damaged page, and cannot tell what is behind it. So this module reads its file format itself.

mod page;
mod tables;
mod tree;

use std::io;
use std::path::Path;
use std::sync::Arc;

use self::page::Widths;
use self::tables::Tables;
use self::tree::Leaf;
use crate::checked_file::CheckedFile;
use crate::database::{FIRST_FORMAT, FORMAT};
use crate::stored::Stored;
use crate::values::{self, Segments};
use crate::{Bucket, Corruption, OpenError, values_directory};

/// The database of a stopped program, however damaged. Its file is locked until this is dropped, and is never changed.
///
/// It does not look at the tables that redb has for itself; [`crate::Snapshot::open`] verifies these, too.
pub struct Salvage {
    file: Arc<CheckedFile>,
    tables: Tables,
    segments: Segments,
    damage: Vec<Corruption>,
}

/// The result of a [`Salvage`] at one place of a bucket.
#[derive(Debug)]
pub enum Found<'a> {
    /// A row that matches its checksum.
    Row {
        /// The key.
        key: &'a [u8],
        /// The whole value.
        value: &'a [u8],
    },
    /// A row that matches its checksum, but its large value does not, or is missing.
    LostValue {
        /// The key.
        key: &'a [u8],
        /// The pair without its field `value`: see [`crate::Row::head`].
        head: &'a [u8],
        /// The damage.
        error: Corruption,
    },
    /// A row or a page that must not be trusted.
    Lost {
        /// The key of the row, which may be damaged itself. `None` stands for a page: an unknown number of rows at this
        /// place is missing, or may be old.
        key: Option<&'a [u8]>,
        /// The head of the row, which may be damaged. Empty for a page.
        unverified: &'a [u8],
        /// The damage.
        error: Corruption,
    },
}

impl Salvage {
    /// Opens the file, and finds its last commit. If the header is lost, this reads the whole file.
    ///
    /// # Errors
    /// [`OpenError::Corrupt`] if no commit is left. Others if a file is locked, cannot be opened, or has an unknown format.
    pub fn open(path: &Path) -> Result<Self, OpenError> {
        let file = CheckedFile::open_to_read(path)?;
        let (tables, mut damage) = Tables::find(&file)?;
        if let Some(found) = tables.format.filter(|format| ![FIRST_FORMAT, FORMAT].contains(format)) {
            return Err(OpenError::Format { path: path.to_owned(), found, supported: FORMAT });
        }
        if tables.manifest.is_none() {
            damage.push(Corruption::part(path, "the manifest"));
        }
        let segments = values::open_all(path, tables.manifest.as_ref().map(|manifest| manifest.database_id))?;
        Ok(Self { file, tables, segments, damage })
    }

    /// Returns the index of the newest batch, unless it is lost.
    pub fn consistent_index(&self) -> Option<u64> {
        self.tables.manifest.as_ref().map(|manifest| manifest.consistent_index)
    }

    /// Returns the damage outside of the buckets. If there is any, the rows may be those of an earlier commit.
    pub fn damage(&self) -> &[Corruption] {
        &self.damage
    }

    /// Calls `visit` with all that is left of a bucket, and with each loss. The keys of verified rows ascend. Each call has
    /// the same result.
    ///
    /// # Errors
    /// Only those of `visit`.
    pub fn scan<E>(
        &self,
        bucket: Bucket,
        mut visit: impl FnMut(Found<'_>) -> Result<(), E>,
    ) -> Result<(), E> {
        let Some(root) = self.tables.root(bucket.name()) else {
            let error = Corruption::part(self.file.path(), &format!("bucket {bucket}"));
            return visit(Found::Lost { key: None, unverified: &[], error });
        };
        let Some(root) = root else { return Ok(()) };
        let (mut last, mut buffer) = (None, Vec::new());
        tree::walk(&self.file, root, Widths::ANY, &mut |leaf| {
            self.scan_leaf(bucket, &leaf, &mut last, &mut buffer, &mut visit)
        })
    }

    /// `last` is the key of the last verified row.
    fn scan_leaf<E>(
        &self,
        bucket: Bucket,
        leaf: &Leaf<'_>,
        last: &mut Option<Vec<u8>>,
        buffer: &mut Vec<u8>,
        visit: &mut impl FnMut(Found<'_>) -> Result<(), E>,
    ) -> Result<(), E> {
        let path = self.file.path();
        let has_checksums = self.tables.format != Some(FIRST_FORMAT);
        let decode =
            |key, row| if has_checksums { Stored::decode(key, row) } else { Some(Stored::inline(row)) };
        // If no row explains the wrong checksum of a page, it is an old one, or belongs to another place.
        let is_right_page = leaf.is_intact || leaf.pairs.iter().any(|(key, row)| decode(key, row).is_none());
        for &(key, row) in &leaf.pairs {
            let is_in_place = last.as_deref() < Some(key);
            if let Some(stored) = decode(key, row).filter(|_| is_right_page && is_in_place) {
                key.clone_into(last.get_or_insert_default());
                visit(self.with_value(bucket, key, stored, buffer))?;
            } else {
                let unverified = if has_checksums { Stored::unverified_head(row) } else { row };
                visit(Found::Lost { key: Some(key), unverified, error: Corruption::row(path, bucket, key) })?;
            }
        }
        // This comes last, so that all rows after it are later than the missing ones.
        if !leaf.is_intact {
            visit(Found::Lost { key: None, unverified: &[], error: Corruption::page(path, leaf.offset) })?;
        }
        Ok(())
    }

    fn with_value<'a>(
        &self,
        bucket: Bucket,
        key: &'a [u8],
        stored: Stored<'a>,
        buffer: &'a mut Vec<u8>,
    ) -> Found<'a> {
        let Some(pointer) = stored.pointer else { return Found::Row { key, value: stored.head } };
        let segment = self.segments.get(&pointer.location.segment);
        let read = segment.ok_or_else(|| io::Error::from(io::ErrorKind::NotFound));
        if read.and_then(|segment| segment.read_value(key, stored.head, pointer, buffer)).is_ok() {
            return Found::Row { key, value: buffer };
        }
        let path =
            segment.map_or_else(|| values_directory(self.file.path()), |segment| segment.path().to_owned());
        Found::LostValue { key, head: stored.head, error: Corruption::row(&path, bucket, key) }
    }
}
