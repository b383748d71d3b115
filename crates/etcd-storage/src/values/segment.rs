//! Reads values from a segment.

use std::cell::RefCell;
use std::collections::BTreeMap;
use std::fs::File;
use std::io;
use std::os::unix::fs::FileExt as _;
use std::path::{Path, PathBuf};
use std::sync::{Arc, OnceLock};

use zstd::zstd_safe::{DCtx, DDict};

use super::Location;
use super::compressor::MAX_DICTIONARY;
use crate::checksum;
use crate::stored::Pointer;

const MAGIC: &[u8; 16] = b"etcd-rs segment\n";

thread_local! {
    /// Creating a context takes longer than decompressing most values.
    static CONTEXT: RefCell<DCtx<'static>> = RefCell::new(DCtx::create());
}

/// The open segments of a database by their ids.
pub(crate) type Segments = BTreeMap<u32, Arc<Segment>>;

/// An open segment file.
pub(crate) struct Segment {
    pub(super) id: u32,
    pub(crate) file: File,
    path: PathBuf,
    /// Read with the first compressed value, so that a start reads no segment.
    dictionary: OnceLock<DDict<'static>>,
}

impl Segment {
    pub(super) fn new(id: u32, file: File, path: PathBuf) -> Self {
        Self { id, file, path, dictionary: OnceLock::new() }
    }

    pub(crate) fn path(&self) -> &Path {
        &self.path
    }

    /// Replaces the content of `value` by the whole value of a row, and compares its checksum.
    ///
    /// # Errors
    /// `InvalidData` or `UnexpectedEof` if the file is corrupt.
    pub(crate) fn read_value(
        &self,
        key: &[u8],
        head: &[u8],
        pointer: Pointer,
        value: &mut Vec<u8>,
    ) -> io::Result<()> {
        let (before, after) = head.split_at(pointer.gap as usize);
        value.resize(head.len() + pointer.len as usize, 0);
        let (start, rest) = value.split_at_mut(before.len());
        let (part, end) = rest.split_at_mut(pointer.len as usize);
        start.copy_from_slice(before);
        end.copy_from_slice(after);
        self.read(pointer.location, part)?;
        if checksum::extend(0, key, value) == pointer.whole {
            Ok(())
        } else {
            Err(io::ErrorKind::InvalidData.into())
        }
    }

    /// Reads the dictionary from the file, and compares its checksum. The errors are those of [`Self::read_value`].
    pub(crate) fn read_dictionary(&self) -> io::Result<Vec<u8>> {
        let mut len = [0; 4];
        self.file.read_exact_at(&mut len, MAGIC.len() as u64)?;
        let len = (u32::from_le_bytes(len) as usize).min(MAX_DICTIONARY);
        let mut found = vec![0; MAGIC.len() + 4 + len + 4];
        self.file.read_exact_at(&mut found, 0)?;
        let content = &found[MAGIC.len() + 4..][..len];
        if found == header(content) { Ok(content.to_vec()) } else { Err(io::ErrorKind::InvalidData.into()) }
    }

    /// Fills `value`, which has the uncompressed length.
    fn read(&self, location: Location, value: &mut [u8]) -> io::Result<()> {
        if location.stored_len as usize == value.len() {
            return self.file.read_exact_at(value, location.offset.into());
        }
        let mut frame = vec![0; location.stored_len as usize];
        self.file.read_exact_at(&mut frame, location.offset.into())?;
        let dictionary = self.dictionary()?;
        let len =
            CONTEXT.with_borrow_mut(|context| context.decompress_using_ddict(value, &frame, dictionary));
        if len == Ok(value.len()) { Ok(()) } else { Err(io::ErrorKind::InvalidData.into()) }
    }

    fn dictionary(&self) -> io::Result<&DDict<'static>> {
        if let Some(dictionary) = self.dictionary.get() {
            return Ok(dictionary);
        }
        let dictionary = DDict::try_create(&self.read_dictionary()?).ok_or(io::ErrorKind::OutOfMemory)?;
        Ok(self.dictionary.get_or_init(|| dictionary))
    }
}

/// Returns the first bytes of a segment with this dictionary.
pub(super) fn header(dictionary: &[u8]) -> Vec<u8> {
    let mut header = [MAGIC.as_slice(), &(dictionary.len() as u32).to_le_bytes(), dictionary].concat();
    header.extend_from_slice(&crc32c::crc32c(&header).to_le_bytes());
    header
}
