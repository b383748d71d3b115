//! Layers between the HTTP library and the socket.
//!
//! Each layer has one purpose. It implements the methods of [`IoLayer`] that it needs; [`Layered`] applies it
//! to a stream.

mod write_coalescer;
mod write_timeout;
mod yielding_writer;

use std::io::{self, IoSlice};
use std::pin::Pin;
use std::task::{Context, Poll};

use tokio::io::{AsyncRead, AsyncWrite, ReadBuf};

pub(crate) use write_coalescer::WriteCoalescer;
pub use write_timeout::WriteTimeout;
pub(crate) use yielding_writer::YieldingWriter;

/// A layer of a connection. The default methods only forward to the stream.
pub trait IoLayer<S: AsyncRead + AsyncWrite + Unpin>: Unpin {
    /// Reads from `stream`.
    fn poll_read(
        &mut self,
        stream: &mut S,
        context: &mut Context<'_>,
        buffer: &mut ReadBuf<'_>,
    ) -> Poll<io::Result<()>> {
        Pin::new(stream).poll_read(context, buffer)
    }

    /// Writes to `stream`.
    fn poll_write(
        &mut self,
        stream: &mut S,
        context: &mut Context<'_>,
        slices: &[IoSlice<'_>],
    ) -> Poll<io::Result<usize>> {
        Pin::new(stream).poll_write_vectored(context, slices)
    }

    /// Flushes `stream`.
    fn poll_flush(&mut self, stream: &mut S, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(stream).poll_flush(context)
    }

    /// Closes the writing side of `stream`.
    fn poll_shutdown(&mut self, stream: &mut S, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(stream).poll_shutdown(context)
    }
}

/// A stream with a layer on top.
#[derive(Debug)]
pub struct Layered<S, L> {
    stream: S,
    layer: L,
}

impl<S, L> Layered<S, L> {
    /// Adds `layer` on top of `stream`.
    pub const fn new(stream: S, layer: L) -> Self {
        Self { stream, layer }
    }

    #[cfg(test)]
    pub(crate) const fn layer(&self) -> &L {
        &self.layer
    }
}

impl<S: AsyncRead + AsyncWrite + Unpin, L: IoLayer<S>> AsyncRead for Layered<S, L> {
    fn poll_read(
        self: Pin<&mut Self>,
        context: &mut Context<'_>,
        buffer: &mut ReadBuf<'_>,
    ) -> Poll<io::Result<()>> {
        let this = self.get_mut();
        this.layer.poll_read(&mut this.stream, context, buffer)
    }
}

impl<S: AsyncRead + AsyncWrite + Unpin, L: IoLayer<S>> AsyncWrite for Layered<S, L> {
    fn poll_write(self: Pin<&mut Self>, context: &mut Context<'_>, bytes: &[u8]) -> Poll<io::Result<usize>> {
        self.poll_write_vectored(context, &[IoSlice::new(bytes)])
    }

    fn poll_write_vectored(
        self: Pin<&mut Self>,
        context: &mut Context<'_>,
        slices: &[IoSlice<'_>],
    ) -> Poll<io::Result<usize>> {
        let this = self.get_mut();
        this.layer.poll_write(&mut this.stream, context, slices)
    }

    fn is_write_vectored(&self) -> bool {
        self.stream.is_write_vectored()
    }

    fn poll_flush(self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        let this = self.get_mut();
        this.layer.poll_flush(&mut this.stream, context)
    }

    fn poll_shutdown(self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        let this = self.get_mut();
        this.layer.poll_shutdown(&mut this.stream, context)
    }
}
