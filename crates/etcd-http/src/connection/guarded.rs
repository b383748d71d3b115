//! Response bodies that hold a guard until they are sent, and count as unread until the client has read them.

use std::pin::Pin;
use std::sync::Arc;
use std::task::{Context, Poll};

use bytes::Bytes;
use http_body::{Body, Frame, SizeHint};

use crate::limits::backpressure::Backpressure;

/// A body that drops a guard after it was sent.
pub(super) struct Guarded<B, G> {
    body: B,
    backpressure: Arc<Backpressure>,
    _guard: G,
}

impl<B, G> Guarded<B, G> {
    pub(super) const fn new(body: B, backpressure: Arc<Backpressure>, guard: G) -> Self {
        Self { body, backpressure, _guard: guard }
    }
}

impl<B: Body<Data = Bytes> + Unpin, G: Unpin> Body for Guarded<B, G> {
    type Data = Bytes;
    type Error = B::Error;

    fn poll_frame(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
    ) -> Poll<Option<Result<Frame<Bytes>, B::Error>>> {
        let Poll::Ready(frame) = Pin::new(&mut self.body).poll_frame(context) else { return Poll::Pending };
        Poll::Ready(
            frame.map(|frame| frame.map(|frame| frame.map_data(|data| self.backpressure.count(data)))),
        )
    }

    fn is_end_stream(&self) -> bool {
        self.body.is_end_stream()
    }

    fn size_hint(&self) -> SizeHint {
        self.body.size_hint()
    }
}
