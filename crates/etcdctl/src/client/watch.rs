//! Watchers that continue on a new connection.

use std::collections::VecDeque;
use std::time::Duration;

use etcd_proto::etcdserverpb::watch_request::RequestUnion;
use etcd_proto::etcdserverpb::{
    ResponseHeader, WatchCreateRequest, WatchProgressRequest, WatchRequest, WatchResponse,
};
use tokio::sync::mpsc;
use tokio::time::sleep;
use tokio_stream::wrappers::ReceiverStream;
use tonic::{Code, Streaming};

use super::{CallError, Client, error};

/// The pause before a failed stream is opened again.
const PAUSE: Duration = Duration::from_millis(100);

/// The number of additional requests that can be queued. There is one for each line that a user types.
const ROOM: usize = 64;

const COMPACTED: &str = "etcdserver: mvcc: required revision has been compacted";

/// Watchers on one stream. After a failure, each continues after the last revision that it has received.
pub(crate) struct Watches {
    client: Client,
    stream: Option<Open>,
    /// The requests that create the watchers on a new stream. Their ids are assigned by this client,
    /// beginning with 1.
    watchers: Vec<WatchCreateRequest>,
    last_id: i64,
    /// Whether the next stream begins with a progress request.
    asks_progress: bool,
    /// Updates that were received together.
    waiting: VecDeque<(i64, WatchUpdate)>,
}

struct Open {
    requests: mpsc::Sender<WatchRequest>,
    responses: Streaming<WatchResponse>,
}

/// An update of a watcher.
#[derive(Debug)]
pub(crate) enum WatchUpdate {
    /// Events or the progress.
    Response(WatchResponse),
    /// The watcher has ended for this reason.
    Canceled(WatchResponse, String),
    /// The watcher has ended without a reason.
    Closed,
}

impl Watches {
    pub(crate) const fn new(client: Client) -> Self {
        Self {
            client,
            stream: None,
            watchers: Vec::new(),
            last_id: 0,
            asks_progress: false,
            waiting: VecDeque::new(),
        }
    }

    /// Adds a watcher and returns its id.
    pub(crate) async fn add(&mut self, mut create: WatchCreateRequest) -> i64 {
        self.last_id += 1;
        create.watch_id = self.last_id;
        self.watchers.push(create.clone());
        self.send(RequestUnion::CreateRequest(create)).await;
        self.last_id
    }

    /// Requests the progress. All watchers get the response.
    pub(crate) async fn request_progress(&mut self) {
        self.asks_progress = self.stream.is_none();
        self.send(RequestUnion::ProgressRequest(WatchProgressRequest {})).await;
    }

    /// Sends a request on the open stream. If there is none, the next stream begins with all necessary
    /// requests.
    async fn send(&self, request: RequestUnion) {
        if let Some(stream) = &self.stream {
            // If the stream has failed, `next` detects it.
            let _sent = stream.requests.send(WatchRequest { request_union: Some(request) }).await;
        }
    }

    /// Returns the next update with the id of its watcher. Waits forever if there is no watcher.
    ///
    /// Cancel safety: no update is lost.
    pub(crate) async fn next(&mut self) -> (i64, WatchUpdate) {
        loop {
            if let Some(update) = self.waiting.pop_front() {
                return update;
            }
            if self.watchers.is_empty() {
                return std::future::pending().await;
            }
            let outcome = match &mut self.stream {
                Some(stream) => stream.responses.message().await.map_err(CallError::from),
                None => match self.open().await {
                    Ok(stream) => {
                        self.stream = Some(stream);
                        self.asks_progress = false;
                        continue;
                    }
                    Err(error) => Err(error),
                },
            };
            match outcome {
                Ok(Some(response)) => self.take(response),
                Ok(None) => self.stream = None,
                Err(error) if is_passing(&error) => {
                    self.stream = None;
                    sleep(PAUSE).await;
                }
                Err(error) => self.end_all(&error),
            }
        }
    }

    async fn open(&self) -> Result<Open, CallError> {
        let (requests, stream) = mpsc::channel(self.watchers.len() + ROOM);
        let creates = self.watchers.iter().cloned().map(RequestUnion::CreateRequest);
        let progress = self.asks_progress.then_some(RequestUnion::ProgressRequest(WatchProgressRequest {}));
        for request in creates.chain(progress) {
            // The queue is large enough for all of them.
            let _sent = requests.try_send(WatchRequest { request_union: Some(request) });
        }
        // The auth token may have expired while the last stream was open.
        self.client.login().await?;
        let responses = self.client.stream("/etcdserverpb.Watch/Watch", ReceiverStream::new(stream)).await?;
        Ok(Open { requests, responses })
    }

    /// Assigns a response to its watcher, or to all of them.
    fn take(&mut self, response: WatchResponse) {
        let revision = response.header.as_ref().map_or(0, |header| header.revision);
        let id = response.watch_id;
        if id == -1 && !response.created {
            self.waiting
                .extend(self.watchers.iter().map(|w| (w.watch_id, WatchUpdate::Response(response.clone()))));
            return;
        }
        // A rejected watcher gets no id. Responses have the order of the requests, so it belongs to the first
        // one.
        let at = self.watchers.iter().position(|watcher| watcher.watch_id == id || id == -1);
        let Some(at) = at else { return };
        if response.canceled {
            let id = self.watchers.remove(at).watch_id;
            let update = if response.compact_revision != 0 {
                WatchUpdate::Canceled(response, COMPACTED.to_owned())
            } else if response.created {
                let reason = response.cancel_reason.clone();
                WatchUpdate::Canceled(canceled(), reason)
            } else {
                WatchUpdate::Closed
            };
            self.waiting.push_back((id, update));
            return;
        }
        let watcher = &mut self.watchers[at];
        let last = response.events.last().and_then(|event| event.kv.as_ref()).map(|kv| kv.mod_revision);
        if !response.created || watcher.start_revision == 0 {
            watcher.start_revision = last.unwrap_or(revision) + 1;
        }
        if !response.created {
            self.waiting.push_back((id, WatchUpdate::Response(response)));
        }
    }

    fn end_all(&mut self, error: &CallError) {
        self.stream = None;
        let ended = self.watchers.drain(..);
        self.waiting
            .extend(ended.map(|w| (w.watch_id, WatchUpdate::Canceled(canceled(), error.to_string()))));
    }
}

/// Returns the response that etcd's client creates for a watcher that ends without a response.
fn canceled() -> WatchResponse {
    WatchResponse { header: Some(ResponseHeader::default()), canceled: true, ..WatchResponse::default() }
}

/// Returns whether a new stream may help. Without a leader it does not, and the user must see the error.
fn is_passing(error: &CallError) -> bool {
    match error {
        CallError::Refused(status) => {
            !error.says("no leader") && (status.code() == Code::Internal || error::is_passing(status))
        }
        CallError::Deadline(_) => true,
        CallError::Local(_) => false,
    }
}
