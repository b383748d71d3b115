//! The JSON values in the body of a request.

use bytes::{Bytes, BytesMut};
use tokio::task::yield_now;
use tonic::Status;

use super::scan::Scanner;
use crate::body::RequestBody;
use crate::limits::LimitedStreamReader;

/// The number of bytes that are scanned before other connections of the thread run. This takes about 0.1 ms.
const SCANNED_AT_ONCE: usize = 16 << 10;

/// Reads the values one after another. Each byte is scanned only once.
pub(super) struct Values {
    body: RequestBody,
    /// Received bytes of the next value, and possibly of later ones.
    buffer: BytesMut,
    scanner: Scanner,
    scanned: usize,
    /// The maximum size of a value in bytes.
    limit: usize,
    reader: LimitedStreamReader,
}

impl Values {
    /// `limit` is the maximum size of a value in bytes. `reader` counts incomplete and large ones.
    pub(super) fn new(body: RequestBody, limit: usize, reader: LimitedStreamReader) -> Self {
        let (buffer, scanner) = (BytesMut::new(), Scanner::default());
        Self { body, buffer, scanner, scanned: 0, limit, reader }
    }

    /// Returns the next value, or `None` at the end of the body.
    ///
    /// Cancel safety: no data is lost.
    ///
    /// # Errors
    /// `InvalidArgument` if the data is not JSON, `ResourceExhausted` if a value is too large, and the errors of
    /// [`LimitedStreamReader::next`].
    pub(super) async fn next(&mut self) -> Result<Option<Bytes>, Status> {
        loop {
            let end = self.buffer.len().min(self.scanned + SCANNED_AT_ONCE);
            let found = self.scanner.feed(&self.buffer[self.scanned..end]);
            if let Some(used) = found.map_err(|wrong| Status::invalid_argument(wrong.0))? {
                return Ok(Some(self.take(self.scanned + used)));
            }
            self.scanned = end;
            if self.scanned > self.limit {
                let limit = self.limit;
                return Err(Status::resource_exhausted(format!("a JSON value is larger than {limit} bytes")));
            }
            if end < self.buffer.len() {
                yield_now().await;
                continue;
            }
            match self.reader.next(&mut self.body, self.buffer.len()).await? {
                Some(data) => self.buffer.extend_from_slice(&data),
                None if !self.scanner.began() => return Ok(None),
                None if self.scanner.is_complete_number() => return Ok(Some(self.take(self.scanned))),
                None => return Err(Status::invalid_argument("unexpected EOF")),
            }
        }
    }

    fn take(&mut self, length: usize) -> Bytes {
        self.scanner = Scanner::default();
        self.scanned = 0;
        self.buffer.split_to(length).freeze()
    }
}

#[cfg(test)]
mod tests {
    use axum::body::Body;
    use futures_util::stream;
    use tonic::Code;

    use super::{LimitedStreamReader, Values};

    fn values(pieces: &[&'static str]) -> Values {
        let pieces: Vec<Result<&'static str, axum::Error>> = pieces.iter().copied().map(Ok).collect();
        Values::new(Body::from_stream(stream::iter(pieces)).into(), 20, LimitedStreamReader::narrow())
    }

    #[tokio::test]
    async fn values_come_one_by_one_however_they_are_cut() {
        let mut values = values(&["{\"a\"", ":1}{\"b\":", "[]}\n", "\n 7"]);
        for expected in ["{\"a\":1}", "{\"b\":[]}", "\n\n 7"] {
            let found = values.next().await.expect("JSON").expect("a value");
            assert_eq!(found, expected);
        }
        assert!(values.next().await.expect("the end").is_none());
    }

    #[tokio::test]
    async fn invalid_and_large_values_are_refused() {
        for (pieces, code, text) in [
            (&["{"][..], Code::InvalidArgument, "unexpected EOF"),
            (
                &["{", "x"],
                Code::InvalidArgument,
                "invalid character 'x' looking for beginning of object key string",
            ),
            (
                &["{\"abcdefghi\":", "[1,2,3,4,5,", "6]}"],
                Code::ResourceExhausted,
                "a JSON value is larger than 20 bytes",
            ),
        ] {
            let found = values(pieces).next().await.expect_err(text);
            assert_eq!((found.code(), found.message()), (code, text));
        }
    }
}
