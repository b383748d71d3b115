//! Repairs a torn tail.

use std::path::{Path, PathBuf};

use tracing::warn;

use crate::decode::is_zero;
use crate::disk::Disk;
use crate::error::{At as _, DiskError};
use crate::read::Scan;
use crate::segment::Segment;
use crate::{Options, Repair};

/// Makes the last segment end after its last complete record. The rest holds zeros up to the full
/// segment length, so that old bytes are never read as a record. If bytes are removed, the original content
/// is kept as `<name>.broken`.
///
/// Syncs even if there was nothing to repair: the records that were read, and the name of the segment, may not
/// have reached the disk yet, and the caller relies on them.
pub(crate) fn tail(
    disk: &dyn Disk,
    last: &Segment,
    dir: &Path,
    scan: &Scan,
    bytes: &[u8],
    options: &Options,
) -> Result<Option<Repair>, DiskError> {
    let repaired = repair(disk, last, dir, scan, bytes, options);
    if repaired.is_err() {
        write_again(last, dir, scan, bytes);
    }
    repaired
}

/// Writes the content that was read once more. After a failed sync, Linux counts the data as written, although they may not
/// be on the disk. The next process would read them from the page cache and rely on them, and its sync would not write them.
fn write_again(last: &Segment, dir: &Path, scan: &Scan, bytes: &[u8]) {
    let used = (bytes.len() - trailing_zeros(bytes)).max(scan.end as usize);
    if let Err(error) = last.file.write_at(&bytes[..used], 0) {
        warn!(path = %last.name.path(dir).display(), %error, "could not write the end of the log again");
    }
}

fn repair(
    disk: &dyn Disk,
    last: &Segment,
    dir: &Path,
    scan: &Scan,
    bytes: &[u8],
    options: &Options,
) -> Result<Option<Repair>, DiskError> {
    let path = last.name.path(dir);
    let rest = &bytes[scan.end as usize..];
    let stale = rest.len() - trailing_zeros(rest);
    let mut repaired = None;
    if stale > 0 || !scan.lost_words.is_empty() {
        keep_copy(disk, dir, &path, bytes)?;
        for word in &scan.lost_words {
            last.file.write_at(&word.bytes, word.offset).at(&path)?;
        }
        if stale > 0 {
            last.file.write_at(&vec![0; stale], scan.end).at(&path)?;
        }
        // Sync before the file grows: a torn write at the end of the file must not look like damage after
        // another crash.
        last.file.sync_data().at(&path)?;
        warn!(path = %path.display(), offset = scan.end, bytes = stale, "repaired a torn write at the end of the log");
        repaired = Some(Repair { path: path.clone(), offset: scan.end });
    }
    last.file.allocate(options.segment_bytes).at(&path)?;
    if !options.no_sync {
        last.file.sync_data().at(&path)?;
        disk.sync_dir(dir).at(dir)?;
    }
    // Reading has cached the unused part in large pieces, and each append would have to visit a whole piece.
    last.file.drop_cache();
    Ok(repaired)
}

fn keep_copy(disk: &dyn Disk, dir: &Path, path: &Path, bytes: &[u8]) -> Result<(), DiskError> {
    let mut copy = path.as_os_str().to_owned();
    copy.push(".broken");
    let copy = PathBuf::from(copy);
    let file = disk.create(&copy).at(&copy)?;
    let used = bytes.len() - trailing_zeros(bytes);
    file.write_at(&bytes[..used], 0).at(&copy)?;
    file.set_len(bytes.len() as u64).at(&copy)?;
    file.sync_data().at(&copy)?;
    disk.sync_dir(dir).at(dir)
}

fn trailing_zeros(bytes: &[u8]) -> usize {
    if is_zero(bytes) {
        return bytes.len();
    }
    bytes.iter().rev().take_while(|&&byte| byte == 0).count()
}
