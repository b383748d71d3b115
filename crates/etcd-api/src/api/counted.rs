//! Counts plain HTTP requests with a body, such as the forms of the v2 API, as large requests while they arrive.

use std::pin::Pin;
use std::sync::Arc;
use std::task::{Context, Poll};
use std::time::Instant;

use bytes::Bytes;
use etcd_http::{FairLimit, Remote, Share};
use http::{Request, Response, StatusCode};
use http_body::{Body as _, Frame, SizeHint};

use crate::Error;
use crate::body::RequestBody;
use crate::grpc::Body;
use crate::http::text;

/// Passes a request to `handle`. The body counts for the limit `room` until the response is complete.
pub(super) async fn count<F: Future<Output = Response<Body>>>(
    room: &FairLimit,
    remote: Remote,
    request: Request<RequestBody>,
    handle: impl FnOnce(Request<RequestBody>) -> F,
) -> Response<Body> {
    if request.body().is_end_stream() {
        return handle(request).await;
    }
    let share = Arc::new(room.begin(remote.ip()));
    let counted =
        |body| RequestBody::Local(axum::body::Body::new(Counted { body, share: Arc::clone(&share) }));
    tokio::select! {
        biased;
        response = handle(request.map(counted)) => response,
        () = share.ended() => text(StatusCode::TOO_MANY_REQUESTS, &format!("{}\n", Error::TooManyRequests)).map(Body::http),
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
    async fn bodies_count_for_the_limit_until_they_are_answered() {
        let room = FairLimit::new(100, Duration::ZERO);
        let handle = async |pieces: usize, size: usize| {
            let pieces = stream::iter(vec![Bytes::from(vec![0; size]); pieces]);
            let pieces = pieces.map(|piece| Ok::<_, axum::BoxError>(Frame::data(piece)));
            let body = axum::body::Body::new(StreamBody::new(pieces));
            let response = count(&room, Remote::Unix, Request::new(body.into()), |request| async {
                let status = match request.into_body().collect().await {
                    Ok(body) => format!("{} bytes, {} in use", body.to_bytes().len(), room.used()),
                    Err(error) => error.to_string(),
                };
                text(StatusCode::OK, &status).map(Body::http)
            });
            let body = response.await.into_body().collect().await.expect("an answer").to_bytes();
            String::from_utf8_lossy(&body).into_owned()
        };
        assert_eq!(handle(3, 30).await, "90 bytes, 90 in use");
        assert_eq!(room.used(), 0);
        assert_eq!(handle(4, 30).await, "etcdserver: too many requests");
        assert_eq!(room.used(), 0);
    }
}
