//! Replaces each `:authority` that the HTTP/2 library would refuse.
//!
//! The gRPC server of Go accepts any text there, and clients send whatever names their target: a URL (etcdctl 3.4),
//! `#initially=[http://127.0.0.1:2379]` (kube-apiserver 1.23), a list of addresses or an escaped path (grpcio). hyper's
//! `h2` resets the stream unless the `http` crate parses the text. It has no option for this, and its HPACK code is private. So
//! this layer reads all header blocks before `h2` does, and replaces such a value by `-`. That is no host name, so it
//! matches no host whitelist.
//!
//! Bytes are only copied if a block is changed, or if a read ends within it.

mod block;
mod filter;
mod hpack;
mod huffman;

#[cfg(test)]
mod tests;

use std::io;
use std::pin::Pin;
use std::task::{Context, Poll, ready};

use tokio::io::{AsyncRead, AsyncWrite, ReadBuf};

use crate::layer::IoLayer;
use filter::Filter;

/// Replaces invalid `:authority` headers of an HTTP/2 connection. It must see the connection from the first
/// byte on.
pub(crate) struct AuthorityRewriter {
    /// `None` after the end of the stream, or after bytes that cannot be parsed.
    rewriting: Option<Box<Rewriting>>,
}

struct Rewriting {
    filter: Filter,
    /// Bytes that the HTTP library may read, starting at `from`.
    ready: Vec<u8>,
    from: usize,
}

impl AuthorityRewriter {
    /// Rewrites header blocks of at most `limit` bytes. See [`Filter`] for longer ones.
    pub(crate) fn new(limit: usize) -> Self {
        let rewriting = Rewriting { filter: Filter::new(limit), ready: Vec::new(), from: 0 };
        Self { rewriting: Some(Box::new(rewriting)) }
    }

    #[cfg(test)]
    fn is_done(&self) -> bool {
        self.rewriting.is_none()
    }
}

impl Rewriting {
    /// Moves available bytes into `buffer`. Returns whether there were any.
    fn deliver(&mut self, buffer: &mut ReadBuf<'_>) -> bool {
        let left = &self.ready[self.from..];
        let count = left.len().min(buffer.remaining());
        buffer.put_slice(&left[..count]);
        self.from += count;
        if self.from == self.ready.len() {
            self.ready = Vec::new();
            self.from = 0;
        }
        count > 0
    }

    /// Takes the bytes that were just read into `buffer`, which are those after the first `before` bytes. If
    /// there are none, the stream has ended. Returns whether some of them stay in the buffer.
    fn take(&mut self, buffer: &mut ReadBuf<'_>, before: usize) -> bool {
        let read = &buffer.filled()[before..];
        if read.is_empty() {
            self.filter.end(&mut self.ready);
            return false;
        }
        let unchanged = self.filter.skip(read);
        self.filter.feed(&read[unchanged..], &mut self.ready);
        buffer.set_filled(before + unchanged);
        unchanged > 0
    }
}

impl<S: AsyncRead + AsyncWrite + Unpin> IoLayer<S> for AuthorityRewriter {
    fn poll_read(
        &mut self,
        stream: &mut S,
        context: &mut Context<'_>,
        buffer: &mut ReadBuf<'_>,
    ) -> Poll<io::Result<()>> {
        while let Some(rewriting) = &mut self.rewriting {
            // Without space in the buffer nothing can be read. This is not the end of the stream.
            if rewriting.deliver(buffer) || buffer.remaining() == 0 {
                return Poll::Ready(Ok(()));
            }
            if rewriting.filter.is_out() {
                self.rewriting = None;
                break;
            }
            if rewriting.filter.has_failed() {
                return Poll::Ready(Err(io::Error::other("a header block is invalid or too long")));
            }
            let before = buffer.filled().len();
            ready!(Pin::new(&mut *stream).poll_read(context, buffer))?;
            if rewriting.take(buffer, before) {
                return Poll::Ready(Ok(()));
            }
        }
        Pin::new(stream).poll_read(context, buffer)
    }
}
