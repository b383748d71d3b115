//! The scrub: reads everything from the files, to find damage while other copies are still good.

mod pages;

use std::fs::File;
use std::io;
use std::ops::{Bound, ControlFlow, Range};
use std::os::unix::fs::MetadataExt as _;
use std::path::Path;
use std::sync::Arc;

use prost::Message;

use crate::checked_file::{CheckedFile, PAGE};
use crate::disk::Disk;
use crate::files::forget_cached;
use crate::values::Location;
use crate::view::View;
use crate::{Bucket, Corruption, ReadError, Storage};

/// The maximum size of one read, and of the rows that are read from one commit, in bytes.
const STEP_BYTES: u64 = 256 << 10;

/// The parts of a pass, in their order. One for each bucket follows.
const FILES: u32 = 0;
const DICTIONARIES: u32 = 1;
const PAGES: u32 = 2;
const FIRST_BUCKET: u32 = 3;

/// The progress of a pass. The default is its beginning. It stays valid across restarts and defragmentations.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct ScrubPosition(Position);

#[derive(Clone, PartialEq, Eq, Message)]
struct Position {
    #[prost(uint32, tag = "1")]
    part: u32,
    /// The next segment, or the next page.
    #[prost(uint32, tag = "2")]
    next: u32,
    /// The last key that was read.
    #[prost(bytes = "vec", optional, tag = "3")]
    after: Option<Vec<u8>>,
    /// The last key of the bucket when its part began. Without it, fast writers could keep a pass from ending.
    #[prost(bytes = "vec", optional, tag = "4")]
    last: Option<Vec<u8>>,
    /// The same for the pages: the length of the file, in bytes.
    #[prost(uint64, optional, tag = "5")]
    end: Option<u64>,
}

/// The result of one call of [`Storage::scrub`].
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Scrubbed {
    /// The number of bytes that were read.
    pub bytes: u64,
    /// Whether the pass is complete. The position is at the beginning again.
    pub is_done: bool,
}

impl ScrubPosition {
    /// Encodes the position. The result can contain keys of rows, such as the name of a user.
    pub fn to_bytes(&self) -> Vec<u8> {
        self.0.encode_to_vec()
    }

    /// Decodes a position. A wrong one can only make one pass incomplete.
    pub fn from_bytes(bytes: &[u8]) -> Option<Self> {
        Position::decode(bytes).ok().map(Self)
    }
}

impl Storage {
    /// Continues a pass over all files, pages, rows and values for about `max_bytes`, and at least for one page or row.
    /// Blocks the caller, who sets the pace. Nothing is pinned between calls.
    ///
    /// # Errors
    /// [`ReadError::Corrupt`] for damage, which also stops the storage. Others if the storage has stopped, or a read
    /// has failed for another reason.
    pub fn scrub(&self, position: &mut ScrubPosition, max_bytes: u64) -> Result<Scrubbed, ReadError> {
        let (position, mut bytes) = (&mut position.0, 0);
        loop {
            let (view, limit) = (self.scrubbed_view()?, (max_bytes - bytes).min(STEP_BYTES));
            bytes += match position.part {
                FILES => self.between_commits(check_files).map(|()| position.next_part())?,
                DICTIONARIES => scrub_dictionary(&view, position)?,
                PAGES => self.scrub_pages(&view.file, position, limit)?,
                part => match Bucket::ALL.get((part - FIRST_BUCKET) as usize) {
                    Some(bucket) => scrub_rows(&view, *bucket, position, limit)?,
                    None => {
                        *position = Position::default();
                        return Ok(Scrubbed { bytes, is_done: true });
                    }
                },
            };
            if bytes >= max_bytes {
                return Ok(Scrubbed { bytes, is_done: false });
            }
        }
    }

    /// Returns the approximate number of bytes that a pass reads.
    pub fn scrub_bytes(&self) -> u64 {
        let view = self.shared().state.read().view.clone();
        view.map_or(0, |view| {
            let values: u64 = view.manifest.segments.values().map(|usage| usage.live).sum();
            view.file.known_len() + view.manifest.redb_bytes + values
        })
    }

    /// Returns the last commit. After a failed one, the file differs from what was written, although it is not damaged.
    fn scrubbed_view(&self) -> Result<Arc<View>, ReadError> {
        self.check_not_corrupt()?;
        let view = self.shared().state.read().view.clone();
        view.filter(|_| self.failure().is_none()).ok_or(ReadError::Closed)
    }

    /// Calls `check` while no file of the database can change.
    fn between_commits<T>(&self, check: impl FnOnce(&Disk) -> Result<T, ReadError>) -> Result<T, ReadError> {
        let disk = self.shared().disk.lock();
        self.scrubbed_view()?;
        check(disk.as_ref().ok_or(ReadError::Closed)?)
    }

    /// Compares a part of the file with the checksums in memory.
    fn scrub_pages(&self, file: &CheckedFile, position: &mut Position, limit: u64) -> Result<u64, ReadError> {
        let start = u64::from(position.next) * PAGE as u64;
        let end = file.known_len().min(*position.end.get_or_insert_with(|| file.known_len()));
        let part = start..end.min(start + limit.max(1).next_multiple_of(PAGE as u64));
        if part.is_empty() {
            return Ok(position.next_part());
        }
        if !pages::changed(file, part.clone())?.is_empty() {
            // Commits wait while the file is verified. So this is done once, for all changed pages.
            let suspects = pages::changed(file, part.start..end)?;
            self.between_commits(|disk| pages::check_free(&disk.file, &suspects))?;
        }
        position.next = (part.end / PAGE as u64) as u32;
        Ok(part.end - part.start)
    }
}

impl Position {
    /// Ends the current part. Returns the bytes that this has read.
    fn next_part(&mut self) -> u64 {
        *self = Self { part: self.part + 1, ..Self::default() };
        0
    }
}

/// Checks that the next start would find all files.
fn check_files(disk: &Disk) -> Result<(), ReadError> {
    let file = &disk.file;
    check_name(file, &file.file, file.path(), file.len())?;
    forget_cached(&file.file, 0..PAGE as u64);
    file.check_header().map_err(|source| file.read_error(source))?;
    let lengths = &disk.encoder.manifest.segments;
    let mut segments = disk.encoder.segments.iter();
    segments.try_for_each(|(id, segment)| {
        check_name(file, &segment.file, segment.path(), lengths.get(id).map_or(0, |usage| usage.len))
    })
}

/// Checks that `path` still leads to the file `open`, and that it has `len` bytes or more.
fn check_name(database: &CheckedFile, open: &File, path: &Path, len: u64) -> Result<(), ReadError> {
    let predicate = match open.metadata().and_then(|open| Ok((open, path.metadata()?))) {
        // Some file systems have no stable inode numbers, and others count no links.
        Ok((open, named)) if open.nlink() == 0 && open.ino() != named.ino() => "was replaced",
        Ok((open, _)) if open.len() < len => "is too short",
        Ok(_) => return Ok(()),
        Err(error) if error.kind() == io::ErrorKind::NotFound => "is missing",
        Err(source) => return Err(ReadError::Database { path: path.to_owned(), source: source.into() }),
    };
    Err(ReadError::Corrupt(database.report(Corruption::file(path, predicate))))
}

/// Checks the dictionary of the next segment. Reads of values use a copy in memory.
fn scrub_dictionary(view: &View, position: &mut Position) -> Result<u64, ReadError> {
    let mut segments = view.manifest.segments.range(position.next..);
    let needed = segments.find(|(_, usage)| usage.is_compressed && usage.live > 0);
    let Some((id, segment)) = needed.and_then(|(id, _)| Some((id, view.segment(*id)?))) else {
        return Ok(position.next_part());
    };
    forget_cached(&segment.file, 0..STEP_BYTES);
    let corruption = || Corruption::part(segment.path(), "the dictionary");
    let dictionary =
        segment.read_dictionary().map_err(|source| view.segment_error(segment, source, corruption))?;
    position.next = id + 1;
    Ok(dictionary.len() as u64)
}

/// Reads the next rows of a bucket with their values.
fn scrub_rows(view: &View, bucket: Bucket, position: &mut Position, limit: u64) -> Result<u64, ReadError> {
    if position.last.is_none() {
        position.last = view.last(bucket)?.map(Vec::from);
    }
    let Some(last) = &position.last else { return Ok(position.next_part()) };
    let start = position.after.as_deref().map_or(Bound::Unbounded, Bound::Excluded);
    let (mut bytes, mut after, mut buffer, mut uncached) = (0, None, Vec::new(), (0, 0..0));
    let _ = view.scan(bucket, (start, Bound::Included(last)), |row| {
        if let Some(pointer) = row.stored.pointer {
            forget_value(view, pointer.location, &mut uncached);
            bytes += u64::from(pointer.location.stored_len);
        }
        row.value(&mut buffer)?;
        bytes += (row.key().len() + row.head().len()) as u64;
        after = (bytes >= limit).then(|| row.key().to_vec());
        Ok::<_, ReadError>(if after.is_some() { ControlFlow::Break(()) } else { ControlFlow::Continue(()) })
    })?;
    position.after = after;
    if position.after.is_none() {
        position.next_part();
    }
    Ok(bytes)
}

/// Makes the next read of a value go to the disk. `uncached` is the segment and the range of the last such request, which
/// usually covers the next values, too.
fn forget_value(view: &View, location: Location, uncached: &mut (u32, Range<u64>)) {
    let start = u64::from(location.offset);
    if let Some(segment) = view.segment(location.segment)
        && (uncached.0 != location.segment || !uncached.1.contains(&start))
    {
        *uncached = (location.segment, start..start + STEP_BYTES.max(location.stored_len.into()));
        forget_cached(&segment.file, uncached.1.clone());
    }
}
