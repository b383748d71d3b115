//! Detects HTTP/2 by its fixed preface. Everything else is treated as HTTP/1.

use std::io;
use std::pin::Pin;
use std::task::{Context, Poll};

use tokio::io::{AsyncRead, AsyncReadExt as _, AsyncWrite, ReadBuf};

use crate::http2::frame::PREFACE;
use crate::layer::{IoLayer, Layered};

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Protocol {
    Http1,
    Http2,
}

/// Reads until the protocol is known. The returned stream returns these bytes again.
///
/// # Errors
/// `UnexpectedEof` if the client sends nothing, or the error of the socket.
pub(crate) async fn detect<S>(mut stream: S) -> io::Result<(Protocol, Layered<S, Rewound>)>
where
    S: AsyncRead + AsyncWrite + Unpin,
{
    let mut read = [0; PREFACE.len()];
    let mut len = 0;
    let protocol = loop {
        let count = stream.read(&mut read[len..]).await?;
        if count == 0 && len == 0 {
            return Err(io::ErrorKind::UnexpectedEof.into());
        }
        len += count;
        if count == 0 || read[..len] != PREFACE[..len] {
            break Protocol::Http1;
        }
        if len == PREFACE.len() {
            break Protocol::Http2;
        }
    };
    Ok((protocol, Layered::new(stream, Rewound { read, from: 0, to: len })))
}

/// Returns the first bytes of a stream again.
#[derive(Debug, Default)]
pub(crate) struct Rewound {
    read: [u8; PREFACE.len()],
    from: usize,
    to: usize,
}

impl<S: AsyncRead + AsyncWrite + Unpin> IoLayer<S> for Rewound {
    fn poll_read(
        &mut self,
        stream: &mut S,
        context: &mut Context<'_>,
        buffer: &mut ReadBuf<'_>,
    ) -> Poll<io::Result<()>> {
        if self.from == self.to {
            return Pin::new(stream).poll_read(context, buffer);
        }
        let count = buffer.remaining().min(self.to - self.from);
        buffer.put_slice(&self.read[self.from..self.from + count]);
        self.from += count;
        Poll::Ready(Ok(()))
    }
}
