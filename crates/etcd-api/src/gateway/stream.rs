//! Calls with a stream of requests or responses. Requests are JSON values, one after another. Each response is a line
//! `{"result":…}`.

use bytes::{Bytes, BytesMut};
use etcd_grpc::{SEND_LIMIT, error_in, take_message};
use etcd_proto::schema::Method;
use futures_util::{StreamExt as _, stream};
use http::{HeaderMap, Response};
use http_body_util::BodyExt as _;
use tonic::Status;

use super::body::Values;
use super::failure::{chunk, stream_failure};
use super::transcoder::cut_off;
use super::{Backend, Gateway, encode, frame, malformed, success};
use crate::grpc::Body;

impl<B: Backend> Gateway<B> {
    /// Handles a streaming call. The headers are sent with the first response, so a call that fails at once has the
    /// correct HTTP status.
    pub(super) async fn stream(mut self, mut values: Values) -> Result<Response<Body>, Status> {
        let method = self.method;
        let body = if method.streams_requests {
            // etcd 3.7 does not report an invalid first value, so a watch would wait forever.
            let first = self.first(&mut values).await?;
            let first = first.map(|json| frame(method, &json)).transpose()?;
            requests(method, first, values)
        } else {
            let first = self.first(&mut values).await?;
            frame(method, first.as_deref().unwrap_or(b"{}"))?.into()
        };
        let (parts, body) = self.call(body).await.into_parts();
        let mut responses =
            JsonResponses { method, body, gathered: BytesMut::new(), headers: Some(parts.headers) };
        let first = match responses.next().await {
            Some(Err(status)) => return Ok(stream_failure(&status)),
            None => return Ok(success(axum::body::Body::empty())),
            Some(Ok(line)) => Ok::<_, std::convert::Infallible>(Bytes::from(line)),
        };
        let rest = stream::unfold(Some(responses), |responses| async {
            let mut responses = responses?;
            match responses.next().await? {
                Ok(line) => Some((Ok(Bytes::from(line)), Some(responses))),
                Err(status) => Some((Ok(chunk(&status).into()), None)),
            }
        });
        Ok(success(axum::body::Body::from_stream(stream::iter([first]).chain(rest))))
    }
}

/// Returns the body of the gRPC call, with a frame for each JSON value. As in etcd, the first invalid value ends it.
fn requests(method: &'static Method, first: Option<Bytes>, values: Values) -> axum::body::Body {
    let is_over = first.is_none();
    let rest = stream::unfold(values, move |mut values| async move {
        if is_over {
            return None;
        }
        let json = values.next().await.ok()??;
        let frame = frame(method, &json).ok()?;
        Some((frame, values))
    });
    let frames = stream::iter(first).chain(rest).map(Ok::<_, std::convert::Infallible>);
    axum::body::Body::from_stream(frames)
}

/// The responses of a gRPC call.
struct JsonResponses {
    method: &'static Method,
    body: Body,
    /// Received bytes of the next message, and possibly of later ones.
    gathered: BytesMut,
    /// The headers of the response. They contain the status if there is no message.
    headers: Option<HeaderMap>,
}

impl JsonResponses {
    /// Returns the next line, or `None` if the call has ended successfully.
    async fn next(&mut self) -> Option<Result<Vec<u8>, Status>> {
        loop {
            if let Some(message) = take_message(&mut self.gathered, SEND_LIMIT).transpose() {
                return Some(message.and_then(|message| self.line(message)));
            }
            match self.body.frame().await {
                None => return self.headers.take().and_then(|headers| error_in(&headers)).map(Err),
                Some(Err(error)) => return Some(Err(cut_off(error))),
                Some(Ok(frame)) => match frame.into_data() {
                    Ok(data) => self.gathered.extend_from_slice(&data),
                    Err(frame) => {
                        self.headers = None;
                        return frame.into_trailers().ok().and_then(|trailers| error_in(&trailers)).map(Err);
                    }
                },
            }
        }
    }

    fn line(&mut self, message: Bytes) -> Result<Vec<u8>, Status> {
        self.headers = None;
        let mut line = b"{\"result\":".to_vec();
        encode::message(self.method.response, message, &mut line).map_err(|_| malformed())?;
        line.extend_from_slice(b"}\n");
        Ok(line)
    }
}

#[cfg(test)]
mod tests {
    use bytes::{Bytes, BytesMut};
    use etcd_proto::schema::METHODS;
    use futures_util::stream;
    use http::{HeaderMap, HeaderValue};
    use http_body::Frame;
    use http_body_util::StreamBody;

    use super::JsonResponses;
    use crate::grpc::Body;

    fn responses(pieces: Vec<Frame<Bytes>>, headers: HeaderMap) -> JsonResponses {
        let method = METHODS.iter().find(|method| method.path == "/etcdserverpb.Lease/LeaseKeepAlive");
        let frames = stream::iter(pieces.into_iter().map(Ok::<_, axum::Error>));
        JsonResponses {
            method: method.expect("a method of etcd"),
            body: Body::http(axum::body::Body::new(StreamBody::new(frames))),
            gathered: BytesMut::new(),
            headers: Some(headers),
        }
    }

    fn status(code: &'static str) -> HeaderMap {
        let mut trailers = HeaderMap::new();
        trailers.insert("grpc-status", HeaderValue::from_static(code));
        trailers.insert("grpc-message", HeaderValue::from_static("no%20luck"));
        trailers
    }

    #[tokio::test]
    async fn messages_are_lines_however_they_are_cut() {
        let pieces = [&b"\0\0\0"[..], b"\0\x02\x18\x05\0\0\0\0\x02\x18", b"\x06"];
        let mut frames: Vec<_> = pieces.iter().map(|piece| Frame::data(Bytes::from_static(piece))).collect();
        frames.push(Frame::trailers(status("5")));
        let mut responses = responses(frames, HeaderMap::new());
        for expected in ["{\"result\":{\"TTL\":\"5\"}}\n", "{\"result\":{\"TTL\":\"6\"}}\n"] {
            let line = responses.next().await.expect("a line").expect("a message");
            assert_eq!(String::from_utf8_lossy(&line), expected);
        }
        let failed = responses.next().await.expect("an end").expect_err("a failure");
        assert_eq!((failed.code() as i32, failed.message()), (5, "no luck"));
    }

    #[tokio::test]
    async fn a_call_without_messages_has_its_status_in_the_head() {
        let failed =
            responses(Vec::new(), status("13")).next().await.expect("an end").expect_err("a failure");
        assert_eq!(failed.code() as i32, 13);
        assert!(responses(Vec::new(), status("0")).next().await.is_none());
        assert!(responses(vec![Frame::trailers(status("0"))], HeaderMap::new()).next().await.is_none());
    }
}
