//! A file below redb that is never changed.
//!
//! redb writes when it opens and closes a database, and its read-only mode refuses the file of a crashed program. So these
//! writes stay in memory.

use std::collections::BTreeMap;
use std::fmt;
use std::io;
use std::sync::Arc;

use parking_lot::RwLock;
use redb::StorageBackend;

use crate::checked_file::{CheckedFile, PAGE};

/// A copy-on-write view of a file. It takes no locks: the file has one.
pub(crate) struct ReadOnlyBackend {
    file: Arc<CheckedFile>,
    changes: RwLock<Changes>,
}

struct Changes {
    len: u64,
    /// The written pages by their offsets. The header is only a part of a page.
    pages: BTreeMap<u64, Vec<u8>>,
}

impl ReadOnlyBackend {
    pub(crate) fn new(file: &Arc<CheckedFile>) -> Self {
        let changes = RwLock::new(Changes { len: file.len(), pages: BTreeMap::new() });
        Self { file: Arc::clone(file), changes }
    }
}

impl StorageBackend for ReadOnlyBackend {
    fn len(&self) -> io::Result<u64> {
        Ok(self.changes.read().len)
    }

    fn read(&self, offset: u64, out: &mut [u8]) -> io::Result<()> {
        let changes = self.changes.read();
        let end = offset.saturating_add(out.len() as u64);
        if changes.pages.range(offset..end).next().is_none() {
            return self.file.read(offset, out).and_then(|()| self.file.check(offset, out));
        }
        // redb writes whole pages, also large ones, so it never reads a mix of old and new bytes.
        for (offset, part) in (offset..).step_by(PAGE).zip(out.chunks_mut(PAGE)) {
            let written = changes.pages.get(&offset).and_then(|page| page.get(..part.len()));
            part.copy_from_slice(written.ok_or_else(|| io::Error::other("a page was only written in part"))?);
        }
        Ok(())
    }

    fn set_len(&self, len: u64) -> io::Result<()> {
        self.changes.write().len = len;
        Ok(())
    }

    fn sync_data(&self) -> io::Result<()> {
        Ok(())
    }

    fn write(&self, offset: u64, data: &[u8]) -> io::Result<()> {
        let pages = (offset..).step_by(PAGE).zip(data.chunks(PAGE).map(<[u8]>::to_vec));
        self.changes.write().pages.extend(pages);
        Ok(())
    }
}

impl fmt::Debug for ReadOnlyBackend {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_tuple("ReadOnlyBackend").field(&self.file.path()).finish()
    }
}
