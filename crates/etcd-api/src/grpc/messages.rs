//! The messages of a request stream.

use bytes::{Bytes, BytesMut};
use tonic::Status;

use crate::body::RequestBody;
use crate::limits::LimitedStreamReader;

/// Reads the messages of a request stream.
pub(crate) struct Messages {
    body: RequestBody,
    /// Received bytes that do not belong to a returned message.
    rest: BytesMut,
    limit: usize,
    reader: LimitedStreamReader,
}

impl Messages {
    /// `limit` is the maximum size of a message. `reader` counts incomplete and large ones.
    pub(crate) fn new(body: RequestBody, limit: usize, reader: LimitedStreamReader) -> Self {
        Self { body, rest: BytesMut::new(), limit, reader }
    }

    /// Returns the next message without its frame, or `None` at the end.
    ///
    /// Cancel safety: no data is lost.
    ///
    /// # Errors
    /// The errors of [`LimitedStreamReader::next`], `ResourceExhausted` if a message is too large, `Unimplemented` if it is
    /// compressed, and `Internal` if the data is not a message.
    pub(crate) async fn next(&mut self) -> Result<Option<Bytes>, Status> {
        loop {
            if let Some(message) = etcd_grpc::take_message(&mut self.rest, self.limit)? {
                return Ok(Some(message));
            }
            match self.reader.next(&mut self.body, self.rest.len()).await? {
                Some(data) => self.rest.extend_from_slice(&data),
                None if self.rest.is_empty() => return Ok(None),
                None => return Err(Status::internal("grpc: the request ends inside a message")),
            }
        }
    }
}

#[cfg(test)]
mod tests;
