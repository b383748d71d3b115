//! `Maintenance.Snapshot`: sends the database in chunks, and then its hash.
//!
//! Clients write the chunks and the hash to one file, and check its length. It must be a multiple of 512 bytes, as
//! for a file of bbolt, plus 32 bytes for the SHA-256 hash. The last block is filled with zeros.

use std::io;
use std::time::Instant;

use aws_lc_rs::digest;
use bytes::{Bytes, BytesMut};
use etcd_proto::etcdserverpb::{SnapshotRequest, SnapshotResponse};
use tracing::{info, warn};

use crate::grpc::{Call, Producer, ServerStream, Sink};
use crate::limits::FairSemaphore;
use crate::{Error, SnapshotSource};

/// The size of the chunks.
const CHUNK_BYTES: usize = 64 << 10;

/// The length of the database is a multiple of this.
const BLOCK_BYTES: u64 = 512;

/// The call.
pub(crate) struct Snapshot;

impl ServerStream for Snapshot {
    type Request = SnapshotRequest;

    fn slots<'a>(_request: &SnapshotRequest, call: &'a Call) -> &'a FairSemaphore {
        &call.limits.snapshots
    }

    fn for_learner(_request: &SnapshotRequest) -> bool {
        true
    }

    async fn authorize(_request: &SnapshotRequest, _call: &Call) -> Result<(), Error> {
        // The table of calls requires the role `root`, which is already checked.
        Ok(())
    }

    async fn prepare(_request: SnapshotRequest, call: &Call) -> Result<Producer, Error> {
        let source = call.replica.snapshot().await?;
        Ok(Box::new(move |sink| send(&*source, sink)))
    }
}

fn send(source: &dyn SnapshotSource, sink: &Sink) -> Result<(), Error> {
    let started = Instant::now();
    let size = source.size();
    info!(size, version = source.version(), "sending database snapshot to client");
    let mut chunks = Chunks::new(size, source.version(), |message| sink.send(&message));
    let written = source.write_to(&mut chunks);
    let finished = match (chunks.refused.take(), written) {
        (Some(error), _) => Err(error),
        (None, Err(error)) => Err(error
            .downcast()
            .unwrap_or_else(|error| Error::Unknown(format!("etcdserver: {error}").into()))),
        (None, Ok(())) => chunks.finish(),
    };
    match &finished {
        Ok(()) => {
            info!(
                size,
                took_ms = started.elapsed().as_millis(),
                "successfully sent database snapshot to client"
            );
        }
        Err(error) => warn!(size, %error, "could not send the whole database snapshot"),
    }
    finished
}

/// Splits the written data into messages, and calculates its hash.
struct Chunks<F> {
    send: F,
    version: String,
    /// The remaining bytes, including padding.
    remaining: u64,
    chunk: BytesMut,
    digest: digest::Context,
    /// The error that has ended the transfer to the client.
    refused: Option<Error>,
}

impl<F: FnMut(SnapshotResponse) -> Result<(), Error>> Chunks<F> {
    /// `size` is the size of the database in bytes.
    fn new(size: u64, version: String, send: F) -> Self {
        Self {
            send,
            version,
            remaining: size.next_multiple_of(BLOCK_BYTES),
            chunk: BytesMut::with_capacity(CHUNK_BYTES),
            digest: digest::Context::new(&digest::SHA256),
            refused: None,
        }
    }

    /// Fills the last block, and sends the hash.
    fn finish(mut self) -> Result<(), Error> {
        let missing = self.remaining.saturating_sub(self.chunk.len() as u64);
        if missing >= BLOCK_BYTES {
            // Without this check, an incomplete file would seem complete.
            return Err(Error::Unknown("etcdserver: the snapshot is shorter than announced".into()));
        }
        self.chunk.resize(self.chunk.len() + missing as usize, 0);
        self.flush_chunk()?;
        let digest = Bytes::copy_from_slice(self.digest.clone().finish().as_ref());
        self.send_blob(digest)
    }

    fn flush_chunk(&mut self) -> Result<(), Error> {
        if self.chunk.is_empty() {
            return Ok(());
        }
        let blob = std::mem::replace(&mut self.chunk, BytesMut::with_capacity(CHUNK_BYTES)).freeze();
        self.digest.update(&blob);
        self.remaining = self
            .remaining
            .checked_sub(blob.len() as u64)
            .ok_or_else(|| Error::Unknown("etcdserver: the snapshot is longer than announced".into()))?;
        self.send_blob(blob)
    }

    fn send_blob(&mut self, blob: Bytes) -> Result<(), Error> {
        (self.send)(SnapshotResponse {
            header: None,
            remaining_bytes: self.remaining,
            blob,
            version: self.version.clone(),
        })
    }
}

impl<F: FnMut(SnapshotResponse) -> Result<(), Error>> io::Write for Chunks<F> {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        let taken = bytes.len().min(CHUNK_BYTES - self.chunk.len());
        self.chunk.extend_from_slice(&bytes[..taken]);
        if self.chunk.len() == CHUNK_BYTES
            && let Err(error) = self.flush_chunk()
        {
            self.refused = Some(error);
            return Err(io::ErrorKind::BrokenPipe.into());
        }
        Ok(taken)
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use std::io::Write as _;

    use super::*;

    /// Returns the messages for a database with an announced size of `size` bytes, of which only `written` are
    /// written.
    fn messages(size: u64, written: usize) -> Result<Vec<SnapshotResponse>, Error> {
        let mut messages = Vec::new();
        let mut chunks = Chunks::new(size, "3.7.0".to_owned(), |message| {
            messages.push(message);
            Ok(())
        });
        let bytes: Vec<u8> = (0..written).map(|n| n as u8).collect();
        if chunks.write_all(&bytes).is_err() {
            return Err(chunks.refused.take().expect("there is a reason"));
        }
        chunks.finish()?;
        Ok(messages)
    }

    #[test]
    fn the_file_has_whole_blocks_and_a_digest() {
        for size in [1, 511, 512, 513, CHUNK_BYTES - 1, CHUNK_BYTES, CHUNK_BYTES + 1, 3 * CHUNK_BYTES] {
            let messages = messages(size as u64, size).expect("complete");
            let (digest, chunks) = messages.split_last().expect("at least the digest");
            let mut file = Vec::new();
            let whole = size.next_multiple_of(512);
            for message in chunks {
                file.extend_from_slice(&message.blob);
                assert_eq!(message.remaining_bytes as usize, whole - file.len(), "{size}");
                assert!(message.blob.len() <= CHUNK_BYTES && message.version == "3.7.0");
            }
            assert_eq!(file.len(), whole, "{size}");
            assert!(file[size..].iter().all(|byte| *byte == 0), "{size}");
            assert_eq!(digest.remaining_bytes, 0);
            assert_eq!(digest.blob, digest::digest(&digest::SHA256, &file).as_ref(), "{size}");
            assert_eq!((file.len() + digest.blob.len()) % 512, 32, "{size}");
        }
    }

    #[test]
    fn a_database_of_another_length_than_announced_is_an_error() {
        assert!(messages(2000, 1000).is_err());
        assert!(messages(2000, CHUNK_BYTES + 1).is_err());
    }
}
