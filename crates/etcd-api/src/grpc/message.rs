//! The message of a unary request.

use bytes::{Bytes, BytesMut};
use etcd_grpc::{PREFIX, message_size, too_large};
use http_body::Body as _;
use tonic::Status;

use crate::body::RequestBody;
use crate::limits::{SMALL, next_data};

/// Reads the only message of a request.
///
/// A message that arrives in one piece is not copied.
pub(crate) struct MessageReader {
    /// The maximum size of the message.
    limit: usize,
    /// The first piece. Usually, it is complete.
    first: Bytes,
    /// All received bytes, if there are several pieces.
    whole: BytesMut,
    /// The size of the whole frame, as soon as the length is received.
    need: Option<usize>,
}

impl MessageReader {
    pub(crate) fn new(limit: usize) -> Self {
        Self { limit, first: Bytes::new(), whole: BytesMut::new(), need: None }
    }

    /// Reads until the body has ended, or until more than `bound` bytes are received. Returns whether the body has
    /// ended.
    ///
    /// Cancel safety: no data is lost.
    ///
    /// # Errors
    /// `ResourceExhausted` if the message is too large, `Unimplemented` if it is compressed, `Internal` if there is
    /// more than one message, and `Cancelled` if the client has disconnected.
    pub(crate) async fn fill(&mut self, body: &mut RequestBody, bound: usize) -> Result<bool, Status> {
        while self.size() <= bound {
            if self.is_complete() && body.is_end_stream() {
                return Ok(true);
            }
            let Some(data) = next_data(body).await? else { return Ok(true) };
            self.push(data)?;
        }
        Ok(self.is_complete() && body.is_end_stream())
    }

    /// Returns the number of received bytes.
    pub(crate) fn size(&self) -> usize {
        self.bytes().len()
    }

    /// Returns the error for a message that is larger than `limit`.
    pub(crate) fn too_large(&self, limit: usize) -> Status {
        too_large(self.need.map_or_else(|| self.size(), |need| need - PREFIX), limit)
    }

    /// Returns the message without its frame.
    ///
    /// # Errors
    /// `Internal` if the message is not complete.
    pub(crate) fn finish(self) -> Result<Bytes, Status> {
        if self.size() == 0 {
            return Err(Status::internal("grpc: a unary request carries no message"));
        }
        if !self.is_complete() {
            return Err(Status::internal("grpc: the request ends inside its message"));
        }
        let bytes = if self.whole.is_empty() { self.first } else { self.whole.freeze() };
        Ok(bytes.slice(PREFIX..))
    }

    fn push(&mut self, data: Bytes) -> Result<(), Status> {
        if self.size() == 0 {
            self.first = data;
        } else {
            if self.whole.is_empty() {
                // A client can announce more bytes than it sends. So the buffer only grows with the received bytes.
                self.whole.reserve(self.need.unwrap_or(PREFIX).min(SMALL));
                self.whole.extend_from_slice(&std::mem::take(&mut self.first));
            }
            self.whole.extend_from_slice(&data);
        }
        if self.need.is_none()
            && let Some(prefix) = self.bytes().first_chunk::<PREFIX>()
        {
            self.need = Some(PREFIX + message_size(*prefix, self.limit)?);
        }
        if self.need.is_some_and(|need| self.size() > need) {
            return Err(Status::internal("grpc: a unary request carries more than one message"));
        }
        Ok(())
    }

    fn bytes(&self) -> &[u8] {
        if self.whole.is_empty() { &self.first } else { &self.whole }
    }

    fn is_complete(&self) -> bool {
        self.need == Some(self.size())
    }
}

#[cfg(test)]
mod tests;
