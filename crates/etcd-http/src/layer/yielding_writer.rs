//! Yields to other connections during large writes.

use std::io::{self, IoSlice};
use std::pin::{Pin, pin};
use std::task::{Context, Poll};

use tokio::io::{AsyncRead, AsyncWrite};
use tokio::task::yield_now;

use super::IoLayer;

/// The maximum number of bytes that a connection writes at once. Copying them to the kernel takes about 0.1 ms.
const BURST: usize = 256 << 10;

/// Lets the other connections of the thread run while this one writes a large response. The kernel accepts several
/// megabytes at once, and all others wait while it copies them.
#[derive(Debug, Default)]
pub(crate) struct YieldingWriter {
    /// The number of bytes since the last pause.
    written: usize,
}

impl<S: AsyncRead + AsyncWrite + Unpin> IoLayer<S> for YieldingWriter {
    fn poll_write(
        &mut self,
        stream: &mut S,
        context: &mut Context<'_>,
        slices: &[IoSlice<'_>],
    ) -> Poll<io::Result<usize>> {
        if self.written >= BURST {
            self.written = 0;
            // The runtime looks for events of other connections before it continues with this one.
            if pin!(yield_now()).poll(context).is_pending() {
                return Poll::Pending;
            }
        }
        let outcome = if slices.iter().map(|slice| slice.len()).sum::<usize>() > BURST {
            Pin::new(stream).poll_write_vectored(context, &first_burst(slices))
        } else {
            Pin::new(stream).poll_write_vectored(context, slices)
        };
        if let Poll::Ready(Ok(written)) = outcome {
            self.written += written;
        }
        outcome
    }
}

/// Returns the first [`BURST`] bytes.
fn first_burst<'a>(slices: &'a [IoSlice<'_>]) -> Vec<IoSlice<'a>> {
    let mut left = BURST;
    let parts = slices.iter().map(|slice| {
        let length = slice.len().min(left);
        left -= length;
        IoSlice::new(&slice[..length])
    });
    parts.collect()
}

#[cfg(test)]
mod tests {
    use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _, duplex};

    use super::*;
    use crate::layer::Layered;

    #[tokio::test]
    async fn a_large_body_after_a_small_head_is_written_in_turns() {
        let (stream, _client) = duplex(4 * BURST);
        let mut stream = Layered::new(stream, YieldingWriter::default());
        let body = vec![0; 2 * BURST];
        let written = stream.write_vectored(&[IoSlice::new(b"head"), IoSlice::new(&body)]).await;
        assert_eq!(written.unwrap(), BURST);
    }

    #[tokio::test]
    async fn another_task_runs_while_a_connection_writes_much() {
        const BURSTS: usize = 8;
        let (stream, mut client) = duplex(2 * BURSTS * BURST);
        let mut stream = Layered::new(stream, YieldingWriter::default());
        let other = tokio::spawn(async {
            for _ in 0..BURSTS / 2 {
                yield_now().await;
            }
        });
        let bytes: Vec<u8> = (0..BURSTS * BURST).map(|at| at as u8).collect();
        stream.write_all(&bytes).await.unwrap();
        assert!(other.is_finished());
        drop(stream);
        let mut read = Vec::new();
        client.read_to_end(&mut read).await.unwrap();
        assert!(read == bytes);
    }
}
