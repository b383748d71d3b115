//! Counts the bytes of received databases. A learner applies nothing while it receives one, but it is not stuck.

use std::io::{self, Read};
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

/// The bytes of all databases that this member has begun to receive. Clones share the number.
#[derive(Debug, Clone, Default)]
pub(crate) struct ReceivedBytes(Arc<AtomicU64>);

struct Counted<'a> {
    database: &'a mut dyn Read,
    bytes: &'a AtomicU64,
}

impl ReceivedBytes {
    pub(crate) fn get(&self) -> u64 {
        self.0.load(Ordering::Relaxed)
    }

    /// Returns a reader that counts the bytes of `database` while they are read.
    pub(crate) fn count<'a>(&'a self, database: &'a mut dyn Read) -> impl Read {
        Counted { database, bytes: &self.0 }
    }
}

impl Read for Counted<'_> {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        let read = self.database.read(buffer)?;
        self.bytes.fetch_add(read as u64, Ordering::Relaxed);
        Ok(read)
    }
}
