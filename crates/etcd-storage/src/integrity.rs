//! Opens a file that may be damaged, without changing it.

use std::cell::Cell;
use std::panic::{self, AssertUnwindSafe};
use std::sync::{Arc, Once};

use redb::{Builder, Database, DatabaseError, StorageError};

use crate::checked_file::CheckedFile;
use crate::failure::proves_damage;
use crate::read_only::ReadOnlyBackend;
use crate::{Corruption, OpenError};

/// redb reports a higher progress than this only after it has verified the checksums. Two more passes over the file
/// would follow, to rebuild its allocator.
const VERIFIED: f64 = 0.5;

/// The size of the cache during the check, in bytes. Only the lists of tables are read twice.
const CACHE_BYTES: usize = 64 << 10;

thread_local! {
    /// Whether a panic on this thread becomes an error, and so must not be printed.
    static IS_CONTAINED: Cell<bool> = const { Cell::new(false) };
}

/// Reads all pages of the last commit, and compares them with redb's checksums. These form a hash tree, so a missing,
/// misplaced or old page is found, too. Afterwards `file` knows the checksums of these pages.
pub(crate) fn verify(file: &Arc<CheckedFile>) -> Result<(), OpenError> {
    // redb would take it for a new database. Ours get their name only when they are complete.
    if file.len() == 0 {
        return Err(unreadable(file, "it is empty"));
    }
    contain(file, || {
        let mut builder = Builder::new();
        builder.set_cache_size(CACHE_BYTES).set_check_integrity_on_open(true).set_repair_callback(
            |session| {
                if session.progress() > VERIFIED {
                    session.abort();
                }
            },
        );
        match builder.create_with_backend(ReadOnlyBackend::new(file)) {
            Ok(_) | Err(DatabaseError::RepairAborted) => Ok(()),
            Err(error) => Err(classify(file, error)),
        }
    })
}

/// Opens a verified file. What redb writes stays in memory.
pub(crate) fn open_read_only(file: &Arc<CheckedFile>, cache_bytes: usize) -> Result<Database, OpenError> {
    let open = || Builder::new().set_cache_size(cache_bytes).create_with_backend(ReadOnlyBackend::new(file));
    contain(file, || open().map_err(|error| classify(file, error)))
}

/// Returns the error for a file that is not a database any more.
pub(crate) fn unreadable(file: &CheckedFile, reason: &str) -> OpenError {
    OpenError::Corrupt(Corruption::file(file.path(), &format!("is not a readable database: {reason}")))
}

fn classify(file: &CheckedFile, error: DatabaseError) -> OpenError {
    match (file.corruption(), error) {
        (Some(corruption), _) => OpenError::Corrupt(corruption.clone()),
        (None, DatabaseError::Storage(StorageError::Io(source))) if !proves_damage(&source) => {
            OpenError::file(file.path())(source)
        }
        (None, error) => unreadable(file, &error.to_string()),
    }
}

/// Turns a panic into an error. No checksum covers the length of the file and a part of its header, and redb asserts
/// that they fit the rest.
pub(crate) fn contain<T>(
    file: &CheckedFile,
    open: impl FnOnce() -> Result<T, OpenError>,
) -> Result<T, OpenError> {
    static HOOK: Once = Once::new();
    HOOK.call_once(|| {
        let previous = panic::take_hook();
        panic::set_hook(Box::new(move |info| {
            if !IS_CONTAINED.get() {
                previous(info);
            }
        }));
    });
    let was_contained = IS_CONTAINED.replace(true);
    let opened = panic::catch_unwind(AssertUnwindSafe(open));
    IS_CONTAINED.set(was_contained);
    opened.unwrap_or_else(|_| Err(unreadable(file, "its parts do not fit together")))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_panic_while_opening_is_corruption() {
        let file = CheckedFile::new(tempfile::tempfile().unwrap(), "db".as_ref()).unwrap();
        assert!(contain::<()>(&file, || panic!("an assertion")).unwrap_err().is_corruption());
        assert!(!IS_CONTAINED.get(), "later panics must be printed");
    }
}
