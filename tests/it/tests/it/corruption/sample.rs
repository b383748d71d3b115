//! The keys whose rows are damaged. They are written once, before the load begins, so each member must always return
//! exactly these.

use std::sync::LazyLock;
use std::time::Duration;

use bytes::Bytes;
use etcd_it::DEADLINE;
use etcd_proto::etcdserverpb::compare::{CompareResult, CompareTarget, TargetUnion};
use etcd_proto::etcdserverpb::kv_client::KvClient;
use etcd_proto::etcdserverpb::request_op::Request;
use etcd_proto::etcdserverpb::{
    Compare, DeleteRangeRequest, PutRequest, RangeRequest, RequestOp, TxnRequest,
};
use etcd_proto::mvccpb::KeyValue;
use etcd_testkit::wait_until;
use rand::rngs::StdRng;
use rand::{RngCore as _, SeedableRng as _};
use tokio::runtime::Runtime;
use tonic::transport::{Channel, Endpoint};
use tonic::{Code, Status};

use super::layout::PAGE;

/// The range of all keys.
pub(super) const RANGE: [&str; 2] = ["sample/", "sample0"];
pub(super) const LARGE_KEY: &str = "sample/large";
/// A key, and the beginning of a value. The pages of their rows only have rows of the sample.
pub(super) const SMALL_KEY: &str = "sample/small/0300";
pub(super) const SMALL_VALUE: &str = "the value 0500";

/// The number of small values. They need more leaves than one inner page can point to.
const SMALL: usize = 1200;
/// The timeout of a request that is repeated.
const PATIENCE: Duration = Duration::from_secs(10);

/// A value that is stored in a segment, and does not compress.
pub(super) static LARGE: LazyLock<Bytes> = LazyLock::new(|| {
    let mut value = vec![0; 5 * PAGE];
    StdRng::seed_from_u64(1).fill_bytes(&mut value);
    value.into()
});

/// All pairs, sorted.
static PAIRS: LazyLock<Vec<(Bytes, Bytes)>> = LazyLock::new(|| {
    let small = |number| {
        (format!("sample/small/{number:04}").into(), format!("the value {number:04}{:.<400}", "").into())
    };
    std::iter::once((LARGE_KEY.into(), LARGE.clone())).chain((0..SMALL).map(small)).collect()
});

/// Returns some bytes from the middle of the large value.
pub(super) fn middle_of_large() -> &'static [u8] {
    &LARGE[2 * PAGE..][..16]
}

/// Returns the number of keys.
pub(super) fn count() -> usize {
    PAIRS.len()
}

/// Returns a new connection. Must be called in a runtime.
pub(super) fn connect(url: &str, timeout: Duration) -> Channel {
    Endpoint::from_shared(url.to_owned()).unwrap().timeout(timeout).connect_lazy()
}

/// Writes all keys, each exactly once.
pub(super) fn write(runtime: &Runtime, url: &str) {
    for pairs in PAIRS.chunks(100) {
        let is_new = equal(pairs[0].0.clone(), CompareTarget::Version, TargetUnion::Version(0));
        let success = pairs.iter().cloned().map(|(key, value)| put(key, value)).collect();
        commit(runtime, url, &TxnRequest { compare: vec![is_new], success, failure: Vec::new() });
    }
}

/// Adds an entry with `size` more bytes to the log. It needs no row, and creates no revision.
pub(super) fn append_entry(runtime: &Runtime, url: &str, size: usize) {
    let failure = vec![put("never".into(), vec![b'x'; size].into())];
    commit(runtime, url, &TxnRequest { failure, ..TxnRequest::default() });
}

/// Lets all members compare the large value and a small one. Only a member with wrong data creates a revision.
pub(super) fn compare(runtime: &Runtime, url: &str) {
    let compared = PAIRS.iter().filter(|(key, value)| {
        key == LARGE_KEY || key == SMALL_KEY || value.starts_with(SMALL_VALUE.as_bytes())
    });
    let compare =
        compared.cloned().map(|(key, value)| equal(key, CompareTarget::Value, TargetUnion::Value(value)));
    let delete = DeleteRangeRequest { key: "never".into(), ..DeleteRangeRequest::default() };
    let txn = TxnRequest {
        compare: compare.collect(),
        success: vec![RequestOp { request: Some(Request::RequestDeleteRange(delete)) }],
        failure: vec![put("sample/wrong branch".into(), Bytes::new())],
    };
    assert!(commit(runtime, url, &txn), "{url} has taken the wrong branch");
}

/// Reads all keys from a member, and checks them. An error must be one after which clients try another member.
pub(super) async fn read(url: &str, serializable: bool) -> Result<(), Status> {
    let [key, range_end] = RANGE.map(Bytes::from);
    let request = RangeRequest { key, range_end, serializable, ..RangeRequest::default() };
    let response = KvClient::new(connect(url, PATIENCE)).range(request).await.inspect_err(|status| {
        let is_temporary =
            matches!(status.code(), Code::Unavailable | Code::DeadlineExceeded | Code::Cancelled);
        let is_refusal = status.message().starts_with("etcdserver:") && !status.message().contains("learner");
        assert!(is_temporary || !is_refusal, "{url}: {status:?}");
    })?;
    let pairs = response.into_inner().kvs;
    assert_eq!(pairs.len(), count(), "{url} has returned a wrong number of keys");
    assert_first(&pairs);
    Ok(())
}

/// Checks that these are the first pairs of the sample.
pub(super) fn assert_first(pairs: &[KeyValue]) {
    for (found, (key, value)) in pairs.iter().zip(PAIRS.iter()) {
        assert!(found.key == key && found.value == value && found.version == 1, "{key:?} is wrong");
    }
}

/// Repeats a transaction until it has a result. Returns whether its condition was true.
fn commit(runtime: &Runtime, url: &str, txn: &TxnRequest) -> bool {
    let response = wait_until("a transaction", DEADLINE, || {
        let send = async { KvClient::new(connect(url, PATIENCE)).txn(txn.clone()).await };
        runtime.block_on(send).map_err(|status| status.to_string())
    });
    response.unwrap().into_inner().succeeded
}

fn equal(key: Bytes, target: CompareTarget, to: TargetUnion) -> Compare {
    let (result, target) = (CompareResult::Equal.into(), target.into());
    Compare { result, target, key, target_union: Some(to), ..Compare::default() }
}

fn put(key: Bytes, value: Bytes) -> RequestOp {
    RequestOp { request: Some(Request::RequestPut(PutRequest { key, value, ..PutRequest::default() })) }
}
