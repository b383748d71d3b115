//! A time limit for writes without progress.

use std::io::{self, IoSlice};
use std::pin::Pin;
use std::task::{Context, Poll, ready};
use std::time::Duration;

use tokio::io::{AsyncRead, AsyncWrite};
use tokio::time::{Instant, Sleep, sleep};

use super::IoLayer;

/// Fails a write if the other side accepts no bytes for some time.
#[derive(Debug)]
pub struct WriteTimeout {
    /// `None` means no limit.
    limit: Option<Duration>,
    /// Created when a write waits for the first time, and then reused.
    timer: Option<Pin<Box<Sleep>>>,
    is_waiting: bool,
}

impl WriteTimeout {
    /// Creates a layer that allows writes to wait for `limit`. `None` means no limit.
    pub const fn new(limit: Option<Duration>) -> Self {
        Self { limit, timer: None, is_waiting: false }
    }

    /// Returns the outcome of a write, or an error if the write has waited for too long.
    fn check<T>(&mut self, context: &mut Context<'_>, outcome: Poll<io::Result<T>>) -> Poll<io::Result<T>> {
        let Some(limit) = self.limit else { return outcome };
        if outcome.is_ready() {
            self.is_waiting = false;
            return outcome;
        }
        let timer = self.timer.get_or_insert_with(|| Box::pin(sleep(limit)));
        if !self.is_waiting {
            self.is_waiting = true;
            timer.as_mut().reset(Instant::now() + limit);
        }
        ready!(timer.as_mut().poll(context));
        Poll::Ready(Err(io::Error::new(io::ErrorKind::TimedOut, "the other side reads nothing")))
    }
}

impl<S: AsyncRead + AsyncWrite + Unpin> IoLayer<S> for WriteTimeout {
    fn poll_write(
        &mut self,
        stream: &mut S,
        context: &mut Context<'_>,
        slices: &[IoSlice<'_>],
    ) -> Poll<io::Result<usize>> {
        let outcome = Pin::new(stream).poll_write_vectored(context, slices);
        self.check(context, outcome)
    }

    fn poll_flush(&mut self, stream: &mut S, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        let outcome = Pin::new(stream).poll_flush(context);
        self.check(context, outcome)
    }

    fn poll_shutdown(&mut self, stream: &mut S, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        let outcome = Pin::new(stream).poll_shutdown(context);
        self.check(context, outcome)
    }
}
