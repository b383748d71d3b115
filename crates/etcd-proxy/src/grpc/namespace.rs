//! A prefix that all keys of the clients get (`--namespace`).
//!
//! Clients see only keys with this prefix, and see them without it. This includes the keys of locks and elections.

use bytes::{Bytes, BytesMut};
use etcd_proto::etcdserverpb::request_op::Request;
use etcd_proto::etcdserverpb::response_op::Response;
use etcd_proto::etcdserverpb::{
    CompactionRequest, CompactionResponse, DeleteRangeRequest, DeleteRangeResponse, LeaseRevokeRequest,
    LeaseRevokeResponse, LeaseTimeToLiveRequest, LeaseTimeToLiveResponse, PutRequest, PutResponse,
    RangeRequest, RangeResponse, RangeStreamResponse, RequestOp, TxnRequest, TxnResponse, WatchCreateRequest,
    WatchResponse,
};
use etcd_proto::keys::{OPEN_END, prefix_end};
use etcd_proto::mvccpb::KeyValue;
use etcd_proto::v3electionpb::{
    CampaignRequest, CampaignResponse, LeaderKey, LeaderRequest, LeaderResponse, ProclaimRequest,
    ProclaimResponse, ResignRequest, ResignResponse,
};
use etcd_proto::v3lockpb::{LockRequest, LockResponse, UnlockRequest, UnlockResponse};
use tonic::Status;

/// The prefix. If it is empty, nothing changes.
#[derive(Debug, Clone, Default)]
pub(super) struct Namespace(Bytes);

impl Namespace {
    pub(super) fn new(prefix: &str) -> Self {
        Self(Bytes::copy_from_slice(prefix.as_bytes()))
    }

    /// Returns a prefix inside of this one.
    pub(super) fn within(&self, prefix: &str) -> Self {
        Self(self.with(&Bytes::copy_from_slice(prefix.as_bytes())))
    }

    pub(super) const fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// Adds the prefix to a key.
    pub(super) fn add(&self, key: &mut Bytes) {
        if !self.is_empty() {
            let mut whole = BytesMut::with_capacity(self.0.len() + key.len());
            whole.extend_from_slice(&self.0);
            whole.extend_from_slice(key);
            *key = whole.freeze();
        }
    }

    /// Returns a key with the prefix.
    pub(super) fn with(&self, key: &Bytes) -> Bytes {
        let mut key = key.clone();
        self.add(&mut key);
        key
    }

    /// Returns a key without the prefix, or `None` if the key is outside of the namespace.
    pub(super) fn without(&self, key: &Bytes) -> Option<Bytes> {
        let mut key = key.clone();
        self.remove(&mut key).then_some(key)
    }

    /// Moves a range into the namespace. A range without an end then ends with the namespace.
    pub(super) fn add_to_range(&self, key: &mut Bytes, end: &mut Bytes) {
        if self.is_empty() {
            return;
        }
        self.add(key);
        if *end == OPEN_END {
            *end = prefix_end(&self.0);
        } else if !end.is_empty() {
            self.add(end);
        }
    }

    /// Removes the prefix from a key. Returns false if the key is outside of the namespace.
    pub(super) fn remove(&self, key: &mut Bytes) -> bool {
        let is_inside = key.starts_with(&self.0);
        if is_inside {
            *key = key.slice(self.0.len()..);
        }
        is_inside
    }

    pub(super) fn remove_from<'a>(&self, pairs: impl IntoIterator<Item = &'a mut KeyValue>) {
        for pair in pairs {
            // All keys in a response are inside, because all requests are.
            self.remove(&mut pair.key);
        }
    }
}

/// A request with keys.
pub(super) trait Enter {
    /// Adds the prefix to all keys.
    ///
    /// # Errors
    /// If a key is empty. With the prefix, the member would accept it.
    fn enter(&mut self, namespace: &Namespace) -> Result<(), Status>;
}

/// A response with keys.
pub(super) trait Leave {
    /// Removes the prefix from all keys.
    fn leave(&mut self, namespace: &Namespace);
}

fn check(key: &Bytes) -> Result<(), Status> {
    if key.is_empty() { Err(Status::invalid_argument("etcdserver: key is not provided")) } else { Ok(()) }
}

impl Enter for RangeRequest {
    fn enter(&mut self, namespace: &Namespace) -> Result<(), Status> {
        check(&self.key)?;
        namespace.add_to_range(&mut self.key, &mut self.range_end);
        Ok(())
    }
}

impl Enter for PutRequest {
    fn enter(&mut self, namespace: &Namespace) -> Result<(), Status> {
        check(&self.key)?;
        namespace.add(&mut self.key);
        Ok(())
    }
}

impl Enter for DeleteRangeRequest {
    fn enter(&mut self, namespace: &Namespace) -> Result<(), Status> {
        check(&self.key)?;
        namespace.add_to_range(&mut self.key, &mut self.range_end);
        Ok(())
    }
}

impl Enter for TxnRequest {
    fn enter(&mut self, namespace: &Namespace) -> Result<(), Status> {
        for compare in &mut self.compare {
            check(&compare.key)?;
            namespace.add_to_range(&mut compare.key, &mut compare.range_end);
        }
        self.success.iter_mut().chain(&mut self.failure).try_for_each(|operation| operation.enter(namespace))
    }
}

impl Enter for RequestOp {
    fn enter(&mut self, namespace: &Namespace) -> Result<(), Status> {
        match &mut self.request {
            Some(Request::RequestRange(request)) => request.enter(namespace),
            Some(Request::RequestPut(request)) => request.enter(namespace),
            Some(Request::RequestDeleteRange(request)) => request.enter(namespace),
            Some(Request::RequestTxn(request)) => request.enter(namespace),
            None => Ok(()),
        }
    }
}

impl Leave for RangeResponse {
    fn leave(&mut self, namespace: &Namespace) {
        namespace.remove_from(&mut self.kvs);
    }
}

impl Leave for RangeStreamResponse {
    fn leave(&mut self, namespace: &Namespace) {
        self.range_response.iter_mut().for_each(|response| response.leave(namespace));
    }
}

impl Leave for PutResponse {
    fn leave(&mut self, namespace: &Namespace) {
        namespace.remove_from(&mut self.prev_kv);
    }
}

impl Leave for DeleteRangeResponse {
    fn leave(&mut self, namespace: &Namespace) {
        namespace.remove_from(&mut self.prev_kvs);
    }
}

impl Leave for TxnResponse {
    fn leave(&mut self, namespace: &Namespace) {
        for response in self.responses.iter_mut().filter_map(|response| response.response.as_mut()) {
            match response {
                Response::ResponseRange(response) => response.leave(namespace),
                Response::ResponsePut(response) => response.leave(namespace),
                Response::ResponseDeleteRange(response) => response.leave(namespace),
                Response::ResponseTxn(response) => response.leave(namespace),
            }
        }
    }
}

impl Enter for WatchCreateRequest {
    /// An empty key means the first key.
    fn enter(&mut self, namespace: &Namespace) -> Result<(), Status> {
        if self.key.is_empty() {
            self.key = Bytes::from_static(b"\0");
        }
        namespace.add_to_range(&mut self.key, &mut self.range_end);
        Ok(())
    }
}

impl Leave for WatchResponse {
    fn leave(&mut self, namespace: &Namespace) {
        for event in &mut self.events {
            namespace.remove_from(event.kv.iter_mut().chain(&mut event.prev_kv));
        }
    }
}

impl Leave for LeaseTimeToLiveResponse {
    /// A lease may have keys outside of the namespace, too.
    fn leave(&mut self, namespace: &Namespace) {
        self.keys.retain_mut(|key| namespace.remove(key));
    }
}

/// Requests whose only keys are in one field.
macro_rules! enter {
    ($($request:ty, $field:ident;)*) => {
        $(impl Enter for $request {
            fn enter(&mut self, namespace: &Namespace) -> Result<(), Status> {
                namespace.add(&mut self.$field);
                Ok(())
            }
        })*
    };
}

enter! {
    LockRequest, name;
    UnlockRequest, key;
    CampaignRequest, name;
    LeaderRequest, name;
}

impl Enter for ProclaimRequest {
    fn enter(&mut self, namespace: &Namespace) -> Result<(), Status> {
        self.leader.iter_mut().for_each(|leader| add_to_leader(namespace, leader));
        Ok(())
    }
}

impl Enter for ResignRequest {
    fn enter(&mut self, namespace: &Namespace) -> Result<(), Status> {
        self.leader.iter_mut().for_each(|leader| add_to_leader(namespace, leader));
        Ok(())
    }
}

fn add_to_leader(namespace: &Namespace, leader: &mut LeaderKey) {
    namespace.add(&mut leader.name);
    namespace.add(&mut leader.key);
}

impl Leave for LockResponse {
    fn leave(&mut self, namespace: &Namespace) {
        namespace.remove(&mut self.key);
    }
}

impl Leave for CampaignResponse {
    fn leave(&mut self, namespace: &Namespace) {
        if let Some(leader) = &mut self.leader {
            namespace.remove(&mut leader.name);
            namespace.remove(&mut leader.key);
        }
    }
}

impl Leave for LeaderResponse {
    fn leave(&mut self, namespace: &Namespace) {
        namespace.remove_from(&mut self.kv);
    }
}

/// Requests and responses without keys.
macro_rules! without_keys {
    ($($request:ty)*; $($response:ty)*) => {
        $(impl Enter for $request {
            fn enter(&mut self, _: &Namespace) -> Result<(), Status> {
                Ok(())
            }
        })*
        $(impl Leave for $response {
            fn leave(&mut self, _: &Namespace) {}
        })*
    };
}

without_keys! {
    CompactionRequest LeaseRevokeRequest LeaseTimeToLiveRequest;
    CompactionResponse LeaseRevokeResponse UnlockResponse ProclaimResponse ResignResponse
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn ranges_stay_in_the_namespace() {
        for (prefix, key, end, expected) in [
            ("a/", "k", "", ("a/k", "")),
            ("a/", "k", "l", ("a/k", "a/l")),
            ("a/", "\0", "\0", ("a/\0", "a0")),
            ("", "k", "\0", ("k", "\0")),
        ] {
            let mut range =
                RangeRequest { key: key.into(), range_end: end.into(), ..RangeRequest::default() };
            range.enter(&Namespace::new(prefix)).unwrap();
            assert_eq!(
                (range.key, range.range_end),
                (expected.0.into(), expected.1.into()),
                "{prefix} {key}"
            );
        }
        assert_eq!(prefix_end(b"a\xff"), "b");
        assert_eq!(prefix_end(b"\xff"), "\0");
        let empty = RangeRequest::default().enter(&Namespace::new("a/")).unwrap_err();
        assert_eq!(empty.message(), "etcdserver: key is not provided");
    }

    #[test]
    fn transactions_are_moved_with_all_operations() {
        let put = PutRequest { key: "k".into(), ..PutRequest::default() };
        let operation = |request| RequestOp { request: Some(request) };
        let inner =
            TxnRequest { success: vec![operation(Request::RequestPut(put))], ..TxnRequest::default() };
        let mut txn =
            TxnRequest { failure: vec![operation(Request::RequestTxn(inner))], ..TxnRequest::default() };
        txn.enter(&Namespace::new("a/")).unwrap();
        let Some(Request::RequestTxn(inner)) = &txn.failure[0].request else { panic!("{txn:?}") };
        let Some(Request::RequestPut(put)) = &inner.success[0].request else { panic!("{txn:?}") };
        assert_eq!(put.key, "a/k");
    }
}
