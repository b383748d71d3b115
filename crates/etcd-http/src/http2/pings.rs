//! Closes the connections of clients that ping too often: `--grpc-keepalive-min-time`.
//!
//! The HTTP/2 library replies to pings by itself and does not report them. So this layer parses the frame
//! headers of a connection, without changing any bytes. A client that pings too often gets a GOAWAY frame
//! with the reason that gRPC expects, and its connection is closed.

mod frames;
mod goaway;
mod rule;

#[cfg(test)]
mod tests;

use std::io::{self, IoSlice};
use std::pin::Pin;
use std::sync::Arc;
use std::task::{Context, Poll, ready};
use std::time::{Duration, Instant};

use tokio::io::{AsyncRead, AsyncWrite, ReadBuf};

use crate::http2::frame::{DATA, HEADERS, PREFACE};
use crate::layer::IoLayer;
use frames::FrameTracker;
use goaway::GoAway;
use rule::Rule;

/// Counts the open calls of a connection. Each call holds a clone until its response is sent.
pub(crate) type OpenCalls = Arc<()>;

/// Limits the pings of an HTTP/2 connection.
pub(crate) struct PingLimiter {
    /// `None` if there is no limit.
    state: Option<Box<PingState>>,
}

struct PingState {
    rule: Rule,
    calls: OpenCalls,
    received: FrameTracker,
    sent: FrameTracker,
    /// Whether a part of a response was sent since the last ping.
    has_responded: bool,
    /// The latest call of the client.
    last_stream: u32,
    goaway: Option<GoAway>,
}

impl PingLimiter {
    /// Creates a limit: a client with open calls may ping once in `min_time`. The connection and each open
    /// call hold a clone of `calls`.
    pub(crate) fn new(min_time: Option<Duration>, calls: OpenCalls) -> Self {
        let state = min_time.map(|min_time| {
            Box::new(PingState {
                rule: Rule::new(min_time),
                calls,
                received: FrameTracker::new(PREFACE.len()),
                sent: FrameTracker::new(0),
                has_responded: false,
                last_stream: 0,
                goaway: None,
            })
        });
        Self { state }
    }
}

impl PingState {
    /// Two references always exist: this struct's and the connection's. Any further one is an open call.
    fn has_calls(&self) -> bool {
        Arc::strong_count(&self.calls) > 2
    }

    /// Parses received bytes. Returns whether the client has pinged too often.
    fn receive(&mut self, bytes: &[u8]) -> bool {
        let mut pings = 0_u32;
        let mut last_stream = self.last_stream;
        self.received.advance(bytes, |header| {
            if header.is_ping() {
                pings += 1;
            } else if header.is_headers() {
                last_stream = last_stream.max(header.stream());
            }
        });
        self.last_stream = last_stream;
        let is_too_many = |_| {
            let has_responded = std::mem::take(&mut self.has_responded);
            let has_calls = self.has_calls();
            self.rule.is_too_many(Instant::now(), has_calls, has_responded)
        };
        (0..pings).any(is_too_many)
    }

    /// Parses the first `count` bytes of `slices`, which were sent.
    fn send(&mut self, slices: &[IoSlice<'_>], mut count: usize) {
        let has_responded = &mut self.has_responded;
        for slice in slices {
            let sent = &slice[..slice.len().min(count)];
            self.sent.advance(sent, |header| *has_responded |= matches!(header.kind, DATA | HEADERS));
            count -= sent.len();
        }
    }
}

impl<S: AsyncRead + AsyncWrite + Unpin> IoLayer<S> for PingLimiter {
    fn poll_read(
        &mut self,
        stream: &mut S,
        context: &mut Context<'_>,
        buffer: &mut ReadBuf<'_>,
    ) -> Poll<io::Result<()>> {
        let Some(state) = &mut self.state else { return Pin::new(stream).poll_read(context, buffer) };
        if state.goaway.is_none() {
            let before = buffer.filled().len();
            ready!(Pin::new(&mut *stream).poll_read(context, buffer))?;
            if !state.receive(&buffer.filled()[before..]) {
                return Poll::Ready(Ok(()));
            }
            buffer.set_filled(before);
        }
        let is_between_frames = state.sent.is_between_frames();
        let goaway = state.goaway.get_or_insert_with(|| GoAway::new(state.last_stream));
        goaway.poll(stream, is_between_frames, context)
    }

    fn poll_write(
        &mut self,
        stream: &mut S,
        context: &mut Context<'_>,
        slices: &[IoSlice<'_>],
    ) -> Poll<io::Result<usize>> {
        let Some(state) = &mut self.state else {
            return Pin::new(stream).poll_write_vectored(context, slices);
        };
        if state.goaway.is_none() {
            let count = ready!(Pin::new(stream).poll_write_vectored(context, slices))?;
            state.send(slices, count);
            return Poll::Ready(Ok(count));
        }
        let Some(first) = slices.iter().find(|slice| !slice.is_empty()) else { return Poll::Ready(Ok(0)) };
        let rest = &first[..first.len().min(state.sent.rest_of_frame())];
        if rest.is_empty() {
            // The connection is being closed. Only the current frame is finished; all other bytes are
            // discarded.
            return Poll::Ready(Ok(first.len()));
        }
        let count = ready!(Pin::new(stream).poll_write(context, rest))?;
        state.send(&[IoSlice::new(rest)], count);
        Poll::Ready(Ok(count))
    }
}
