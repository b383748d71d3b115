//! Repairs a torn tail.

use std::io;
use std::path::Path;

use tracing::warn;

use crate::decode::is_zero;
use crate::disk::Disk;
use crate::error::{At as _, DiskError};
use crate::read::Scan;
use crate::segment::{self, Segment, SegmentName};
use crate::{Options, Repair};

/// The end of the name of a segment's copy from before a repair.
const COPY: &str = ".broken";
/// Only the newest copies are kept. Each can be as large as a segment.
const MAX_COPIES: usize = 4;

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
        keep_copy(disk, dir, last.name, bytes)?;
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

/// Writes `bytes` to `<name>.broken`. An earlier copy of this segment becomes `<name>.1.broken`.
fn keep_copy(disk: &dyn Disk, dir: &Path, name: SegmentName, bytes: &[u8]) -> Result<(), DiskError> {
    let (copy, earlier) = (dir.join(format!("{name}{COPY}")), dir.join(format!("{name}.1{COPY}")));
    match disk.rename(&copy, &earlier) {
        Err(error) if error.kind() == io::ErrorKind::NotFound => {}
        renamed => renamed.at(&copy)?,
    }
    remove_old_copies(disk, dir)?;
    // An incomplete copy would keep the last blocks of a full disk.
    write_copy(disk, &copy, bytes).inspect_err(|_| drop(disk.remove_file(&copy))).at(&copy)?;
    disk.sync_dir(dir).at(dir)
}

/// Makes room for one more copy.
fn remove_old_copies(disk: &dyn Disk, dir: &Path) -> Result<(), DiskError> {
    let mut copies = disk.list(dir).at(dir)?;
    copies.retain(|name| name.ends_with(COPY));
    copies.sort_unstable();
    copies.iter().rev().skip(MAX_COPIES - 1).try_for_each(|name| segment::remove(disk, &dir.join(name)))
}

fn write_copy(disk: &dyn Disk, copy: &Path, bytes: &[u8]) -> io::Result<()> {
    let file = disk.create(copy)?;
    file.write_at(&bytes[..bytes.len() - trailing_zeros(bytes)], 0)?;
    file.set_len(bytes.len() as u64)?;
    file.sync_data().map(drop)
}

fn trailing_zeros(bytes: &[u8]) -> usize {
    if is_zero(bytes) {
        return bytes.len();
    }
    bytes.iter().rev().take_while(|&&byte| byte == 0).count()
}
