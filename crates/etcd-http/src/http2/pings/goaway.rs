//! Closes the connection of a client that pings too often.

use std::io;
use std::pin::Pin;
use std::task::{Context, Poll, ready};
use std::time::Duration;

use tokio::io::{AsyncRead, AsyncWrite, ReadBuf};
use tokio::time::{Sleep, sleep};

use crate::http2::frame::{FrameHeader, GOAWAY};

/// The time limit for the client to close the connection.
///
/// # Source
/// grpc-go `internal/transport/controlbuf.go`.
const LIMIT: Duration = Duration::from_secs(if cfg!(test) { 60 } else { 1 });

const ENHANCE_YOUR_CALM: u32 = 0xb;
/// gRPC clients recognize this text. They ping half as often on their next connection.
const TOO_MANY_PINGS: &[u8] = b"too_many_pings";

/// Sends a GOAWAY frame with the reason, and waits until the client closes the connection.
pub(super) struct GoAway {
    frame: Vec<u8>,
    /// The number of sent bytes of `frame`.
    sent: usize,
    is_shut: bool,
    deadline: Pin<Box<Sleep>>,
}

impl GoAway {
    /// Prepares the frame. `last_stream` is the last call that the server has processed.
    pub(super) fn new(last_stream: u32) -> Self {
        Self { frame: goaway_frame(last_stream), sent: 0, is_shut: false, deadline: Box::pin(sleep(LIMIT)) }
    }

    /// Sends the frame as soon as no other frame is being sent. Then reads and ignores further data of the
    /// client: if unread data is left, the system resets the connection, and the client may not get the
    /// frame.
    pub(super) fn poll<S: AsyncRead + AsyncWrite + Unpin>(
        &mut self,
        stream: &mut S,
        is_between_frames: bool,
        context: &mut Context<'_>,
    ) -> Poll<io::Result<()>> {
        if self.deadline.as_mut().poll(context).is_ready() {
            return Poll::Ready(Err(io::ErrorKind::TimedOut.into()));
        }
        if !is_between_frames {
            return Poll::Pending;
        }
        while self.sent < self.frame.len() {
            match ready!(Pin::new(&mut *stream).poll_write(context, &self.frame[self.sent..]))? {
                0 => return Poll::Ready(Err(io::ErrorKind::WriteZero.into())),
                count => self.sent += count,
            }
        }
        if !self.is_shut {
            ready!(Pin::new(&mut *stream).poll_flush(context))?;
            ready!(Pin::new(&mut *stream).poll_shutdown(context))?;
            self.is_shut = true;
        }
        loop {
            let mut ignored = [0; 512];
            let mut ignored = ReadBuf::new(&mut ignored);
            ready!(Pin::new(&mut *stream).poll_read(context, &mut ignored))?;
            if ignored.filled().is_empty() {
                return Poll::Ready(Ok(()));
            }
        }
    }
}

/// Returns the GOAWAY frame for a client that pings too often.
pub(super) fn goaway_frame(last_stream: u32) -> Vec<u8> {
    let mut frame = Vec::new();
    FrameHeader { length: 8 + TOO_MANY_PINGS.len(), kind: GOAWAY, flags: 0, stream: 0 }.write(&mut frame);
    frame.extend_from_slice(&last_stream.to_be_bytes());
    frame.extend_from_slice(&ENHANCE_YOUR_CALM.to_be_bytes());
    frame.extend_from_slice(TOO_MANY_PINGS);
    frame
}
