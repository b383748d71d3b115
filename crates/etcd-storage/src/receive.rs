//! Writes a snapshot stream to a database file.

use std::io::{self, BufReader, Read};
use std::path::Path;
use std::time::Duration;

use crate::frame::{HEADER_BYTES, MAGIC, MAX_KEY_BYTES, MAX_VALUE_BYTES, VERSION};
use crate::{Bucket, Builder, Compression, ReceiveError};

/// A database that was received.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Received {
    /// The index of its last batch.
    pub consistent_index: u64,
    /// The duration of the sync of its file.
    pub sync: Duration,
}

/// Creates a database file at `path` from the stream of [`crate::Snapshot::write_to`].
///
/// The stream must end after the snapshot. The use of memory is limited, whatever the stream contains. The resulting
/// file is complete, verified and synced, and can be used by [`crate::Storage::open`] and
/// [`crate::Storage::replace_with`].
///
/// # Errors
/// See [`ReceiveError`]. The new files are removed. If a file already existed, it is refused and not changed.
pub fn receive(
    path: &Path,
    compression: Compression,
    reader: &mut dyn Read,
) -> Result<Received, ReceiveError> {
    let mut database = Builder::create(path, compression)?;
    let mut source = Source { reader: BufReader::with_capacity(256 << 10, reader), offset: 0, checksum: 0 };
    let consistent_index = read_header(&mut source)?;
    let mut last = None;
    let mut count = 0u64;
    while let Some((bucket, key, value)) = read_row(&mut source, &last)? {
        count += 1;
        database.push(bucket, &key, &value)?;
        last = Some((bucket, key));
    }
    read_end(&mut source, count)?;
    let sync = database.finish(consistent_index)?;
    Ok(Received { consistent_index, sync })
}

type Row = (Bucket, Vec<u8>, Vec<u8>);

fn read_header(source: &mut Source<'_>) -> Result<u64, ReceiveError> {
    let header: [u8; HEADER_BYTES] = source.array()?;
    let (magic, rest) = header.split_at(MAGIC.len());
    if magic != MAGIC {
        return Err(ReceiveError::NotASnapshot);
    }
    let (version, consistent_index) = rest.split_at(4);
    let found = u32::from_le_bytes(version.try_into().expect("split after four bytes"));
    if found != VERSION {
        return Err(ReceiveError::Format { found, supported: VERSION });
    }
    Ok(u64::from_le_bytes(consistent_index.try_into().expect("eight bytes are left")))
}

/// Reads the next row. Returns `None` at the end marker.
fn read_row(source: &mut Source<'_>, last: &Option<(Bucket, Vec<u8>)>) -> Result<Option<Row>, ReceiveError> {
    let offset = source.offset;
    let bad = |what| ReceiveError::Frame { offset, what };
    let [number] = source.array()?;
    if number == 0 {
        return Ok(None);
    }
    let bucket = Bucket::from_wire(number).ok_or_else(|| bad("unknown bucket"))?;
    let key_len = u32::from_le_bytes(source.array()?) as usize;
    let value_len = u32::from_le_bytes(source.array()?) as usize;
    if key_len > MAX_KEY_BYTES {
        return Err(bad("key is too long"));
    }
    if value_len > MAX_VALUE_BYTES {
        return Err(bad("value is too long"));
    }
    let key = source.vec(key_len)?;
    if let Some((last_bucket, last_key)) = last
        && (bucket, &key) <= (*last_bucket, last_key)
    {
        return Err(bad("rows are out of order"));
    }
    Ok(Some((bucket, key, source.vec(value_len)?)))
}

/// Checks the row count and the checksum, and that nothing follows.
fn read_end(source: &mut Source<'_>, count: u64) -> Result<(), ReceiveError> {
    let offset = source.offset;
    if u64::from_le_bytes(source.array()?) != count {
        return Err(ReceiveError::Frame { offset, what: "row count does not match" });
    }
    let found = source.checksum;
    let want = u32::from_le_bytes(source.array()?);
    if found != want {
        return Err(ReceiveError::Checksum { found, want });
    }
    let offset = source.offset;
    match source.reader.read(&mut [0]) {
        Ok(0) => Ok(()),
        Ok(_) => Err(ReceiveError::Frame { offset, what: "bytes after the end" }),
        Err(error) => Err(ReceiveError::Stream { offset, source: error }),
    }
}

/// Reads the stream, and computes its checksum.
struct Source<'a> {
    reader: BufReader<&'a mut dyn Read>,
    offset: u64,
    checksum: u32,
}

impl Source<'_> {
    fn array<const N: usize>(&mut self) -> Result<[u8; N], ReceiveError> {
        let mut bytes = [0; N];
        self.reader
            .read_exact(&mut bytes)
            .map_err(|source| ReceiveError::Stream { offset: self.offset, source })?;
        self.sum(&bytes);
        Ok(bytes)
    }

    /// Reads exactly `len` bytes. Allocates memory only for bytes that arrive.
    fn vec(&mut self, len: usize) -> Result<Vec<u8>, ReceiveError> {
        let mut bytes = Vec::with_capacity(len.min(64 << 10));
        let read = (&mut self.reader).take(len as u64).read_to_end(&mut bytes);
        let read =
            read.and_then(|read| if read < len { Err(io::ErrorKind::UnexpectedEof.into()) } else { Ok(()) });
        read.map_err(|source| ReceiveError::Stream { offset: self.offset, source })?;
        self.sum(&bytes);
        Ok(bytes)
    }

    fn sum(&mut self, bytes: &[u8]) {
        self.offset += bytes.len() as u64;
        self.checksum = crc32c::crc32c_append(self.checksum, bytes);
    }
}
