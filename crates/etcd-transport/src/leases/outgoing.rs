//! Responses that may be large. Any client of the peer port can request them and leave them unread.

use std::io;
use std::pin::Pin;
use std::sync::Arc;
use std::task::{Context, Poll};
use std::time::{Duration, Instant};

use axum::body::Body;
use bytes::Bytes;
use etcd_http::{FairLimit, Full, Share};
use http_body::{Frame, SizeHint};

/// The maximum number of bytes in responses that are being sent.
const LIMIT: usize = 128 << 20;

/// If the limit is reached, a response that its client has not read for this time can end for another one.
const STALL: Duration = Duration::from_secs(1);

/// The size of the parts in which a response is sent.
const PART: usize = 64 << 10;

/// Returns the limit that all responses share.
pub(super) fn limit() -> FairLimit {
    FairLimit::new(LIMIT, STALL)
}

/// A response that counts against the shared limit until it is sent.
struct Outgoing {
    rest: Bytes,
    share: Arc<Share>,
    /// Completes when the response must end for another one.
    ended: Pin<Box<dyn Future<Output = ()> + Send>>,
}

/// Returns the body with the `size` bytes that `encode` returns. It is only called if the limit allows this size.
///
/// # Errors
/// If the limit is reached.
pub(super) fn body(share: Share, size: usize, encode: impl FnOnce() -> Vec<u8>) -> Result<Body, Full> {
    share.grow(size)?;
    let share = Arc::new(share);
    let waiting = Arc::clone(&share);
    let ended = Box::pin(async move { waiting.ended().await });
    Ok(Body::new(Outgoing { rest: encode().into(), share, ended }))
}

impl http_body::Body for Outgoing {
    type Data = Bytes;
    type Error = io::Error;

    fn poll_frame(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
    ) -> Poll<Option<Result<Frame<Bytes>, io::Error>>> {
        if self.rest.is_empty() {
            return Poll::Ready(None);
        }
        if self.ended.as_mut().poll(context).is_ready() {
            self.rest.clear();
            return Poll::Ready(Some(Err(io::Error::other(Full))));
        }
        // From now on, the server waits for the client.
        self.share.set_stalled_since(Some(Instant::now()));
        let size = self.rest.len().min(PART);
        Poll::Ready(Some(Ok(Frame::data(self.rest.split_to(size)))))
    }

    fn is_end_stream(&self) -> bool {
        self.rest.is_empty()
    }

    fn size_hint(&self) -> SizeHint {
        SizeHint::with_exact(self.rest.len() as u64)
    }
}

#[cfg(test)]
mod tests {
    use http_body_util::BodyExt as _;

    use super::*;

    #[tokio::test]
    async fn unread_responses_share_a_limit() {
        let limit = FairLimit::new(100, Duration::from_secs(60));
        let response = |size| body(limit.begin(None), size, || vec![b'x'; size]);
        let first = response(60).unwrap();
        let refused = body(limit.begin(None), 60, || unreachable!("it must not be encoded"));
        assert!(refused.is_err());
        let small = response(40).unwrap();
        assert_eq!(first.collect().await.unwrap().to_bytes().len(), 60);
        assert_eq!(limit.used(), 40);
        drop(small);
        assert_eq!(limit.used(), 0);
    }

    #[tokio::test]
    async fn a_stalled_response_ends_for_another_one() {
        let limit = FairLimit::new(PART * 2, Duration::ZERO);
        let response = || body(limit.begin(None), PART * 2, || vec![b'x'; PART * 2]).unwrap();
        let mut stalled = response();
        assert!(stalled.frame().await.unwrap().is_ok());
        let other = response();
        assert!(stalled.frame().await.unwrap().is_err());
        assert_eq!(other.collect().await.unwrap().to_bytes().len(), PART * 2);
    }
}
