//! The watch streams of clients.
//!
//! Each watcher has a task, which takes the responses of a feed and sends those that the client wants. If the client reads
//! slowly, the task waits, and then subscribes again at the first revision that the client has not got. So no event is lost,
//! and no other client waits.

mod progress;
mod watcher;

use std::collections::HashMap;
use std::time::Instant;

use bytes::Bytes;
use etcd_proto::etcdserverpb::watch_request::RequestUnion;
use etcd_proto::etcdserverpb::{ResponseHeader, WatchCreateRequest, WatchRequest, WatchResponse};
use futures_util::stream::unfold;
use http::{HeaderMap, Response};
use hyper::body::Incoming;
use tokio::sync::mpsc;
use tokio::task::JoinHandle;
use tonic::Status;
use tracing::warn;

use super::Body;
use super::call::{Call, needs_leader};
use super::feeds::Target;
use super::frame::{Messages, decode, encode, reply_stream};
use super::namespace::Enter as _;
use super::service::Proxy;
use progress::Progress;
use watcher::{Watcher, refused, subscribe};

/// The number of responses that wait for a client.
const MAX_WAITING: usize = 16;

/// The id in responses that do not belong to a watcher.
const NO_ID: i64 = -1;

type Output = mpsc::Sender<Result<Bytes, Status>>;

impl Proxy {
    /// Handles a watch stream.
    pub(super) fn watch(&self, call: Call) -> Response<Body> {
        let (output, waiting) = mpsc::channel(MAX_WAITING);
        let session = Session {
            proxy: self.clone(),
            headers: call.headers,
            output: output.clone(),
            watchers: HashMap::new(),
            last_id: 0,
            progress: Progress::new(output.clone()),
        };
        let stopping = self.stopping.clone();
        tokio::spawn(async move {
            let reason = tokio::select! {
                reason = session.run(call.requests) => reason,
                () = output.closed() => return,
                () = stopping.cancelled() => Status::unavailable("the proxy is stopping"),
            };
            // If the client has gone, there is no receiver.
            drop(output.send(Err(reason)).await);
        });
        reply_stream(unfold(waiting, async |mut waiting| Some((waiting.recv().await?, waiting))))
    }
}

/// The watchers of one stream.
struct Session {
    proxy: Proxy,
    headers: HeaderMap,
    output: Output,
    watchers: HashMap<i64, Task>,
    last_id: i64,
    progress: Progress,
}

/// The task of one watcher. It ends when this is dropped.
struct Task(JoinHandle<()>);

impl Drop for Task {
    fn drop(&mut self) {
        self.0.abort();
    }
}

impl Session {
    /// Handles the requests. Returns only with an error: a client without further requests continues to watch.
    async fn run(mut self, mut requests: Messages<Incoming>) -> Status {
        loop {
            let request = match requests.next().await {
                Ok(Some(bytes)) => decode::<WatchRequest>(bytes),
                Ok(None) => return std::future::pending().await,
                Err(status) => Err(status),
            };
            let handled = match request.map(|request| request.request_union) {
                Ok(Some(RequestUnion::CreateRequest(create))) => self.create(create).await,
                Ok(Some(RequestUnion::CancelRequest(cancel))) => self.cancel(cancel.watch_id).await,
                Ok(Some(RequestUnion::ProgressRequest(_))) => {
                    self.progress.request();
                    Ok(())
                }
                Ok(None) => {
                    warn!("not supported request type by gRPC proxy");
                    Ok(())
                }
                Err(status) => Err(status),
            };
            if let Err(status) = handled {
                return status;
            }
        }
    }

    /// Creates a watcher, and confirms it. Clients expect the responses in the order of the requests.
    async fn create(&mut self, mut create: WatchCreateRequest) -> Result<(), Status> {
        let asked = create.watch_id;
        if asked != 0 && self.watchers.contains_key(&asked) {
            let reason = "mvcc: duplicate watch ID provided on the WatchStream";
            return self.send(&refused(NO_ID, reason)).await;
        }
        create.enter(&self.proxy.namespace)?;
        let target = Target {
            key: create.key.clone(),
            range_end: create.range_end.clone(),
            with_previous: create.prev_kv,
            needs_leader: needs_leader(&self.headers),
        };
        let feeds = self.proxy.feeds.clone();
        let subscription = subscribe(&feeds, &target, create.start_revision, &self.headers).await?;
        let subscription = match subscription {
            Ok(subscription) => subscription,
            Err(response) => return self.send(&WatchResponse { watch_id: NO_ID, ..response }).await,
        };
        let id = if asked == 0 { self.next_id() } else { asked };
        let mut header = subscription.header;
        if create.start_revision == 0 {
            // The client resumes from this revision. A shared feed may be behind it.
            header.revision = subscription.start - 1;
        }
        let asked = self.progress.add(id, create.start_revision, subscription.start);
        let header = Some(header);
        self.send(&WatchResponse { header, watch_id: id, created: true, ..WatchResponse::default() }).await?;
        let watcher = Watcher {
            id,
            next: subscription.start,
            target,
            options: create,
            feeds,
            headers: self.headers.clone(),
            output: self.output.clone(),
            progress: self.progress.clone(),
            asked,
            checked: Instant::now(),
        };
        self.watchers.insert(id, Task(tokio::spawn(watcher.run(subscription))));
        Ok(())
    }

    async fn cancel(&mut self, id: i64) -> Result<(), Status> {
        let Some(mut task) = self.watchers.remove(&id) else { return Ok(()) };
        task.0.abort();
        // The response must be the last one of this watcher.
        drop((&mut task.0).await);
        let header = Some(ResponseHeader::default());
        self.send(&WatchResponse { header, watch_id: id, canceled: true, ..WatchResponse::default() })
            .await?;
        self.progress.remove(id).await;
        Ok(())
    }

    /// Returns an id that no watcher has.
    fn next_id(&mut self) -> i64 {
        while self.watchers.contains_key(&self.last_id) {
            self.last_id += 1;
        }
        self.last_id += 1;
        self.last_id - 1
    }

    async fn send(&self, response: &WatchResponse) -> Result<(), Status> {
        let sent = self.output.send(Ok(encode(response))).await;
        sent.map_err(|_| Status::cancelled("the client has closed the stream"))
    }
}
