//! Counts plain HTTP requests with a body, such as the forms of the v2 API, as large requests while they arrive.

use std::pin::Pin;
use std::sync::Arc;
use std::task::{Context, Poll};
use std::time::Instant;

use bytes::Bytes;
use etcd_http::{FairLimit, Remote, Share};
use http::Request;
use http_body::{Body as _, Frame, SizeHint};

use crate::Error;
use crate::body::RequestBody;

/// Passes a request to `handle`. The body counts for `limit` until that has returned.
///
/// # Errors
/// `TooManyRequests` if a request of another client displaces this one.
pub(crate) async fn count_body<F: Future>(
    limit: &FairLimit,
    remote: Remote,
    request: Request<RequestBody>,
    handle: impl FnOnce(Request<RequestBody>) -> F,
) -> Result<F::Output, Error> {
    if request.body().is_end_stream() {
        return Ok(handle(request).await);
    }
    let share = Arc::new(limit.begin(remote.ip()));
    let counted =
        |body| RequestBody::Local(axum::body::Body::new(Counted { body, share: Arc::clone(&share) }));
    tokio::select! {
        biased;
        response = handle(request.map(counted)) => Ok(response),
        () = share.ended() => Err(Error::TooManyRequests),
    }
}

/// A body that counts the received bytes.
struct Counted {
    body: RequestBody,
    share: Arc<Share>,
}

impl http_body::Body for Counted {
    type Data = Bytes;
    type Error = axum::BoxError;

    fn poll_frame(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
    ) -> Poll<Option<Result<Frame<Bytes>, axum::BoxError>>> {
        let Poll::Ready(frame) = Pin::new(&mut self.body).poll_frame(context) else { return Poll::Pending };
        let size = match &frame {
            Some(Ok(frame)) => frame.data_ref().map_or(0, Bytes::len),
            _ => 0,
        };
        let mut counted = self.share.grow(size);
        if self.body.is_end_stream() {
            // The body is complete, so other requests can no longer displace it.
            counted = counted.and_then(|()| self.share.keep());
        }
        self.share.set_stalled_since(Some(Instant::now()));
        Poll::Ready(match counted {
            Ok(()) => frame.map(|frame| frame.map_err(Into::into)),
            Err(_full) => Some(Err(Error::TooManyRequests.into())),
        })
    }

    fn is_end_stream(&self) -> bool {
        self.body.is_end_stream()
    }

    fn size_hint(&self) -> SizeHint {
        self.body.size_hint()
    }
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use futures_util::{StreamExt as _, stream};
    use http_body_util::{BodyExt as _, StreamBody};

    use super::*;

    #[tokio::test]
    async fn bodies_count_for_the_limit_until_they_are_handled() {
        let limit = FairLimit::new(100, Duration::ZERO);
        let send = async |pieces: usize, size: usize| {
            let pieces = stream::iter(vec![Bytes::from(vec![0; size]); pieces]);
            let pieces = pieces.map(|piece| Ok::<_, axum::BoxError>(Frame::data(piece)));
            let body = axum::body::Body::new(StreamBody::new(pieces));
            let response = count_body(&limit, Remote::Unix, Request::new(body.into()), |request| async {
                match request.into_body().collect().await {
                    Ok(body) => format!("{} bytes, {} in use", body.to_bytes().len(), limit.used()),
                    Err(error) => error.to_string(),
                }
            });
            response.await.expect("no other request displaces it")
        };
        assert_eq!(send(3, 30).await, "90 bytes, 90 in use");
        assert_eq!(limit.used(), 0);
        assert_eq!(send(4, 30).await, "etcdserver: too many requests");
        assert_eq!(limit.used(), 0);
    }
}
