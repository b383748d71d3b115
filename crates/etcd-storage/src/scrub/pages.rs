//! Compares the pages in the file with their checksums in memory. Reads through redb could come from its cache.

use std::ops::Range;
use std::os::unix::fs::FileExt as _;
use std::sync::Arc;

use tracing::warn;

use super::STEP_BYTES;
use crate::checked_file::{CheckedFile, PAGE, page_checksum};
use crate::failure::proves_damage;
use crate::files::forget_cached;
use crate::{Failure, ReadError, integrity};

/// Returns the numbers of the pages in `part` that the disk has changed or cannot read. They may be free, so this alone proves
/// no loss. `part` is in bytes.
pub(super) fn changed(file: &CheckedFile, part: Range<u64>) -> Result<Vec<usize>, ReadError> {
    let mut found = Vec::new();
    for start in part.clone().step_by(STEP_BYTES as usize) {
        let end = part.end.min(start + STEP_BYTES);
        found.extend(compare(file, start as usize / PAGE..end as usize / PAGE)?);
    }
    Ok(found)
}

/// Checks that changed pages are free, and skips them from now on. Only redb knows which pages are in use, so the whole file is
/// verified. No commit may be running.
pub(super) fn check_free(file: &Arc<CheckedFile>, suspects: &[usize]) -> Result<(), ReadError> {
    let mut pages = Vec::new();
    for &number in suspects {
        pages.extend(compare(file, number..number + 1)?);
    }
    let Some(first) = pages.first() else { return Ok(()) };
    integrity::verify(file).map_err(|error| match Failure::of(&error) {
        Failure::Corrupt(corruption) => ReadError::Corrupt(file.report(corruption)),
        _ => file.read_error(error),
    })?;
    warn!(path = %file.path().display(), offset = first * PAGE, pages = pages.len(), "the disk has changed an unused page of the database");
    pages.into_iter().for_each(|number| file.skip(number));
    Ok(())
}

/// Like [`changed`], with one read if the disk can do it.
fn compare(file: &CheckedFile, numbers: Range<usize>) -> Result<Vec<usize>, ReadError> {
    let expected: Vec<_> = numbers.clone().map(|number| file.stored_checksum(number)).collect();
    if expected.iter().all(Option::is_none) {
        return Ok(Vec::new());
    }
    let (start, mut bytes) = ((numbers.start * PAGE) as u64, vec![0; numbers.len() * PAGE]);
    forget_cached(&file.file, start..start + bytes.len() as u64);
    let is_read = match file.file.read_exact_at(&mut bytes, start) {
        Err(error) if !proves_damage(&error) => return Err(file.read_error(error)),
        read => read.is_ok(),
    };
    let mut found = Vec::new();
    for ((number, expected), page) in numbers.clone().zip(expected).zip(bytes.chunks(PAGE)) {
        if expected.is_none() || is_read && expected == Some(page_checksum(page)) {
            continue;
        }
        if !is_read && numbers.len() > 1 {
            found.extend(compare(file, number..number + 1)?);
        } else if file.stored_checksum(number) == expected {
            // Otherwise the page was written during the read.
            found.push(number);
        }
    }
    Ok(found)
}

#[cfg(test)]
mod tests {
    use redb::StorageBackend as _;

    use super::*;
    use crate::backend::Backend;

    const LEN: u64 = 4 * PAGE as u64;

    /// Returns a file whose pages after the header were written.
    fn written() -> (Arc<CheckedFile>, Backend) {
        let file = CheckedFile::new(tempfile::tempfile().unwrap(), "db".as_ref()).unwrap();
        let backend = Backend::new(&file, true, None).unwrap();
        backend.set_len(LEN).unwrap();
        backend.write(PAGE as u64, &[1; 3 * PAGE]).unwrap();
        backend.sync_data().unwrap();
        (file, backend)
    }

    fn damage(file: &CheckedFile, number: usize) {
        file.file.write_all_at(&[9], (number * PAGE) as u64).unwrap();
    }

    #[test]
    fn a_page_is_only_compared_after_its_write_has_reached_the_file() {
        let (file, backend) = written();
        backend.write(PAGE as u64, &[2; PAGE]).unwrap();
        assert!(changed(&file, 0..LEN).unwrap().is_empty());
        backend.sync_data().unwrap();
        damage(&file, 1);
        assert_eq!(changed(&file, 0..LEN).unwrap(), [1]);
    }

    #[test]
    fn a_skipped_page_is_still_checked_by_reads_and_after_its_next_write() {
        let (file, backend) = written();
        damage(&file, 2);
        file.skip(2);
        assert!(changed(&file, 0..LEN).unwrap().is_empty());
        backend.write(2 * PAGE as u64, &[2; PAGE]).unwrap();
        backend.sync_data().unwrap();
        damage(&file, 2);
        assert_eq!(changed(&file, 0..LEN).unwrap(), [2]);
        file.skip(2);
        assert!(backend.read(2 * PAGE as u64, &mut [0; PAGE]).is_err());
    }

    #[test]
    fn a_failed_read_is_narrowed_down_to_its_pages() {
        let (file, _backend) = written();
        file.file.set_len(LEN - 1).unwrap();
        assert_eq!(changed(&file, 0..LEN).unwrap(), [3]);
    }
}
