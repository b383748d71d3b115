//! Watch streams for other code in this process.

use std::collections::VecDeque;
use std::future::poll_fn;
use std::sync::Arc;

use etcd_proto::etcdserverpb::{WatchRequest, WatchResponse};
use http::HeaderMap;
use tokio::task::JoinHandle;
use tonic::Status;

use super::Session;
use super::encode::Encoder;
use crate::Error;
use crate::grpc::Call;

/// A watch stream. Dropping it ends the stream.
pub struct WatchStream {
    session: Arc<Session>,
    ready: VecDeque<WatchResponse>,
    keeper: JoinHandle<()>,
}

impl WatchStream {
    /// Opens a watch stream for a caller with these headers. The same rules apply as over HTTP/2. Requires a Tokio
    /// runtime.
    ///
    /// # Errors
    /// If the call is refused, or if the replica does not support watch streams.
    pub(crate) fn open(call: &Call, headers: &HeaderMap) -> Result<Self, Error> {
        call.admit(headers, false)?;
        let session = Arc::new(Session::begin(call)?);
        let keeper = tokio::spawn({
            let session = Arc::clone(&session);
            async move {
                let reason = session.keep().await;
                session.end(reason);
            }
        });
        Ok(Self { session, ready: VecDeque::new(), keeper })
    }

    /// Processes a request. [`WatchStream::next`] returns the responses.
    pub async fn request(&self, request: WatchRequest) {
        self.session.request(request).await;
    }

    /// Returns the next response.
    ///
    /// Cancel safety: no response is lost.
    ///
    /// # Errors
    /// If the stream has ended.
    pub async fn next(&mut self) -> Result<WatchResponse, Status> {
        loop {
            if let Some(response) = self.ready.pop_front() {
                return Ok(response);
            }
            let mut batch = VecDeque::new();
            poll_fn(|context| self.session.poll(context, &mut batch)).await?;
            let mut encoder = Encoder::new(&self.session);
            for response in &batch {
                self.ready.extend(encoder.messages(response)?);
            }
        }
    }
}

impl Drop for WatchStream {
    fn drop(&mut self) {
        self.keeper.abort();
    }
}
