//! Sends the small frames of an HTTP/2 connection with one system call.

use std::io::{self, IoSlice};
use std::pin::Pin;
use std::task::{Context, Poll, ready};

use bytes::{Buf as _, BytesMut};
use tokio::io::{AsyncRead, AsyncWrite};

use super::IoLayer;

/// The maximum size of a write that is kept. Copying more costs about as much as a system call.
const SMALL: usize = 8 << 10;
/// The maximum number of bytes that are kept.
const MAX_KEPT: usize = 64 << 10;

/// The HTTP/2 library writes and flushes after each message of more than 256 bytes, even if the trailers and other responses
/// are ready. Such a write has two slices. This layer keeps it, and skips the flush after it.
///
/// No data is left behind: a skipped flush wakes the connection, which flushes again whenever it runs.
#[derive(Debug, Default)]
pub(crate) struct WriteCoalescer {
    kept: BytesMut,
    skips_flush: bool,
}

impl WriteCoalescer {
    fn poll_send(
        &mut self,
        stream: &mut (impl AsyncWrite + Unpin),
        context: &mut Context<'_>,
    ) -> Poll<io::Result<()>> {
        self.skips_flush = false;
        while !self.kept.is_empty() {
            match ready!(Pin::new(&mut *stream).poll_write(context, &self.kept))? {
                0 => return Poll::Ready(Err(io::ErrorKind::WriteZero.into())),
                written => self.kept.advance(written),
            }
        }
        // Idle connections keep no memory.
        self.kept = BytesMut::new();
        Poll::Ready(Ok(()))
    }
}

impl<S: AsyncRead + AsyncWrite + Unpin> IoLayer<S> for WriteCoalescer {
    fn poll_write(
        &mut self,
        stream: &mut S,
        context: &mut Context<'_>,
        slices: &[IoSlice<'_>],
    ) -> Poll<io::Result<usize>> {
        let length: usize = slices.iter().map(|slice| slice.len()).sum();
        let is_message = slices.len() > 1;
        let fits = length <= SMALL && self.kept.len() + length <= MAX_KEPT;
        if fits && (is_message || !self.kept.is_empty()) {
            self.kept.reserve(if self.kept.is_empty() { SMALL } else { length });
            slices.iter().for_each(|slice| self.kept.extend_from_slice(slice));
            self.skips_flush = is_message;
            return Poll::Ready(Ok(length));
        }
        ready!(self.poll_send(stream, context))?;
        Pin::new(stream).poll_write_vectored(context, slices)
    }

    fn poll_flush(&mut self, stream: &mut S, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        if std::mem::take(&mut self.skips_flush) {
            context.waker().wake_by_ref();
            return Poll::Ready(Ok(()));
        }
        ready!(self.poll_send(stream, context))?;
        Pin::new(stream).poll_flush(context)
    }

    fn poll_shutdown(&mut self, stream: &mut S, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        ready!(self.poll_send(stream, context))?;
        Pin::new(stream).poll_shutdown(context)
    }
}

#[cfg(test)]
mod tests {
    use futures_util::FutureExt as _;
    use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _, duplex};

    use super::*;
    use crate::layer::Layered;

    async fn write_message(stream: &mut (impl AsyncWrite + Unpin), message: &[u8]) {
        stream.write_all_buf(&mut bytes::Buf::chain(&b"head"[..], message)).await.unwrap();
        stream.flush().await.unwrap();
    }

    #[tokio::test]
    async fn messages_leave_with_the_trailers_or_with_the_second_flush() {
        let (stream, mut client) = duplex(MAX_KEPT);
        let mut stream = Layered::new(stream, WriteCoalescer::default());
        for trailers in ["end", ""] {
            let mut read = Vec::new();
            write_message(&mut stream, b"1").await;
            write_message(&mut stream, b"2").await;
            assert!(client.read_buf(&mut read).now_or_never().is_none());
            stream.write_all(trailers.as_bytes()).await.unwrap();
            stream.flush().await.unwrap();
            client.read_buf(&mut read).await.unwrap();
            assert_eq!(read, format!("head1head2{trailers}").as_bytes());
        }
    }

    #[tokio::test]
    async fn a_slow_client_gets_all_bytes_in_order() {
        let (stream, mut client) = duplex(1000);
        let mut stream = Layered::new(stream, WriteCoalescer::default());
        let (mut sent, mut read) = (Vec::<u8>::new(), Vec::new());
        let write = async {
            for number in 0..=255u8 {
                let message = vec![number; usize::from(number % 100) * 100];
                write_message(&mut stream, &message).await;
                assert!(stream.layer().kept.len() <= MAX_KEPT);
                sent.extend(b"head".iter().chain(&message));
            }
            stream.shutdown().await.unwrap();
        };
        tokio::join!(write, client.read_to_end(&mut read)).1.unwrap();
        assert!(read == sent);
    }
}
