//! Candidates for a lock or an election.
//!
//! A candidate is a key under the name of the lock or election, attached to the candidate's lease. The candidate with
//! the oldest key has the lock or is the leader. Each of the others watches one key, the newest one before its own.
//! So a change wakes only one candidate.
//!
//! If a client disconnects, its key would block the other candidates until its lease expires. So a candidate deletes
//! its key when it is dropped, unless it was [kept](Candidate::keep). The token of the client is only checked at the
//! beginning. It may expire during the wait, and the key must still be deleted after that.
//!
//! # Source
//! etcd `client/v3/concurrency` (`key.go`, `mutex.go`, `election.go`). Some clients use this algorithm without these
//! services, so the keys and their order must be the same.

use std::collections::VecDeque;

use bytes::Bytes;
use etcd_proto::etcdserverpb::compare::{CompareResult, CompareTarget, TargetUnion};
use etcd_proto::etcdserverpb::range_request::{SortOrder, SortTarget};
use etcd_proto::etcdserverpb::request_op::Request;
use etcd_proto::etcdserverpb::response_op::Response;
use etcd_proto::etcdserverpb::{
    Compare, DeleteRangeRequest, LeaseGrantRequest, PutRequest, RangeRequest, RangeResponse, RequestOp,
    ResponseHeader, ResponseOp, TxnRequest, TxnResponse,
};
use etcd_proto::keys::prefix_end;
use etcd_proto::mvccpb::KeyValue;
use etcd_proto::mvccpb::event::EventType;
use etcd_watch::{Events, Filters, Response as Watched, Stream, Watch};
use tokio::runtime::Handle;

use crate::grpc::Call;
use crate::{Caller, Error, Replica};

/// The TTL of the lease for clients without one, in seconds.
const LEASE_SECONDS: i64 = 60;

/// A candidate. When it is dropped, its key is deleted, unless it was kept.
pub(crate) struct Candidate {
    call: Call,
    prefix: Bytes,
    pub(crate) key: Bytes,
    pub(crate) lease: i64,
    /// The revision in which the key was created.
    pub(crate) revision: i64,
    /// The header of the transaction that has created the key.
    pub(crate) header: ResponseHeader,
    /// Whether there was no older key at that time.
    pub(crate) is_first: bool,
    /// The key with its value, if it already existed.
    pub(crate) found: Option<KeyValue>,
    is_kept: bool,
}

/// The reason why a wait has ended before the candidate was the first.
pub(crate) enum WaitError {
    /// The key was deleted, possibly because its lease has expired.
    Gone,
    Failed(Error),
}

impl WaitError {
    /// Returns the error for the client. `gone` is the text for a deleted key.
    pub(crate) fn into_error(self, gone: &str) -> Error {
        match self {
            Self::Gone => Error::Unknown(gone.into()),
            Self::Failed(error) => error,
        }
    }
}

impl Error {
    /// Returns the error for clients of these services. In etcd, they use another client, which only keeps the text
    /// of an error.
    ///
    /// # Source
    /// etcd `client/v3/client.go` ContextError: its result is no gRPC status.
    pub(crate) fn through_client(self) -> Self {
        Self::Unknown(self.to_string().into())
    }
}

impl From<Error> for WaitError {
    fn from(error: Error) -> Self {
        Self::Failed(error)
    }
}

impl Candidate {
    /// Creates the key of a candidate under `name`, if it does not exist yet. If `lease` is 0, a new lease is
    /// granted.
    ///
    /// # Errors
    /// The errors of granting a lease and of a transaction.
    pub(crate) async fn enter(call: &Call, name: &[u8], lease: i64, value: Bytes) -> Result<Self, Error> {
        // This is a separate task. If the client disconnects meanwhile, the result is dropped, and so the key is
        // deleted.
        let entering = tokio::spawn(enter(call.clone(), prefix(name), lease, value));
        let mut candidate = entering.await.map_err(|_| Error::Stopped)??;
        candidate.header = call.header(candidate.header.revision);
        Ok(candidate)
    }

    /// Waits until there is no older candidate.
    pub(crate) async fn wait_until_first(&self, call: &Call) -> Result<(), WaitError> {
        if self.is_first {
            return Ok(());
        }
        tokio::select! {
            waited = self.wait() => waited,
            error = call.ended() => Err(error.into()),
        }
    }

    /// # Source
    /// etcd `client/v3/concurrency/key.go` waitDeletes. In etcd, the wait continues if the candidate's own key is
    /// deleted.
    async fn wait(&self) -> Result<(), WaitError> {
        // Local reads are sufficient. This member has applied the transaction that has created the key, so it knows
        // all older candidates. If one of them has left meanwhile, this function waits until the deletion is applied
        // here.
        loop {
            let stream = self.call.replica.watch()?;
            let revision = self.call.replica.member_view().revision;
            let own = watch(&stream, deletion(self.key.clone(), revision + 1))?;
            let _there = self.check_key(true).await?;
            loop {
                let older = self.read(self.older()).await?;
                let revision = older.header.map_or(0, |header| header.revision);
                let Some(pair) = older.kvs.into_iter().next() else { return Ok(()) };
                let awaited = watch(&stream, deletion(pair.key, revision + 1))?;
                match next_deletion(&stream, own, awaited).await? {
                    Some(id) if id == own => return Err(WaitError::Gone),
                    Some(_) => _ = stream.cancel(awaited),
                    None => break,
                }
            }
        }
    }

    /// Checks with a linearizable read that the key still exists. Returns the header of this read.
    pub(crate) async fn confirm(&self) -> Result<Option<ResponseHeader>, WaitError> {
        self.check_key(false).await
    }

    async fn check_key(&self, serializable: bool) -> Result<Option<ResponseHeader>, WaitError> {
        let request = RangeRequest { key: self.key.clone(), serializable, ..RangeRequest::default() };
        let found = self.read(request).await?;
        match found.kvs.first() {
            Some(pair) if pair.create_revision == self.revision => Ok(found.header),
            _ => Err(WaitError::Gone),
        }
    }

    async fn read(&self, request: RangeRequest) -> Result<RangeResponse, Error> {
        self.call.read_range(request).await.map_err(Error::through_client)
    }

    /// Returns a request for the newest candidate before this one.
    fn older(&self) -> RangeRequest {
        RangeRequest {
            max_create_revision: self.revision - 1,
            serializable: true,
            ..by_creation(&self.prefix, SortOrder::Descend)
        }
    }

    /// Keeps the key, and returns it.
    pub(crate) fn keep(mut self) -> Bytes {
        self.is_kept = true;
        std::mem::take(&mut self.key)
    }

    /// Deletes the key. If this fails, the key is deleted when the lease expires.
    pub(crate) async fn withdraw(mut self) {
        let request = self.withdrawal();
        // The caller does not need the result.
        let _ended = self.call.replica.txn(&self.call.caller, request).await;
        self.is_kept = true;
    }

    fn withdrawal(&self) -> TxnRequest {
        let delete = DeleteRangeRequest { key: self.key.clone(), ..DeleteRangeRequest::default() };
        TxnRequest {
            compare: vec![created_at(self.key.clone(), self.revision)],
            success: vec![op(Request::RequestDeleteRange(delete))],
            failure: Vec::new(),
        }
    }
}

impl Drop for Candidate {
    fn drop(&mut self) {
        if self.is_kept {
            return;
        }
        let Ok(runtime) = Handle::try_current() else { return };
        let (call, request) = (self.call.clone(), self.withdrawal());
        drop(runtime.spawn(async move { call.replica.txn(&call.caller, request).await }));
    }
}

async fn enter(call: Call, prefix: Bytes, lease: i64, value: Bytes) -> Result<Candidate, Error> {
    let call = call.for_stream().await?;
    let lease = lease_or_new(&*call.replica, &call.caller, lease).await?;
    let key = key(&prefix, lease);
    let put = PutRequest { key: key.clone(), value, lease, ..PutRequest::default() };
    let own = RangeRequest { key: key.clone(), ..RangeRequest::default() };
    let first = by_creation(&prefix, SortOrder::Ascend);
    let request = TxnRequest {
        compare: vec![created_at(key.clone(), 0)],
        success: vec![op(Request::RequestPut(put)), op(Request::RequestRange(first.clone()))],
        failure: vec![op(Request::RequestRange(own)), op(Request::RequestRange(first))],
    };
    let entered = call.complete(call.replica.txn(&call.caller, request)).await;
    if let Err(Error::AppliedWithoutResponse(_)) = &entered {
        // The key would block other candidates until its lease expires.
        let delete = DeleteRangeRequest { key: key.clone(), ..DeleteRangeRequest::default() };
        let _ended = call.replica.delete_range(&call.caller, delete).await;
    }
    let TxnResponse { header, succeeded, responses } = entered?;
    let header = header.unwrap_or_default();
    let mut pairs = responses.into_iter().map(first_pair);
    let (own, first) = (pairs.next().flatten(), pairs.next().flatten());
    let found = own.filter(|_| !succeeded);
    let revision = found.as_ref().map_or(header.revision, |pair| pair.create_revision);
    let is_first = first.is_none_or(|pair| pair.create_revision == revision);
    Ok(Candidate { call, prefix, key, lease, revision, header, is_first, found, is_kept: false })
}

/// Returns the lease of the client, or grants a new one.
///
/// # Errors
/// The errors of granting a lease.
pub(crate) async fn lease_or_new(replica: &dyn Replica, caller: &Caller, lease: i64) -> Result<i64, Error> {
    if lease != 0 {
        return Ok(lease);
    }
    Ok(replica.lease_grant(caller, LeaseGrantRequest { ttl: LEASE_SECONDS, id: 0 }).await?.id)
}

/// Returns the prefix of all keys of `name`.
pub(crate) fn prefix(name: &[u8]) -> Bytes {
    [name, b"/"].concat().into()
}

/// Returns the key for a lease. It ends with the id of the lease in hexadecimal, in Go's format.
fn key(prefix: &[u8], lease: i64) -> Bytes {
    let sign = if lease < 0 { "-" } else { "" };
    [prefix, format!("{sign}{:x}", lease.unsigned_abs()).as_bytes()].concat().into()
}

/// Returns a request for the first or last key with a prefix, in the order of creation.
pub(crate) fn by_creation(prefix: &Bytes, order: SortOrder) -> RangeRequest {
    RangeRequest {
        key: prefix.clone(),
        range_end: prefix_end(prefix),
        limit: 1,
        sort_order: order as i32,
        sort_target: SortTarget::Create as i32,
        ..RangeRequest::default()
    }
}

/// Returns a compare that is satisfied if the key was created at `revision`. 0 means that the key must not exist.
pub(crate) fn created_at(key: Bytes, revision: i64) -> Compare {
    Compare {
        result: CompareResult::Equal as i32,
        target: CompareTarget::Create as i32,
        key,
        target_union: Some(TargetUnion::CreateRevision(revision)),
        ..Compare::default()
    }
}

pub(crate) fn op(request: Request) -> RequestOp {
    RequestOp { request: Some(request) }
}

fn first_pair(response: ResponseOp) -> Option<KeyValue> {
    match response.response {
        Some(Response::ResponseRange(range)) => range.kvs.into_iter().next(),
        _ => None,
    }
}

/// Returns a watch for the deletion of a key.
fn deletion(key: Bytes, start_revision: i64) -> Watch {
    let filters = Filters { no_put: true, no_delete: false };
    Watch { key, start_revision, filters, ..Watch::default() }
}

/// Adds a watcher to a stream of this process.
///
/// # Errors
/// `TooManyRequests` if the member has reached its limit of watchers.
pub(crate) fn watch(stream: &Stream, watch: Watch) -> Result<i64, Error> {
    stream.watch(watch).map_err(|_| Error::TooManyRequests)
}

/// A message for a watcher of this process.
pub(crate) enum WatchMessage {
    Changes(Events),
    /// The watcher with this id was removed, because its start revision is compacted.
    Compacted(i64),
}

/// Returns the next message. Waits if there is none.
///
/// # Errors
/// `Stopped` if the member stops.
pub(crate) async fn next(stream: &Stream, batch: &mut VecDeque<Watched>) -> Result<WatchMessage, Error> {
    loop {
        match batch.pop_front() {
            Some(Watched::Events(events)) => return Ok(WatchMessage::Changes(events)),
            Some(Watched::Compacted { id, .. }) => return Ok(WatchMessage::Compacted(id)),
            Some(_) => {}
            None => *batch = stream.batch().await.map_err(|_| Error::Stopped)?,
        }
    }
}

/// Waits until the key of one of two watchers is deleted. Returns the id of this watcher, or `None` if the start
/// revision of a watcher is compacted.
async fn next_deletion(stream: &Stream, own: i64, awaited: i64) -> Result<Option<i64>, Error> {
    let mut batch = VecDeque::new();
    let mut deleted = None;
    loop {
        match next(stream, &mut batch).await? {
            // Events of a cancelled watcher are ignored.
            WatchMessage::Changes(events) if ![own, awaited].contains(&events.id) => {}
            WatchMessage::Changes(events) => {
                debug_assert!(events.events.iter().all(|event| is_deletion(event.message())));
                deleted = deleted.filter(|id| *id == own).or(Some(events.id));
            }
            WatchMessage::Compacted(id) if [own, awaited].contains(&id) => return Ok(None),
            WatchMessage::Compacted(_) => {}
        }
        // All messages that arrived together are processed, because the deletion of the candidate's own key has
        // priority.
        if batch.is_empty() && deleted.is_some() {
            return Ok(deleted);
        }
    }
}

pub(crate) fn is_deletion(event: &etcd_proto::mvccpb::Event) -> bool {
    event.r#type == EventType::Delete as i32
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn keys_are_those_of_etcds_clients() {
        let check = |name: &str, lease, expected: &str| {
            let prefix = prefix(name.as_bytes());
            assert_eq!(key(&prefix, lease), expected);
            let below = by_creation(&prefix, SortOrder::Ascend);
            assert!(below.key <= expected && expected < below.range_end, "{name} {lease}");
        };
        check("my", 0x7c, "my/7c");
        check("", 1, "/1");
        check("a/", i64::MAX, "a//7fffffffffffffff");
        check("n", -0x10, "n/-10");
        assert_eq!(prefix_end(b"my/"), "my0");
    }
}
