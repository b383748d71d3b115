//! Sends a response stream from a task.

use etcd_proto::prost::Message;
use http::Response;
use tokio::sync::mpsc;
use tonic::Status;

use super::stream::{QUEUE, QueuedChunks};
use super::{Body, Chunk, ChunkSource as _};
use crate::Error;
use crate::limits::OpenStream;
use crate::metrics::{Count as _, Ongoing};

/// Sends the messages of a response. If it is dropped without [`ResponseSender::end`], the response is incomplete.
pub(crate) struct ResponseSender {
    queue: mpsc::Sender<Chunk>,
    ongoing: Ongoing,
    stream: OpenStream,
}

impl ResponseSender {
    /// Returns the sender and its response. The sender also counts the end of the call, and the messages that the client
    /// has not read.
    pub(crate) fn open(ongoing: Ongoing, stream: OpenStream) -> (Self, Response<Body>) {
        let (queue, messages) = mpsc::channel(QUEUE);
        let response = QueuedChunks::new(messages).into_response().map(|body| body.counted(stream.clone()));
        (Self { queue, ongoing, stream }, response)
    }

    /// Sends a message. Waits until the client can receive it.
    ///
    /// # Errors
    /// If the client has disconnected, or if its user has too many unread messages.
    pub(crate) async fn send(&self, message: &impl Message) -> Result<(), Error> {
        let frame = etcd_grpc::encode(message).map_err(|status| Error::Unknown(status.message().into()))?;
        let (size, frame) = (frame.len(), self.stream.count(frame)?);
        self.queue.send(Chunk::Bytes(frame)).await.map_err(|_| Error::Canceled)?;
        self.ongoing.sent(1, size);
        Ok(())
    }

    /// Waits until the client has disconnected.
    pub(crate) async fn is_abandoned(&self) {
        self.queue.closed().await;
    }

    /// Ends the response after the messages that were already sent.
    pub(crate) async fn end(mut self, status: Status) {
        self.ongoing.done(status.code());
        // If the client has disconnected, it does not need the status.
        let _gone = self.queue.send(Chunk::End(Err(status))).await;
    }
}
