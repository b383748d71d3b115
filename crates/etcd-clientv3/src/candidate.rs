//! Candidates for locks and elections.

use bytes::Bytes;
use etcd_proto::etcdserverpb::compare::{CompareResult, CompareTarget, TargetUnion};
use etcd_proto::etcdserverpb::range_request::{SortOrder, SortTarget};
use etcd_proto::etcdserverpb::request_op::Request;
use etcd_proto::etcdserverpb::{
    Compare, DeleteRangeRequest, PutRequest, RangeRequest, RangeResponse, RequestOp, TxnRequest, TxnResponse,
    WatchCreateRequest,
};
use etcd_proto::keys::prefix_end;
use etcd_proto::mvccpb::event::EventType;

use crate::table::Kind;
use crate::watch::CLOSED;
use crate::{Call, CallError, Client, Session, calls};

/// The transaction that creates the key does nothing if the key exists, so it may be repeated.
const CREATE: Call<TxnRequest, TxnResponse> = Call::new(calls::TXN.path, Kind::Repeatable);

/// A key that waits for a lock or an election, or holds it.
///
/// The key is below the name of the lock, and attached to a lease. The oldest key holds the lock. The others wait
/// until all older keys are deleted. etcd's own client does the same, so both can compete for the same lock.
///
/// All methods have the errors of [`Client::call_without_limit`].
#[derive(Debug)]
pub struct Candidate {
    pub(crate) client: Client,
    prefix: Bytes,
    /// The name, a slash, and the id of the lease.
    pub key: Bytes,
    /// The create revision of the key.
    pub revision: i64,
}

impl Candidate {
    /// Returns the prefix of all candidates for `name`.
    pub fn prefix_of(name: &[u8]) -> Bytes {
        [name, b"/"].concat().into()
    }

    /// Creates a key below `name`. A session has only one key for each name.
    pub async fn create(
        client: &Client,
        session: &Session,
        name: &[u8],
        value: Bytes,
    ) -> Result<Self, CallError> {
        let (prefix, lease) = (Self::prefix_of(name), session.lease());
        let key = Bytes::from([&prefix[..], format!("{lease:x}").as_bytes()].concat());
        let put = PutRequest { key: key.clone(), value, lease, ..PutRequest::default() };
        let response =
            client.call_without_limit(&CREATE, write_if(&key, 0, Request::RequestPut(put))).await?;
        let revision = response.header.unwrap_or_default().revision;
        let mut candidate = Self { client: client.clone(), prefix, key, revision };
        if !response.succeeded {
            candidate.revision =
                candidate.read().await?.kvs.first().map_or(revision, |kv| kv.create_revision);
        }
        Ok(candidate)
    }

    /// Waits until there is no older key. Returns whether there was one. The own key may have expired meanwhile.
    pub async fn wait(&self) -> Result<bool, CallError> {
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
            match self.until_deleted(older.key.clone(), response.header.unwrap_or_default().revision).await {
                // After a compaction, the next read shows whether the key still exists.
                Ok(()) | Err(CallError::Compacted { .. }) => {}
                Err(CallError::WatchCanceled(reason)) if reason == CLOSED => {
                    return Err(CallError::WatchCanceled("lost watcher waiting for delete".to_owned()));
                }
                Err(error) => return Err(error),
            }
        }
    }

    /// Reads the current state of the key. There is no pair if the key was deleted.
    pub async fn read(&self) -> Result<RangeResponse, CallError> {
        let request = RangeRequest { key: self.key.clone(), ..RangeRequest::default() };
        self.client.call_without_limit(&calls::RANGE, request).await
    }

    /// Deletes the key, so that the next candidate gets the lock.
    pub async fn resign(&self) -> Result<(), CallError> {
        let delete = DeleteRangeRequest { key: self.key.clone(), ..DeleteRangeRequest::default() };
        let request = write_if(&self.key, self.revision, Request::RequestDeleteRange(delete));
        self.client.call_without_limit(&calls::TXN, request).await.map(drop)
    }

    /// Waits until a key is deleted. It existed at the revision `seen`.
    async fn until_deleted(&self, key: Bytes, seen: i64) -> Result<(), CallError> {
        let request = WatchCreateRequest { key, start_revision: seen + 1, ..WatchCreateRequest::default() };
        let mut watch = self.client.watch(request).await?;
        while !watch.next().await?.events.iter().any(|event| event.r#type() == EventType::Delete) {}
        Ok(())
    }
}

/// Returns a transaction that executes `request` if `key` has this create revision. 0 means that it must not exist.
fn write_if(key: &Bytes, created: i64, request: Request) -> TxnRequest {
    let compare = Compare {
        result: CompareResult::Equal as i32,
        target: CompareTarget::Create as i32,
        key: key.clone(),
        range_end: Bytes::new(),
        target_union: Some(TargetUnion::CreateRevision(created)),
    };
    TxnRequest {
        compare: vec![compare],
        success: vec![RequestOp { request: Some(request) }],
        failure: Vec::new(),
    }
}
