//! Limits how fast databases are sent and received.

use std::io::{self, Read, Write};
use std::thread;
use std::time::{Duration, Instant};

/// The maximum number of bytes per second. This is a quarter of 1 Gbit/s. The limit leaves network, disk and CPU
/// capacity for the Raft log.
const MAX_RATE: f64 = 32e6;

/// The number of bytes between two pauses: two milliseconds at the maximum rate.
const STEP: usize = 64 << 10;

/// A reader or writer that pauses if it is faster than the maximum rate.
pub(crate) struct RateLimited<T> {
    inner: T,
    /// Bytes since the last pause, and the time at which it ended.
    bytes: usize,
    since: Instant,
}

impl<T> RateLimited<T> {
    pub(crate) fn new(inner: T) -> Self {
        Self { inner, bytes: 0, since: Instant::now() }
    }

    pub(crate) fn into_inner(self) -> T {
        self.inner
    }

    fn passed(&mut self, bytes: usize) {
        self.bytes += bytes;
        if self.bytes >= STEP {
            thread::sleep(pause(self.bytes, self.since.elapsed()));
            (self.bytes, self.since) = (0, Instant::now());
        }
    }
}

impl<T: Write> Write for RateLimited<T> {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        let written = self.inner.write(bytes)?;
        self.passed(written);
        Ok(written)
    }

    fn flush(&mut self) -> io::Result<()> {
        self.inner.flush()
    }
}

impl<T: Read> Read for RateLimited<T> {
    fn read(&mut self, bytes: &mut [u8]) -> io::Result<usize> {
        let read = self.inner.read(bytes)?;
        self.passed(read);
        Ok(read)
    }
}

/// Returns the pause after `bytes` that took `took`.
fn pause(bytes: usize, took: Duration) -> Duration {
    Duration::from_secs_f64(bytes as f64 / MAX_RATE).saturating_sub(took)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_fast_transfers_pause() {
        let milliseconds = Duration::from_millis;
        for (bytes, took, want) in [
            (32_000, milliseconds(0), milliseconds(1)),
            (320_000, milliseconds(4), milliseconds(6)),
            (320_000, milliseconds(10), milliseconds(0)),
            (320_000, milliseconds(9000), milliseconds(0)),
        ] {
            assert_eq!(pause(bytes, took), want, "{bytes} bytes in {took:?}");
        }
    }

    #[test]
    fn all_bytes_pass() {
        let mut writer = RateLimited::new(Vec::new());
        writer.write_all(&[7; STEP + 5]).unwrap();
        let written = writer.into_inner();
        let mut read = Vec::new();
        RateLimited::new(written.as_slice()).read_to_end(&mut read).unwrap();
        assert_eq!(read, vec![7; STEP + 5]);
    }
}
