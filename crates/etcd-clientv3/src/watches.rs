//! Watchers on one stream, which continue on a new connection.

use std::collections::VecDeque;
use std::time::Duration;

use etcd_proto::etcdserverpb::watch_request::RequestUnion;
use etcd_proto::etcdserverpb::{
    ResponseHeader, WatchCreateRequest, WatchProgressRequest, WatchRequest, WatchResponse,
};
use etcd_proto::mvccpb::Event;
use tokio::sync::mpsc;
use tokio::time::sleep;
use tokio_stream::wrappers::ReceiverStream;
use tonic::Code;

use crate::error::COMPACTED;
use crate::login::STALE_TOKEN;
use crate::table::Kind;
use crate::{Call, CallError, Client, Responses};

const WATCH: Call<WatchRequest, WatchResponse> = Call::new("/etcdserverpb.Watch/Watch", Kind::Stream);

/// The pause before a failed stream is opened again.
const PAUSE: Duration = Duration::from_millis(100);

/// The number of requests that can be queued, besides those with which a stream begins.
const QUEUE: usize = 64;

/// The id of a response for all watchers, or for one that the server has refused.
const NO_ID: i64 = -1;

/// Watchers on one stream. After a failure, each continues after the last revision that it has received.
#[derive(Debug)]
pub struct Watches {
    client: Client,
    stream: Option<Open>,
    watchers: Vec<Watcher>,
    last_id: i64,
    /// Whether the next stream begins with a progress request.
    asks_progress: bool,
    /// Updates that were received but not returned yet.
    waiting: VecDeque<(i64, WatchUpdate)>,
}

#[derive(Debug)]
struct Open {
    requests: mpsc::Sender<WatchRequest>,
    responses: Responses<WatchResponse>,
}

#[derive(Debug)]
struct Watcher {
    /// The request that continues it on a new stream. Its id is assigned by this client, beginning with 1.
    create: WatchCreateRequest,
    /// Whether the server has confirmed it on the current stream.
    is_created: bool,
    /// The events of an incomplete response. They are requested again on a new stream.
    fragments: Vec<Event>,
}

/// An update of a watcher.
#[derive(Debug)]
pub enum WatchUpdate {
    /// Events or the progress. Fragments are joined.
    Response(WatchResponse),
    /// The watcher has ended for this reason.
    Canceled(WatchResponse, String),
    /// The watcher has ended without a reason.
    Closed,
}

impl Watches {
    /// Creates a stream without watchers. It only makes progress while [`Watches::next`] is called.
    #[must_use]
    pub const fn new(client: Client) -> Self {
        Self {
            client,
            stream: None,
            watchers: Vec::new(),
            last_id: 0,
            asks_progress: false,
            waiting: VecDeque::new(),
        }
    }

    /// Adds a watcher and returns its id. Without a start revision, it begins when the server gets the request.
    pub async fn add(&mut self, mut create: WatchCreateRequest) -> i64 {
        self.last_id += 1;
        create.watch_id = self.last_id;
        self.watchers.push(Watcher { create: create.clone(), is_created: false, fragments: Vec::new() });
        self.send(RequestUnion::CreateRequest(create)).await;
        self.last_id
    }

    /// Requests the progress. All watchers get the response.
    pub async fn request_progress(&mut self) {
        self.asks_progress = self.stream.is_none();
        self.send(RequestUnion::ProgressRequest(WatchProgressRequest {})).await;
    }

    /// Returns the next update with the id of its watcher. Waits forever if there is no watcher.
    ///
    /// Cancel safety: no update is lost.
    pub async fn next(&mut self) -> (i64, WatchUpdate) {
        loop {
            if let Some(update) = self.waiting.pop_front() {
                return update;
            }
            if self.watchers.is_empty() {
                return std::future::pending().await;
            }
            self.receive().await;
        }
    }

    /// Waits until the server has confirmed all watchers. Returns `false` if all of them have ended instead.
    pub(crate) async fn wait_until_created(&mut self) -> bool {
        while self.watchers.iter().any(|watcher| !watcher.is_created) {
            self.receive().await;
        }
        !self.watchers.is_empty()
    }

    /// Sends a request on the open stream. If there is none, the next stream begins with all necessary
    /// requests.
    async fn send(&mut self, request: RequestUnion) {
        if let Some(stream) = &mut self.stream {
            // If the stream has failed, `receive` detects it.
            let _sent = stream.requests.send(WatchRequest { request_union: Some(request) }).await;
        }
    }

    /// Handles one response, or one failure of the stream.
    async fn receive(&mut self) {
        match self.next_response().await {
            Ok(Some(response)) if !self.needs_login(&response) => return self.assign(response),
            Err(error) if !self.may_resume(&error) => return self.end_all(&error),
            _ => self.stream = None,
        }
        sleep(PAUSE).await;
    }

    async fn next_response(&mut self) -> Result<Option<WatchResponse>, CallError> {
        if let Some(stream) = &mut self.stream {
            return stream.responses.next().await;
        }
        let stream = Box::pin(self.open()).await?;
        self.asks_progress = false;
        self.stream.insert(stream).responses.next().await
    }

    async fn open(&mut self) -> Result<Open, CallError> {
        let (requests, queue) = mpsc::channel(self.watchers.len() + QUEUE);
        let creates = self.watchers.iter_mut().map(Watcher::restart);
        let progress = self.asks_progress.then_some(RequestUnion::ProgressRequest(WatchProgressRequest {}));
        for request in creates.chain(progress) {
            // The queue is large enough for all of them.
            let _sent = requests.try_send(WatchRequest { request_union: Some(request) });
        }
        // The auth token may have expired while the last stream was open.
        self.client.login().await?;
        let responses = self.client.open(&WATCH, self.client.token.get(), ReceiverStream::new(queue)).await?;
        Ok(Open { requests, responses })
    }

    /// Returns whether a watcher was refused because the token of the stream has expired.
    fn needs_login(&self, response: &WatchResponse) -> bool {
        self.client.credentials().is_some()
            && STALE_TOKEN.iter().any(|text| response.cancel_reason.contains(text))
    }

    /// Returns whether a new stream may help.
    fn may_resume(&self, error: &CallError) -> bool {
        let is_final = self.client.settings.require_leader && error.says("no leader");
        !is_final && (error.is_transient() || error.code() == Code::Internal)
    }

    /// Assigns a response to its watcher, or to all of them.
    fn assign(&mut self, response: WatchResponse) {
        if response.watch_id == NO_ID && !response.created {
            let update =
                |watcher: &Watcher| (watcher.create.watch_id, WatchUpdate::Response(response.clone()));
            return self.waiting.extend(self.watchers.iter().map(update));
        }
        // Responses have the order of the requests, so a refusal belongs to the first watcher without one.
        let is_meant = |watcher: &Watcher| match response.watch_id {
            NO_ID => !watcher.is_created,
            id => watcher.create.watch_id == id,
        };
        let Some(at) = self.watchers.iter().position(is_meant) else { return };
        let id = self.watchers[at].create.watch_id;
        if !response.canceled {
            let complete = self.watchers[at].advance(response);
            return self.waiting.extend(complete.map(|response| (id, WatchUpdate::Response(response))));
        }
        self.watchers.remove(at);
        let update = if response.compact_revision != 0 {
            WatchUpdate::Canceled(response, COMPACTED.to_owned())
        } else if response.created {
            canceled(response.cancel_reason)
        } else {
            WatchUpdate::Closed
        };
        self.waiting.push_back((id, update));
    }

    fn end_all(&mut self, error: &CallError) {
        self.stream = None;
        let ended = self.watchers.drain(..);
        self.waiting.extend(ended.map(|watcher| (watcher.create.watch_id, canceled(error.to_string()))));
    }
}

impl Watcher {
    /// Returns the request for a new stream.
    fn restart(&mut self) -> RequestUnion {
        self.is_created = false;
        self.fragments.clear();
        RequestUnion::CreateRequest(self.create.clone())
    }

    /// Records how far the watcher has come. Returns the response for its user, if there is one.
    fn advance(&mut self, mut response: WatchResponse) -> Option<WatchResponse> {
        let revision = response.header.unwrap_or_default().revision;
        let start = &mut self.create.start_revision;
        if response.created {
            self.is_created = true;
            if *start == 0 {
                *start = revision + 1;
            }
            return None;
        }
        self.fragments.append(&mut response.events);
        if response.fragment {
            return None;
        }
        response.events = std::mem::take(&mut self.fragments);
        let last = response.events.last().and_then(|event| event.kv.as_ref()).map(|kv| kv.mod_revision);
        // The progress of a member that is behind must not bring old events back.
        *start = (*start).max(last.unwrap_or(revision) + 1);
        Some(response)
    }
}

/// Returns the update that etcd's client creates for a watcher that ends without a response.
fn canceled(reason: String) -> WatchUpdate {
    let header = Some(ResponseHeader::default());
    WatchUpdate::Canceled(WatchResponse { header, canceled: true, ..WatchResponse::default() }, reason)
}

#[cfg(test)]
mod tests;
