//! A watch stream, over HTTP/2 or in this process.

use std::borrow::Cow;
use std::collections::{HashMap, HashSet, VecDeque};
use std::hash::{BuildHasher as _, RandomState};
use std::task::{Context, Poll, ready};
use std::time::{Duration, Instant};

use bytes::Bytes;
use etcd_failpoints::{Failpoint, reach};
use etcd_proto::etcdserverpb::watch_create_request::FilterType;
use etcd_proto::etcdserverpb::watch_request::RequestUnion;
use etcd_proto::etcdserverpb::{WatchCreateRequest, WatchRequest};
use etcd_watch::{End, Filters, Response, Stream, Watch, WatchError};
use parking_lot::Mutex;
use tokio::sync::watch::Receiver;
use tonic::Status;
use tracing::debug;

use crate::grpc::{Call, leader_is_lost};
use crate::limits::OpenStream;
use crate::{Caller, Error};

pub(crate) struct Session {
    pub(super) call: Call,
    pub(super) stream: Stream,
    /// The memory of the stream and its watchers.
    pub(super) memory: OpenStream,
    /// The current auth revision.
    auth_revision: Receiver<u64>,
    permissions: Mutex<Permissions>,
    /// The watchers with progress notifications, and whether they had no events since the last notification.
    idle: Mutex<HashMap<i64, bool>>,
    /// The reason for the end of the stream, if the server has ended it.
    reason: Mutex<Option<Status>>,
}

/// The permissions of the watchers of a stream.
struct Permissions {
    /// The auth revision for which all watchers were checked.
    revision: u64,
    /// The user who has created the watchers. `None` if there are none.
    owner: Option<Caller>,
}

impl Session {
    /// Starts a stream for an admitted call.
    pub(super) fn begin(call: &Call) -> Result<Self, Error> {
        let auth_revision = call.replica.auth_revision();
        let revision = *auth_revision.borrow();
        Ok(Self {
            call: call.clone(),
            stream: call.replica.watch()?,
            memory: call.open_stream()?,
            auth_revision,
            permissions: Mutex::new(Permissions { revision, owner: None }),
            idle: Mutex::default(),
            reason: Mutex::default(),
        })
    }

    /// Processes a request of the client. The stream returns the responses.
    pub(super) async fn request(&self, request: WatchRequest) {
        match request.request_union {
            Some(RequestUnion::CreateRequest(create)) => self.create(create).await,
            Some(RequestUnion::CancelRequest(cancel)) => {
                if self.stream.cancel(cancel.watch_id) {
                    self.memory.remove_watchers(1);
                    self.idle.lock().remove(&cancel.watch_id);
                }
            }
            Some(RequestUnion::ProgressRequest(_)) => self.stream.request_progress_all(),
            None => debug!("a watch stream carries a request that this version does not know"),
        }
    }

    /// # Source
    /// etcd 3.7 `server/etcdserver/api/v3rpc/watch.go` recvLoop.
    async fn create(&self, mut create: WatchCreateRequest) {
        if create.start_revision < 0 {
            return self.stream.refuse(WatchError::Compacted.to_string().into());
        }
        if create.key.is_empty() {
            create.key = Bytes::from_static(b"\0");
        }
        let notify = create.progress_notify;
        let created = loop {
            let revision = *self.auth_revision.borrow();
            let owner = match self.authorize(&create).await {
                Ok(owner) => owner,
                Err(error) => return self.stream.refuse(rejection(&error)),
            };
            let mut permissions = self.permissions.lock();
            // With the lock, no change of users is missed: either the check is repeated here, or the next check
            // includes the new watcher.
            if *self.auth_revision.borrow() == revision {
                permissions.owner = Some(owner);
                break self.add(watch(create));
            }
        };
        match created {
            Ok(id) if notify => drop(self.idle.lock().insert(id, true)),
            Ok(_) => {}
            Err(error) => self.stream.refuse(error.to_string().into()),
        }
    }

    fn add(&self, watch: Watch) -> Result<i64, WatchError> {
        self.memory.add_watcher().map_err(|_full| WatchError::TooMany)?;
        self.stream.watch(watch).inspect_err(|_refused| self.memory.remove_watchers(1))
    }

    /// Checks that the client may watch the range. Returns the user for later checks.
    async fn authorize(&self, create: &WatchCreateRequest) -> Result<Caller, Error> {
        let Call { caller, .. } = &self.call;
        self.call.replica.authorize_watch(caller, create).await?;
        self.call.replica.for_stream(caller).await
    }

    /// If users or roles have changed, ends the watchers whose user may no longer read their keys. Returns their ids.
    fn cancel_unauthorized(&self) -> HashSet<i64> {
        let revision = *self.auth_revision.borrow();
        let mut permissions = self.permissions.lock();
        if std::mem::replace(&mut permissions.revision, revision) == revision {
            return HashSet::new();
        }
        let Some(owner) = &permissions.owner else { return HashSet::new() };
        let refused = |key: &[u8], end: &[u8]| self.call.replica.recheck_watch(owner, key, end).err();
        let ended =
            self.stream.cancel_unauthorized(|key, end| refused(key, end).map(|error| rejection(&error)));
        self.memory.remove_watchers(ended.len());
        ended
    }

    /// Moves all waiting responses to `batch`, which must be empty.
    pub(super) fn poll(
        &self,
        context: &mut Context<'_>,
        batch: &mut VecDeque<Response>,
    ) -> Poll<Result<(), Status>> {
        loop {
            let polled = self.stream.poll_batch(context, batch);
            // Checked after the poll, so that events after a change of users are only sent if they are still
            // permitted.
            let ended = self.cancel_unauthorized();
            if !ended.is_empty() {
                batch.retain(
                    |response| !matches!(response, Response::Events(some) if ended.contains(&some.id)),
                );
                if batch.is_empty() {
                    // The stream now contains the reasons.
                    continue;
                }
            }
            return Poll::Ready(match ready!(polled) {
                Ok(()) => {
                    reach(Failpoint::BeforeSendWatchResponse);
                    self.note(batch);
                    self.call.metrics.watches().count_sent(batch.iter().map(count_events).sum());
                    Ok(())
                }
                Err(end) => Err(self.reason.lock().take().unwrap_or_else(|| end_status(end))),
            });
        }
    }

    /// Ends the stream after its waiting responses.
    pub(super) fn end(&self, reason: Status) {
        self.reason.lock().get_or_insert(reason);
        self.stream.end();
    }

    /// Requests progress notifications periodically, and wakes the stream when users or roles change. Returns the
    /// reason when the stream must end.
    pub(super) async fn keep(&self) -> Status {
        let mut lost = std::pin::pin!(leader_is_lost(&self.call));
        let interval = self.interval();
        let mut auth_revision = self.auth_revision.clone();
        loop {
            tokio::select! {
                // The task that polls the stream then checks its watchers.
                Ok(()) = auth_revision.changed() => self.stream.wake(),
                () = self.memory.ended().cancelled() => return Error::TooManyRequests.into(),
                () = &mut lost, if self.call.needs_leader => return Error::NoLeader.into(),
                () = tokio::time::sleep(interval) => self.request_progress(),
            }
        }
    }

    fn request_progress(&self) {
        let begun = Instant::now();
        let mut due = Vec::new();
        for (id, is_idle) in self.idle.lock().iter_mut() {
            if std::mem::replace(is_idle, true) {
                due.push(*id);
            }
        }
        due.into_iter().for_each(|id| self.stream.request_progress(id));
        self.call.metrics.watches().requested_progress(begun.elapsed());
    }

    /// Returns the configured interval plus up to 10 %, so that not all streams send at the same time after a
    /// restart.
    fn interval(&self) -> Duration {
        let interval = self.call.options.watch_progress_interval;
        let random = RandomState::new().hash_one(0) % 1000;
        interval + interval.mul_f64(random as f64 / 10_000.0)
    }

    /// A watcher that just received events skips the next progress notification; a removed one gets none.
    fn note(&self, batch: &VecDeque<Response>) {
        let mut idle = self.idle.lock();
        if idle.is_empty() {
            return;
        }
        for response in batch {
            match response {
                Response::Events(events) => {
                    if let Some(is_idle) = idle.get_mut(&events.id) {
                        *is_idle = false;
                    }
                }
                Response::Compacted { id, .. } | Response::Revoked { id, .. } => drop(idle.remove(id)),
                _ => {}
            }
        }
    }
}

fn count_events(response: &Response) -> usize {
    if let Response::Events(some) = response { some.events.len() } else { 0 }
}

fn watch(create: WatchCreateRequest) -> Watch {
    let leaves_out = |kind: FilterType| create.filters.contains(&(kind as i32));
    let filters =
        Filters { no_put: leaves_out(FilterType::Noput), no_delete: leaves_out(FilterType::Nodelete) };
    Watch {
        filters,
        key: create.key,
        range_end: create.range_end,
        start_revision: create.start_revision,
        previous: create.prev_kv,
        fragment: create.fragment,
        id: create.watch_id,
    }
}

/// Returns the reason why a watcher is refused. As in etcd, it is the text of a gRPC status in Go.
///
/// # Source
/// etcd `server/etcdserver/api/v3rpc/watch.go` recvLoop.
fn rejection(error: &Error) -> Cow<'static, str> {
    let shown = match error {
        Error::InvalidAuthToken | Error::AuthOldRevision | Error::UserEmpty => error,
        _ => &Error::PermissionDenied,
    };
    // The names of these four codes are the same in Go.
    format!("rpc error: code = {:?} desc = {shown}", shown.code()).into()
}

fn end_status(end: End) -> Status {
    match end {
        End::Overflow => Error::TooManyRequests.into(),
        End::Unreadable => Error::StorageFailed.into(),
        _ => Error::Stopped.into(),
    }
}
