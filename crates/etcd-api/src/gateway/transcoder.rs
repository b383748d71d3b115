//! Converts the response of a unary call to JSON.
//!
//! A small response is converted at once. A large one is converted while it arrives and while the client reads it. So
//! only a single field is completely in memory, such as a key with its value.

use axum::body::Body as HttpBody;
use bytes::{Buf as _, Bytes, BytesMut};
use etcd_grpc::PREFIX;
use etcd_http::run_cpu_bound;
use etcd_proto::prost::encoding::{decode_key, decode_varint};
use etcd_proto::schema::Message;
use futures_util::stream;
use http::{HeaderMap, Response};
use http_body_util::BodyExt as _;
use tokio::task::yield_now;
use tonic::Status;

use super::encode::{self, Fields, whole_fields};
use super::malformed;
use crate::grpc::Body;

/// The maximum size of a response that is converted at once, on the thread of the connection. This takes about a
/// millisecond.
const SMALL: usize = 256 << 10;

/// A response that is being read.
pub(super) struct ResponseTranscoder {
    schema: &'static Message,
    body: Body,
    /// Received bytes that are not converted yet.
    gathered: BytesMut,
    /// The headers of the response, and at its end the trailers. They contain the status.
    headers: HeaderMap,
    has_ended: bool,
}

impl ResponseTranscoder {
    pub(super) fn new(schema: &'static Message, response: Response<Body>) -> Self {
        let (parts, body) = response.into_parts();
        Self { schema, body, gathered: BytesMut::new(), headers: parts.headers, has_ended: false }
    }

    /// Returns the response in JSON.
    ///
    /// # Errors
    /// The status of the call, if it has failed before the first part of the JSON was returned.
    pub(super) async fn into_json(mut self) -> Result<HttpBody, Status> {
        self.read(SMALL).await?;
        if self.has_ended {
            self.check_status()?;
        }
        if self.gathered.len() < PREFIX {
            return Err(malformed());
        }
        self.gathered.advance(PREFIX);
        if self.has_ended {
            let mut json = Vec::with_capacity(self.gathered.len() * 2);
            let message = self.gathered.freeze();
            encode::message(self.schema, message, &mut json).map_err(|_| malformed())?;
            return Ok(json.into());
        }
        let fields = Fields::new(self.schema);
        let pieces = stream::try_unfold(Some((self, fields)), |state| async {
            let Some((mut response, fields)) = state else { return Ok(None) };
            let (json, fields) = response.next_piece(fields).await?;
            Ok::<_, Status>(Some((json, fields.map(|fields| (response, fields)))))
        });
        Ok(HttpBody::from_stream(pieces))
    }

    /// Converts all complete fields. If there are none, waits for them. Returns `fields` again until the end.
    async fn next_piece(
        &mut self,
        fields: Fields<'static>,
    ) -> Result<(Vec<u8>, Option<Fields<'static>>), Status> {
        loop {
            let whole = whole_fields(&self.gathered).map_err(|_| malformed())?;
            if whole > 0 {
                let (json, fields) = append(fields, self.gathered.split_to(whole).freeze()).await?;
                return Ok((json, Some(fields)));
            }
            if self.has_ended {
                self.check_status()?;
                let mut json = Vec::new();
                fields.end(&mut json);
                return if self.gathered.is_empty() { Ok((json, None)) } else { Err(malformed()) };
            }
            // A large field must not delay other connections: it is not moved while it grows, and they run in between.
            self.gathered.reserve(missing_bytes(&self.gathered).unwrap_or(0));
            yield_now().await;
            self.read(self.gathered.len() + 1).await?;
        }
    }

    /// Reads until `length` bytes are received, or until the response has ended.
    async fn read(&mut self, length: usize) -> Result<(), Status> {
        while !self.has_ended && self.gathered.len() < length {
            match self.body.frame().await {
                None => self.has_ended = true,
                Some(Err(error)) => return Err(cut_off(error)),
                Some(Ok(frame)) => match frame.into_data() {
                    Ok(data) => self.gathered.extend_from_slice(&data),
                    Err(frame) => {
                        self.headers = frame.into_trailers().unwrap_or_default();
                        self.has_ended = true;
                    }
                },
            }
        }
        Ok(())
    }

    fn check_status(&self) -> Result<(), Status> {
        etcd_grpc::error_in(&self.headers).map_or(Ok(()), Err)
    }
}

/// Returns the number of bytes that an incomplete field still needs, if its length has arrived.
fn missing_bytes(mut field: &[u8]) -> Option<usize> {
    decode_key(&mut field).ok()?;
    let length = usize::try_from(decode_varint(&mut field).ok()?).ok()?;
    // The last piece also contains the beginning of the next field.
    length.checked_sub(field.len())?.checked_add(SMALL)
}

/// Converts complete fields. Many bytes are converted on another thread, so that they do not delay other requests of
/// the connection.
async fn append(mut fields: Fields<'static>, wire: Bytes) -> Result<(Vec<u8>, Fields<'static>), Status> {
    let is_large = wire.len() > SMALL;
    let convert = move || {
        let mut json = Vec::with_capacity(wire.len() * 3 / 2);
        fields.append(wire, &mut json).map(|()| (json, fields))
    };
    let converted = if is_large {
        tokio::task::spawn_blocking(|| run_cpu_bound(convert)).await.map_err(|_| malformed())?
    } else {
        convert()
    };
    converted.map_err(|_| malformed())
}

/// Returns the status for a response that ended inside a message.
pub(super) fn cut_off(error: axum::Error) -> Status {
    Status::from_error(error.into_inner())
}

#[cfg(test)]
mod tests {
    use etcd_proto::etcdserverpb::{RangeResponse, ResponseHeader};
    use etcd_proto::mvccpb::KeyValue;
    use etcd_proto::prost::Message as _;
    use etcd_proto::schema::METHODS;
    use futures_util::stream;
    use http::HeaderValue;
    use http_body::Frame;
    use http_body_util::StreamBody;

    use tonic::Code;

    use super::*;

    /// Returns the JSON of a response that arrives in pieces of `size` bytes and ends with the status `code`.
    async fn json(message: &RangeResponse, size: usize, code: &'static str) -> Result<Bytes, Status> {
        let method = METHODS.iter().find(|method| method.path == "/etcdserverpb.KV/Range").unwrap();
        let mut bytes = vec![0; PREFIX];
        message.encode(&mut bytes).unwrap();
        let mut trailers = HeaderMap::new();
        trailers.insert("grpc-status", HeaderValue::from_static(code));
        let pieces: Vec<_> =
            bytes.chunks(size).map(|piece| Frame::data(Bytes::copy_from_slice(piece))).collect();
        let frames = pieces.into_iter().chain([Frame::trailers(trailers)]).map(Ok::<_, axum::Error>);
        let body = Body::http(HttpBody::new(StreamBody::new(stream::iter(frames))));
        let response = ResponseTranscoder::new(method.response, Response::new(body)).into_json().await?;
        let collected = response.collect().await.map_err(cut_off)?;
        Ok(collected.to_bytes())
    }

    #[tokio::test]
    async fn large_answers_are_the_same_however_they_are_cut() {
        let pair = |n: usize| KeyValue {
            key: format!("{n:05}").into(),
            value: vec![7; n % 500].into(),
            ..KeyValue::default()
        };
        for count in [0, 1, 3000] {
            let message = RangeResponse {
                header: Some(ResponseHeader { revision: 5, ..ResponseHeader::default() }),
                kvs: (0..count).map(pair).collect(),
                more: true,
                count: count as i64,
            };
            let mut expected = Vec::new();
            let method = METHODS.iter().find(|method| method.path == "/etcdserverpb.KV/Range").unwrap();
            encode::message(method.response, message.encode_to_vec().into(), &mut expected).unwrap();
            for size in [1009, 64 << 10, 10 << 20] {
                let found = json(&message, size, "0").await.unwrap();
                assert!(found == expected, "{count} pairs by {size} bytes");
                assert_eq!(json(&message, size, "8").await.unwrap_err().code(), Code::ResourceExhausted);
            }
        }
    }
}
