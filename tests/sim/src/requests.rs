//! The requests of clients, and those with which members publish themselves.

use bytes::Bytes;
use etcd_apply::Request;
use etcd_proto::etcdserverpb::compare::{CompareResult, CompareTarget, TargetUnion};
use etcd_proto::etcdserverpb::request_op::Request as Operation;
use etcd_proto::etcdserverpb::{
    CompactionRequest, Compare, DeleteRangeRequest, LeaseGrantRequest, LeaseRevokeRequest, PutRequest,
    RangeRequest, RequestOp, TxnRequest,
};
use etcd_proto::membershippb::{Attributes, ClusterMemberAttrSetRequest};

use crate::rng::Rng;

/// The beginning of all keys.
pub(crate) const KEY_PREFIX: &str = "key-";

/// Keys and leases are few, so that requests meet each other.
const KEYS: u64 = 16;
pub(crate) const LEASES: u64 = 4;

/// Returns a random write. Some fail, for example because their lease is revoked. `index` is the applied index.
pub(crate) fn write(rng: &mut Rng, index: u64) -> Request {
    match rng.below(100) {
        0..60 => Request::Put(put(rng)),
        60..70 => Request::DeleteRange(delete(rng)),
        70..88 => Request::Txn(txn(rng)),
        88..95 => Request::LeaseGrant(LeaseGrantRequest { ttl: 60, id: lease(rng) }),
        95..99 => Request::LeaseRevoke(LeaseRevokeRequest { id: lease(rng) }),
        // More than half of the entries make a revision, so this one usually exists.
        _ => Request::Compaction(CompactionRequest { revision: 1 + index.cast_signed() / 2, physical: true }),
    }
}

/// Returns a read of some keys. `number` chooses them.
pub(crate) fn read(number: u64) -> RangeRequest {
    RangeRequest { key: key(number % KEYS), range_end: key(number % KEYS + 3), ..RangeRequest::default() }
}

pub(crate) fn publication(member_id: u64) -> Request {
    let attributes =
        Attributes { name: format!("m{member_id}"), client_urls: vec![format!("http://client-{member_id}")] };
    Request::ClusterMemberAttrSet(ClusterMemberAttrSetRequest {
        member_id,
        member_attributes: Some(attributes),
    })
}

fn put(rng: &mut Rng) -> PutRequest {
    let lease = if rng.chance(200) { lease(rng) } else { 0 };
    let (key, value) = (key(rng.below(KEYS)), value(rng));
    PutRequest { key, value, lease, prev_kv: rng.chance(300), ..PutRequest::default() }
}

fn delete(rng: &mut Rng) -> DeleteRangeRequest {
    let first = rng.below(KEYS);
    DeleteRangeRequest { key: key(first), range_end: key(first + 1 + rng.below(3)), prev_kv: true }
}

fn txn(rng: &mut Rng) -> TxnRequest {
    let compare = Compare {
        result: CompareResult::Less.into(),
        target: CompareTarget::Value.into(),
        key: key(rng.below(KEYS)),
        range_end: Bytes::new(),
        target_union: Some(TargetUnion::Value(Bytes::from_static(&[0x80]))),
    };
    let success = [Operation::RequestPut(put(rng)), Operation::RequestRange(read(rng.next()))];
    let failure = [Operation::RequestRange(read(rng.next())), Operation::RequestDeleteRange(delete(rng))];
    let [success, failure] =
        [success, failure].map(|list| list.map(|request| RequestOp { request: Some(request) }).to_vec());
    TxnRequest { compare: vec![compare], success, failure }
}

/// The size varies, so that records cross the boundaries of sectors and segments. A large value goes to a segment of the
/// database. Its zeros fill a sector of the log, which then looks like one that a power failure has lost.
fn value(rng: &mut Rng) -> Bytes {
    let mut value = rng.next().to_be_bytes().to_vec();
    let (length, byte) = if rng.chance(40) { (1100, 0) } else { (8 + rng.below(300), 0xa5) };
    value.resize(usize::try_from(length).unwrap_or(0), byte);
    value.into()
}

fn key(number: u64) -> Bytes {
    format!("{KEY_PREFIX}{number:02}").into()
}

fn lease(rng: &mut Rng) -> i64 {
    (1 + rng.below(LEASES)).cast_signed()
}
