//! Watches on the members. All watchers of the same range share one.
//!
//! A feed is one watch on a member. It sends its events to all of its watchers. A new watcher joins a feed if it has not
//! passed the watcher's first revision. Otherwise the watcher gets a feed of its own, and joins an older one as soon as it
//! has read the missed events. A feed ends when its last watcher leaves.

use std::collections::HashMap;
use std::sync::{Arc, Weak};
use std::time::Duration;

use bytes::Bytes;
use etcd_proto::etcdserverpb::watch_request::RequestUnion;
use etcd_proto::etcdserverpb::{
    RangeRequest, ResponseHeader, WatchCreateRequest, WatchProgressRequest, WatchRequest, WatchResponse,
};
use http::HeaderMap;
use http::uri::PathAndQuery;
use hyper::body::Incoming;
use parking_lot::Mutex;
use tokio::sync::{broadcast, mpsc};
use tokio::task::AbortHandle;
use tokio::time::timeout;
use tonic::Status;

use super::cluster::Cluster;
use super::frame::{Messages, decode, encode, queued};
use super::kv::revision;
use super::metrics::Metrics;
use super::namespace::{Leave as _, Namespace};

/// The number of responses that a watcher may be behind. After that, it gets a feed of its own.
const MAX_BEHIND: usize = 16;

/// The time limit for the response of a member. A member that hangs must not block the watchers of a range.
const OPEN_TIMEOUT: Duration = Duration::from_secs(10);

/// The watched keys, as the members know them, and the options that all watchers of a feed must have in common.
#[derive(Debug, Clone, PartialEq, Eq, Hash)]
pub(super) struct Target {
    pub(super) key: Bytes,
    pub(super) range_end: Bytes,
    pub(super) with_previous: bool,
    /// Whether the watch ends if the member has no leader.
    pub(super) needs_leader: bool,
}

/// All feeds.
#[derive(Clone)]
pub(super) struct WatchBroadcasts(Arc<Inner>);

struct Inner {
    cluster: Arc<Cluster>,
    namespace: Namespace,
    metrics: Metrics,
    groups: Mutex<HashMap<Target, Weak<Group>>>,
}

/// The feeds of one target. Each feed and each watcher that is being created holds a reference.
struct Group {
    target: Target,
    feeds: WatchBroadcasts,
    /// The oldest one first.
    open: Mutex<Vec<Weak<WatchBroadcast>>>,
    /// Held while the first feed is being opened, so that other watchers can join it.
    opening: tokio::sync::Mutex<()>,
}

/// One watch on a member.
struct WatchBroadcast {
    group: Arc<Group>,
    state: Arc<Mutex<State>>,
    /// Further requests to the member.
    requests: mpsc::Sender<Bytes>,
    task: AbortHandle,
}

struct State {
    /// `None` after the end.
    sender: Option<broadcast::Sender<Arc<WatchResponse>>>,
    header: ResponseHeader,
    /// All events before this revision were sent.
    next: i64,
    watchers: usize,
}

/// The place of one watcher in a feed.
pub(super) struct Subscription {
    feed: Arc<WatchBroadcast>,
    responses: broadcast::Receiver<Arc<WatchResponse>>,
    /// The header of the response that confirms the watcher.
    pub(super) header: ResponseHeader,
    /// The first revision that the watcher gets.
    pub(super) start: i64,
}

/// The reason why there is no subscription.
#[derive(Debug)]
pub(super) enum SubscribeError {
    /// The member has rejected the watcher.
    Member(WatchResponse),
    /// The call has failed.
    Call(Status),
}

impl From<Status> for SubscribeError {
    fn from(status: Status) -> Self {
        Self::Call(status)
    }
}

impl WatchBroadcasts {
    pub(super) fn new(cluster: Arc<Cluster>, namespace: Namespace, metrics: Metrics) -> Self {
        Self(Arc::new(Inner { cluster, namespace, metrics, groups: Mutex::default() }))
    }

    /// Subscribes to the events from revision `start`, or from now on if it is 0. `headers` are those of the client, so that
    /// a member checks its permissions.
    ///
    /// # Errors
    /// If a member refuses the watch, or no member can be reached.
    pub(super) async fn subscribe(
        &self,
        target: &Target,
        start: i64,
        headers: &HeaderMap,
    ) -> Result<Subscription, SubscribeError> {
        match timeout(OPEN_TIMEOUT, self.find_or_open(target, start, headers)).await {
            Ok(found) => found,
            Err(_) => Err(Status::unavailable("etcdserver: request timed out").into()),
        }
    }

    async fn find_or_open(
        &self,
        target: &Target,
        start: i64,
        headers: &HeaderMap,
    ) -> Result<Subscription, SubscribeError> {
        let group = self.group(target);
        loop {
            if group.is_open() {
                let newest = self.check(target, headers).await?;
                let first = if start == 0 { newest + 1 } else { start };
                if let Some(subscription) = group.join(first, None) {
                    return Ok(subscription);
                }
                return self.open(&group, start, headers).await;
            }
            let _opening = group.opening.lock().await;
            if !group.is_open() {
                return self.open(&group, start, headers).await;
            }
        }
    }

    fn group(&self, target: &Target) -> Arc<Group> {
        let mut groups = self.0.groups.lock();
        if let Some(group) = groups.get(target).and_then(Weak::upgrade) {
            return group;
        }
        let (target, feeds) = (target.clone(), self.clone());
        let group =
            Arc::new(Group { target, feeds, open: Mutex::default(), opening: tokio::sync::Mutex::default() });
        groups.insert(group.target.clone(), Arc::downgrade(&group));
        group
    }

    /// Checks that the client may read the keys, because a member does not see a watcher that joins a feed. Returns the
    /// current revision.
    pub(super) async fn check(&self, target: &Target, headers: &HeaderMap) -> Result<i64, Status> {
        let request = RangeRequest {
            key: target.key.clone(),
            range_end: target.range_end.clone(),
            limit: 1,
            count_only: true,
            ..RangeRequest::default()
        };
        let path = PathAndQuery::from_static("/etcdserverpb.KV/Range");
        Ok(revision(&self.0.cluster.unary(&path, headers, &encode(&request)).await?))
    }

    /// Opens a feed.
    async fn open(
        &self,
        group: &Arc<Group>,
        start: i64,
        headers: &HeaderMap,
    ) -> Result<Subscription, SubscribeError> {
        let create = WatchCreateRequest {
            key: group.target.key.clone(),
            range_end: group.target.range_end.clone(),
            start_revision: start,
            progress_notify: true,
            prev_kv: group.target.with_previous,
            ..WatchCreateRequest::default()
        };
        let (requests, queue) = mpsc::channel(1);
        // The queue is empty.
        let _sent = requests.try_send(request(RequestUnion::CreateRequest(create)));
        let path = PathAndQuery::from_static("/etcdserverpb.Watch/Watch");
        let mut responses = self.0.cluster.open(&path, headers, queued(queue)).await?;
        let created: WatchResponse = decode(responses.expect().await?)?;
        if created.canceled {
            return Err(SubscribeError::Member(created));
        }
        let header = created.header.unwrap_or_default();
        let first = if start == 0 { header.revision + 1 } else { start };
        let (sender, receiver) = broadcast::channel(MAX_BEHIND);
        let state = State { sender: Some(sender), header, next: first, watchers: 1 };
        let state = Arc::new(Mutex::new(state));
        let task = tokio::spawn(run(responses, Arc::clone(&state), self.clone()));
        let feed =
            Arc::new(WatchBroadcast { group: Arc::clone(group), state, requests, task: task.abort_handle() });
        let mut open = group.open.lock();
        open.retain(|feed| feed.strong_count() > 0);
        open.push(Arc::downgrade(&feed));
        drop(open);
        Ok(Subscription { feed, responses: receiver, header, start: first })
    }
}

fn request(request: RequestUnion) -> Bytes {
    encode(&WatchRequest { request_union: Some(request) })
}

/// Sends the responses of a member to all watchers, until the watch ends.
async fn run(mut responses: Messages<Incoming>, state: Arc<Mutex<State>>, feeds: WatchBroadcasts) {
    loop {
        let response = match responses.next().await {
            Ok(Some(bytes)) => decode::<WatchResponse>(bytes).ok(),
            // The watchers subscribe again. If there is still a problem, they get the error then.
            Ok(None) | Err(_) => None,
        };
        let mut state = state.lock();
        let Some(mut response) = response else {
            state.sender = None;
            return;
        };
        response.leave(&feeds.0.namespace);
        state.header = response.header.unwrap_or_default();
        let last = response.events.last().and_then(|event| event.kv.as_ref()).map(|kv| kv.mod_revision);
        // Events of several responses can have the same header, so only a response without events tells that all events up
        // to its revision were sent.
        state.next = state.next.max(last.unwrap_or(state.header.revision) + 1);
        if !response.events.is_empty() {
            feeds.0.metrics.events_coalescing.inc_by(state.watchers.saturating_sub(1) as u64);
        }
        let has_ended = response.canceled;
        if let Some(sender) = &state.sender {
            // There may be no watcher at the moment.
            drop(sender.send(Arc::new(response)));
        }
        if has_ended {
            state.sender = None;
            return;
        }
    }
}

impl Group {
    fn is_open(&self) -> bool {
        self.open.lock().iter().filter_map(Weak::upgrade).any(|feed| feed.state.lock().sender.is_some())
    }

    /// Joins a feed that has not passed revision `first`. If `current` is a feed, only older ones are considered.
    fn join(&self, first: i64, current: Option<&Arc<WatchBroadcast>>) -> Option<Subscription> {
        let open: Vec<_> = self.open.lock().iter().filter_map(Weak::upgrade).collect();
        let others = open.iter().take_while(|feed| current.is_none_or(|current| !Arc::ptr_eq(feed, current)));
        others.into_iter().find_map(|feed| {
            let mut state = feed.state.lock();
            let sender = state.sender.as_ref().filter(|_| state.next <= first)?;
            let responses = sender.subscribe();
            state.watchers += 1;
            if state.watchers > 1 {
                self.feeds.0.metrics.watchers_coalescing.inc();
            }
            Some(Subscription { feed: Arc::clone(feed), responses, header: state.header, start: first })
        })
    }
}

impl Drop for Group {
    fn drop(&mut self) {
        let mut groups = self.feeds.0.groups.lock();
        // There may be a new group for the same target.
        if groups.get(&self.target).is_some_and(|group| group.strong_count() == 0) {
            groups.remove(&self.target);
        }
    }
}

impl Drop for WatchBroadcast {
    fn drop(&mut self) {
        self.task.abort();
    }
}

impl Subscription {
    /// Returns the next response. It can contain events before the start of the watcher. Returns `None` if the feed has
    /// ended, or if the watcher is too far behind. It must subscribe again then.
    pub(super) async fn next(&mut self) -> Option<Arc<WatchResponse>> {
        self.responses.recv().await.ok()
    }

    /// Asks the member for its progress. The response has no events, and no id.
    pub(super) fn request_progress(&self) {
        // If the queue is full, the response to the waiting request is enough.
        let _sent =
            self.feed.requests.try_send(request(RequestUnion::ProgressRequest(WatchProgressRequest {})));
    }

    /// Joins an older feed, if it has not passed revision `next`.
    pub(super) fn join_older(&mut self, next: i64) {
        if let Some(older) = self.feed.group.join(next, Some(&self.feed)) {
            *self = older;
        }
    }
}

impl Drop for Subscription {
    fn drop(&mut self) {
        let mut state = self.feed.state.lock();
        state.watchers -= 1;
        if state.watchers > 0 {
            self.feed.group.feeds.0.metrics.watchers_coalescing.dec();
        }
    }
}
