//! Opens an existing log.

use std::path::Path;
use std::sync::Arc;

use crate::disk::Disk;
use crate::encode::Encoder;
use crate::error::At as _;
use crate::inventory::{Extent, Inventory};
use crate::read::{Scan, read, scan};
use crate::replay::{Replay, Replayed};
use crate::segment::{self, Segment, SegmentName};
use crate::wal::End;
use crate::{Corruption, OpenError, Options, Recovered, Wal, repair};

pub(crate) fn open(
    disk: Arc<dyn Disk>,
    dir: &Path,
    options: Options,
    at_or_before: u64,
) -> Result<(Wal, Recovered), OpenError> {
    let names = names(&*disk, dir)?;
    let segments = lock(&*disk, dir, &names)?;
    let (replayed, scan, tail) = replay(&segments, dir, at_or_before)?;
    segment::remove_temporary(&*disk, dir)?;
    let last = segments.last().ok_or_else(|| OpenError::NotFound { dir: dir.to_path_buf() })?;
    let repaired = repair::tail(&*disk, last, dir, &scan, &tail, &options)?;
    drop(tail);

    let Replayed { metadata, mark, hard_state, entries, cursor, marks } = replayed;
    let encoder = Encoder::new(scan.crc);
    let inventory = Inventory::new(extents(&segments, dir)?, mark.index);
    let end = End { offset: scan.end, encoder, cursor, needs_marker: scan.markers.is_next_due() };
    let wal = Wal::assemble(disk, dir, options, metadata, segments, inventory, end, marks);
    Ok((wal, Recovered { metadata, mark, hard_state, entries, repaired }))
}

/// Reads a log like [`Wal::open`], but changes nothing and takes no locks. A torn tail is skipped, not repaired.
///
/// # Errors
/// `NotFound`, `NoMark` or [corruption](OpenError::is_corruption); otherwise an I/O error.
pub fn read_only(disk: &dyn Disk, dir: &Path, at_or_before: u64) -> Result<Recovered, OpenError> {
    let open = |name: SegmentName| -> Result<Segment, OpenError> {
        let path = name.path(dir);
        Ok(Segment { name, file: disk.open(&path, false).at(&path)? })
    };
    let segments = names(disk, dir)?.into_iter().map(open).collect::<Result<Vec<_>, _>>()?;
    let (Replayed { metadata, mark, hard_state, entries, .. }, ..) = replay(&segments, dir, at_or_before)?;
    Ok(Recovered { metadata, mark, hard_state, entries, repaired: None })
}

/// Returns the names of the log's segments, oldest first. Fails if a segment is missing.
pub(crate) fn names(disk: &dyn Disk, dir: &Path) -> Result<Vec<SegmentName>, OpenError> {
    let names = match segment::list(disk, dir) {
        Err(error) if error.kind() == std::io::ErrorKind::NotFound => Vec::new(),
        names => names.at(dir)?,
    };
    if names.is_empty() {
        return Err(OpenError::NotFound { dir: dir.to_path_buf() });
    }
    match names.windows(2).find(|pair| pair[0].seq.checked_add(1) != Some(pair[1].seq)) {
        Some(pair) => Err(OpenError::MissingSegment { path: pair[1].path(dir) }),
        None => Ok(names),
    }
}

fn extents(segments: &[Segment], dir: &Path) -> Result<Vec<Extent>, OpenError> {
    let extent = |Segment { name, file }: &Segment| {
        Ok(Extent { name: *name, length: file.len().at(&name.path(dir))? })
    };
    segments.iter().map(extent).collect()
}

fn lock(disk: &dyn Disk, dir: &Path, names: &[SegmentName]) -> Result<Vec<Segment>, OpenError> {
    let open = |&name: &SegmentName| {
        let path = name.path(dir);
        let file = disk.open(&path, true).at(&path)?;
        if !file.try_lock().at(&path)? {
            return Err(OpenError::Locked { path });
        }
        Ok(Segment { name, file })
    };
    names.iter().map(open).collect()
}

/// Replays the log from the newest segment that can have a usable mark. Goes further back if it has none.
fn replay(
    segments: &[Segment],
    dir: &Path,
    at_or_before: u64,
) -> Result<(Replayed, Scan, Vec<u8>), OpenError> {
    let mut start = segment::position_of(segments.iter().map(|segment| segment.name), at_or_before);
    let mut step = 1;
    loop {
        let mut replay = Replay::new(at_or_before, segments[start].name.index);
        let (scan, tail) = replay_from(&segments[start..], dir, &mut replay)?;
        let path = &segments[segments.len() - 1].name.path(dir);
        let damaged = |damage| OpenError::Damaged { path: path.clone(), offset: scan.end, damage };
        // The storage holds only entries that were synced, and snapshots whose mark was synced.
        let (last, may_be_behind) = (replay.reach(), replay.may_be_behind());
        let is_behind = last < at_or_before && at_or_before != u64::MAX;
        match replay.finish().map_err(damaged)? {
            Some(_) if is_behind && scan.torn => return Err(damaged(Corruption::Incomplete)),
            Some(_) if is_behind && !may_be_behind => {
                return Err(OpenError::Behind { dir: dir.to_path_buf(), last, applied: at_or_before });
            }
            Some(replayed) => return Ok((replayed, scan, tail)),
            // The mark is usually in the segment before. Otherwise go back twice as far each time, so that no segment is
            // read often.
            None if start > 0 => (start, step) = (start.saturating_sub(step), 2 * step),
            None if at_or_before != u64::MAX => return Err(too_old_or_corrupt(segments, dir, at_or_before)),
            // Every log begins with a mark, and a release keeps one.
            None if segments[0].name.seq == 0 => return Err(damaged(Corruption::Incomplete)),
            None => return Err(OpenError::MissingSegment { path: segments[0].name.path(dir) }),
        }
    }
}

/// Returns the error of a log that has no mark for its storage. If it has a later one, the fault is with the storage.
fn too_old_or_corrupt(segments: &[Segment], dir: &Path, at_or_before: u64) -> OpenError {
    match replay(segments, dir, u64::MAX) {
        Ok(_) => OpenError::NoMark { dir: dir.to_path_buf(), at_or_before },
        Err(error) => error,
    }
}

/// Replays the given segments. Returns the scan of the last one, and its bytes.
fn replay_from(segments: &[Segment], dir: &Path, replay: &mut Replay) -> Result<(Scan, Vec<u8>), OpenError> {
    let mut crc = None;
    for (position, segment) in segments.iter().enumerate() {
        let path = segment.name.path(dir);
        let bytes = read(&*segment.file, &path)?;
        let last = position + 1 == segments.len();
        let scanned =
            scan(&bytes, crc.or_else(|| segment.name.first_crc()), last, |_, record| replay.record(record))
                .map_err(|(offset, damage)| OpenError::Damaged { path, offset, damage })?;
        replay.markers(scanned.markers);
        if last {
            return Ok((scanned, bytes));
        }
        crc = Some(scanned.crc);
    }
    Err(OpenError::NotFound { dir: dir.to_path_buf() })
}
