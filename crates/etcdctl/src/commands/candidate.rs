//! Candidates for locks and elections.
//!
//! A candidate is a key below the name of the lock, attached to a lease. The oldest key holds the lock. The
//! others wait until all older keys are deleted. etcd's own client does the same, so both can compete for the
//! same lock.

use etcd_proto::keys::prefix_end;
use bytes::Bytes;
use etcd_proto::etcdserverpb::compare::{CompareResult, CompareTarget, TargetUnion};
use etcd_proto::etcdserverpb::range_request::{SortOrder, SortTarget};
use etcd_proto::etcdserverpb::request_op::Request;
use etcd_proto::etcdserverpb::{
    Compare, DeleteRangeRequest, LeaseGrantRequest, PutRequest, RangeRequest, RangeResponse, RequestOp,
    TxnRequest, TxnResponse, WatchCreateRequest, WatchResponse,
};
use etcd_proto::mvccpb::event::EventType;
use tokio::task::JoinHandle;

use crate::client::{CallError, Client, KeepAlive, WatchUpdate, Watches, calls};

/// A lease that is renewed until this is dropped.
pub(super) struct Session {
    pub(super) lease: i64,
    renewals: JoinHandle<()>,
}

impl Session {
    pub(super) async fn open(client: &Client, ttl: i64) -> Result<Self, CallError> {
        let lease =
            client.call_without_limit(&calls::LEASE_GRANT, LeaseGrantRequest { ttl, id: 0 }).await?.id;
        let renewals = tokio::spawn(KeepAlive::new(client.clone(), lease).until_lost());
        Ok(Self { lease, renewals })
    }

    /// Waits until the lease is lost. Cancel safety: it can be called again.
    pub(super) async fn lost(&mut self) {
        // The task is only aborted when this is dropped.
        let _ended = (&mut self.renewals).await;
    }
}

impl Drop for Session {
    fn drop(&mut self) {
        self.renewals.abort();
    }
}

/// A key that waits for the lock or holds it.
pub(super) struct Candidate {
    client: Client,
    prefix: Bytes,
    pub(super) key: Bytes,
    /// The create revision of the key.
    pub(super) revision: i64,
}

impl Candidate {
    /// Creates a key below `name`.
    pub(super) async fn create(
        client: &Client,
        session: &Session,
        name: &[u8],
        value: Bytes,
    ) -> Result<Self, CallError> {
        let prefix = prefix_of(name);
        let key = Bytes::from([&prefix[..], format!("{:x}", session.lease).as_bytes()].concat());
        let put = PutRequest { key: key.clone(), value, lease: session.lease, ..PutRequest::default() };
        // The lease is new, so the key should not exist. If it exists, the request was sent twice.
        let response = write_if(client, &key, 0, Request::RequestPut(put)).await?;
        let mut candidate = Self { client: client.clone(), prefix, key, revision: revision(&response) };
        if !response.succeeded {
            let mine = candidate.read().await?;
            candidate.revision = mine.kvs.first().map_or(candidate.revision, |kv| kv.create_revision);
        }
        Ok(candidate)
    }

    /// Waits until there is no older key. Returns whether there was one.
    pub(super) async fn wait(&self) -> Result<bool, CallError> {
        let mut has_waited = false;
        loop {
            let request = RangeRequest {
                key: self.prefix.clone(),
                range_end: prefix_end(&self.prefix),
                limit: 1,
                sort_order: SortOrder::Descend as i32,
                sort_target: SortTarget::Create as i32,
                max_create_revision: self.revision - 1,
                ..RangeRequest::default()
            };
            let response = self.client.call_without_limit(&calls::RANGE, request).await?;
            let Some(older) = response.kvs.first() else { return Ok(has_waited) };
            has_waited = true;
            let seen = response.header.map_or(0, |header| header.revision);
            until_deleted(&self.client, older.key.clone(), seen).await?;
        }
    }

    /// Reads the current state of the key. There is no pair if the key was deleted.
    pub(super) async fn read(&self) -> Result<RangeResponse, CallError> {
        let request = RangeRequest { key: self.key.clone(), ..RangeRequest::default() };
        self.client.call_without_limit(&calls::RANGE, request).await
    }

    /// Deletes the key, so that the next candidate gets the lock.
    pub(super) async fn resign(&self) -> Result<(), CallError> {
        let delete = DeleteRangeRequest { key: self.key.clone(), ..DeleteRangeRequest::default() };
        write_if(&self.client, &self.key, self.revision, Request::RequestDeleteRange(delete)).await.map(drop)
    }
}

/// Returns the prefix of all candidates for `name`.
pub(super) fn prefix_of(name: &[u8]) -> Bytes {
    [name, b"/"].concat().into()
}

/// Executes a request if `key` has this create revision. 0 means that the key must not exist.
async fn write_if(
    client: &Client,
    key: &Bytes,
    created: i64,
    request: Request,
) -> Result<TxnResponse, CallError> {
    let compare = Compare {
        result: CompareResult::Equal as i32,
        target: CompareTarget::Create as i32,
        key: key.clone(),
        range_end: Bytes::new(),
        target_union: Some(TargetUnion::CreateRevision(created)),
    };
    let success = vec![RequestOp { request: Some(request) }];
    let request = TxnRequest { compare: vec![compare], success, failure: Vec::new() };
    client.call_without_limit(&calls::TXN, request).await
}

fn revision(response: &TxnResponse) -> i64 {
    response.header.as_ref().map_or(0, |header| header.revision)
}

/// Waits until a key is deleted. It existed at the revision `seen`.
async fn until_deleted(client: &Client, key: Bytes, seen: i64) -> Result<(), CallError> {
    let mut watches = Watches::new(client.clone());
    watches.add(WatchCreateRequest { key, start_revision: seen + 1, ..WatchCreateRequest::default() }).await;
    loop {
        let response = news(watches.next().await.1)?;
        if response.events.iter().any(|event| event.r#type == EventType::Delete as i32) {
            return Ok(());
        }
    }
}

/// Returns the response of a watcher, or an error if the watcher has ended.
pub(super) fn news(update: WatchUpdate) -> Result<WatchResponse, CallError> {
    match update {
        WatchUpdate::Response(response) => Ok(response),
        WatchUpdate::Canceled(_, reason) => Err(CallError::Local(reason)),
        WatchUpdate::Closed => Err(CallError::Local("lost watcher waiting for delete".to_owned())),
    }
}
