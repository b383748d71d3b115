//! Resets HTTP/2 streams and closes HTTP/1 connections on request.
//!
//! hyper asks a body for more data only after the client has accepted the earlier data. So a body cannot end
//! a response if its client does not read, and the buffered data would stay in memory as long as the
//! connection. Dropping the task of an HTTP/2 stream solves this: hyper frees the buffered data and resets
//! the stream.

use std::cell::Cell;
use std::future::Future;
use std::pin::Pin;
use std::sync::Arc;
use std::task::{Context, Poll};

use hyper::rt::Executor;
use pin_project_lite::pin_project;
use tokio_util::sync::{CancellationToken, WaitForCancellationFutureOwned};

use crate::limits::backpressure::{self, Backpressure};

thread_local! {
    /// The token that the currently running task has passed to [`reset_with`].
    static ASKED: Cell<Option<CancellationToken>> = const { Cell::new(None) };
}

/// Resets the stream of the current request with the reason CANCEL when `token` is cancelled. For HTTP/1,
/// closes the connection. Must be called by the task that handles the request.
pub fn reset_with(token: CancellationToken) {
    ASKED.set(Some(token));
}

/// Spawns the tasks of the HTTP/2 streams of one connection.
#[derive(Clone)]
pub(crate) struct Streams(pub(crate) Arc<Backpressure>);

impl<F> Executor<F> for Streams
where
    F: Future<Output = ()> + Send + 'static,
{
    fn execute(&self, task: F) {
        tokio::spawn(Resettable::new(task, Arc::clone(&self.0)));
    }
}

pin_project! {
    /// A task that ends early if its token is cancelled.
    pub(crate) struct Resettable<F> {
        #[pin]
        task: F,
        // Boxed because most streams have none.
        reset: Option<Pin<Box<WaitForCancellationFutureOwned>>>,
        // The connection of the task. `None` while the task is running.
        backpressure: Option<Arc<Backpressure>>,
    }
}

impl<F> Resettable<F> {
    pub(crate) fn new(task: F, backpressure: Arc<Backpressure>) -> Self {
        Self { task, reset: None, backpressure: Some(backpressure) }
    }
}

impl<F: Future<Output = ()>> Future for Resettable<F> {
    type Output = ();

    fn poll(self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<()> {
        let this = self.project();
        if let Some(reset) = this.reset
            && reset.as_mut().poll(context).is_ready()
        {
            return Poll::Ready(());
        }
        ASKED.set(None);
        backpressure::swap(this.backpressure);
        let polled = this.task.poll(context);
        backpressure::swap(this.backpressure);
        if polled.is_ready() {
            return Poll::Ready(());
        }
        match ASKED.take() {
            Some(token) => this.reset.insert(Box::pin(token.cancelled_owned())).as_mut().poll(context),
            None => Poll::Pending,
        }
    }
}

#[cfg(test)]
mod tests {
    use tokio::sync::oneshot;

    use super::*;
    use crate::{FairLimit, Remote};

    #[tokio::test]
    async fn a_task_is_dropped_when_its_token_is_cancelled() {
        let backpressure =
            Arc::new(Backpressure::new(&FairLimit::new(1, std::time::Duration::ZERO), Remote::Unix));
        for is_late in [true, false] {
            let token = CancellationToken::new();
            if !is_late {
                token.cancel();
            }
            let (held, dropped) = oneshot::channel::<()>();
            let (started, has_started) = oneshot::channel();
            let asked = token.clone();
            Streams(Arc::clone(&backpressure)).execute(async move {
                reset_with(asked);
                let _started = started.send(());
                std::future::pending::<()>().await;
                drop(held);
            });
            has_started.await.unwrap();
            token.cancel();
            assert!(dropped.await.is_err(), "the task and its values are dropped");
        }
    }
}
