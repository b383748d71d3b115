//! `--quota-backend-bytes`: the maximum size of the database.

use etcd_apply::Request;
use etcd_proto::etcdserverpb::{PutRequest, RequestOp, TxnRequest, request_op};
use tracing::info;

/// The default of etcd.
const DEFAULT: u64 = 2 << 30;

/// The size of a put in addition to its key and value.
const PUT_OVERHEAD: u64 = 256;

/// The maximum size of a member's database.
///
/// It limits the size that the file would have in Go's etcd after a defragmentation, so that members of both types reach
/// it with the same data: see [`etcd_storage::Storage::counted_size`].
///
/// # Source
/// etcd `server/storage/quota.go`.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Quota {
    flag: i64,
}

impl Quota {
    /// `flag` is the value of the flag. 0 means the default of etcd, and a negative value means no quota.
    pub const fn new(flag: i64) -> Self {
        Self { flag }
    }

    /// Logs the quota at the start of a member.
    pub(crate) fn log(self) {
        let quota_size_bytes = self.reported();
        match self.flag {
            ..0 => info!(quota_size_bytes, "disabled backend quota"),
            0 => info!(quota_size_bytes, "enabled backend quota with default value"),
            _ => info!(quota_size_bytes, "enabled backend quota"),
        }
    }

    /// Returns the quota in bytes, or `None` if there is no quota.
    pub fn limit(self) -> Option<u64> {
        match u64::try_from(self.flag) {
            Ok(0) => Some(DEFAULT),
            Ok(bytes) => Some(bytes),
            Err(_negative) => None,
        }
    }

    /// Returns the value for `Status`. It is negative if there is no quota.
    pub(crate) fn reported(self) -> i64 {
        self.limit().map_or(self.flag, |limit| i64::try_from(limit).unwrap_or(i64::MAX))
    }

    /// Returns whether a database of `size` bytes accepts the request. Requests that need no space are always
    /// accepted.
    pub(crate) fn admits(self, size: u64, request: &Request) -> bool {
        let Some(limit) = self.limit() else { return true };
        match cost(request) {
            0 => true,
            cost => size.saturating_add(cost) < limit,
        }
    }

    /// Returns whether a database of `size` bytes is full.
    pub(crate) fn is_full(self, size: u64) -> bool {
        self.limit().is_some_and(|limit| size.saturating_add(PUT_OVERHEAD) >= limit)
    }

    /// Returns whether there is enough space to clear the alarm. The limit is 10 % below the quota, so that the alarm
    /// does not change constantly.
    pub(crate) fn has_room(self, size: u64) -> bool {
        self.limit().is_none_or(|limit| size < limit - limit / 10)
    }
}

/// Returns the approximate size that the request adds to the database.
///
/// For a transaction, this is the size of its larger branch. Unlike in etcd, it includes nested transactions.
fn cost(request: &Request) -> u64 {
    match request {
        Request::Put(put) => cost_of_put(put),
        Request::Txn(txn) => cost_of_txn(txn),
        Request::LeaseGrant(_) => LEASE_OVERHEAD,
        Request::V2(v2) if request.needs_space() => PUT_OVERHEAD + v2.path.len() as u64 + v2.val.len() as u64,
        _ if request.needs_space() => PUT_OVERHEAD,
        _ => 0,
    }
}

/// Source: etcd `server/storage/quota.go` `leaseOverhead`.
const LEASE_OVERHEAD: u64 = 64;

fn cost_of_put(put: &PutRequest) -> u64 {
    PUT_OVERHEAD + put.key.len() as u64 + put.value.len() as u64
}

fn cost_of_txn(txn: &TxnRequest) -> u64 {
    let branch = |ops: &[RequestOp]| {
        ops.iter().fold(0, |sum, op| {
            sum + match &op.request {
                Some(request_op::Request::RequestPut(put)) => cost_of_put(put),
                Some(request_op::Request::RequestTxn(nested)) => cost_of_txn(nested),
                _ => 0,
            }
        })
    };
    branch(&txn.success).max(branch(&txn.failure))
}

#[cfg(test)]
mod tests {
    use etcd_proto::etcdserverpb::{CompactionRequest, DeleteRangeRequest};

    use super::*;

    fn put(key: &'static str, value: &'static str) -> PutRequest {
        PutRequest { key: key.into(), value: value.into(), ..PutRequest::default() }
    }

    fn op(put: PutRequest) -> RequestOp {
        RequestOp { request: Some(request_op::Request::RequestPut(put)) }
    }

    #[test]
    fn requests_without_cost_are_always_accepted() {
        let delete = RequestOp {
            request: Some(request_op::Request::RequestDeleteRange(DeleteRangeRequest::default())),
        };
        let free = TxnRequest { success: vec![delete], ..TxnRequest::default() };
        let paid = TxnRequest { success: vec![op(put("a", "b"))], ..free.clone() };
        let nested = TxnRequest {
            failure: vec![RequestOp { request: Some(request_op::Request::RequestTxn(paid.clone())) }],
            ..TxnRequest::default()
        };
        let two = TxnRequest { failure: vec![op(put("a", "b")), op(put("a", "b"))], ..paid.clone() };
        let table = [
            (Request::Put(put("a", "bc")), 259),
            (Request::DeleteRange(DeleteRangeRequest::default()), 0),
            (Request::Compaction(CompactionRequest::default()), 0),
            (Request::Txn(free), 0),
            (Request::Txn(paid), 258),
            (Request::Txn(nested), 258),
            (Request::Txn(two), 516),
        ];
        for (request, want) in table {
            assert_eq!(cost(&request), want, "{request:?}");
            let quota = Quota::new(10_000);
            assert_eq!(quota.admits(1 << 40, &request), want == 0, "{request:?}");
            assert!(quota.admits(10_000 - want - 1, &request), "{request:?}");
            assert_eq!(quota.admits(10_000 - want, &request), want == 0, "{request:?}");
            assert!(Quota::new(-1).admits(u64::MAX, &request));
        }
    }

    #[test]
    fn the_flag_has_the_same_meaning_as_in_etcd() {
        for (flag, limit, reported) in [(0, Some(2 << 30), 2 << 30), (7, Some(7), 7), (-1, None, -1)] {
            let quota = Quota::new(flag);
            assert_eq!((quota.limit(), quota.reported()), (limit, reported));
        }
        let quota = Quota::new(1000);
        let states: Vec<_> = [0, 743, 744, 899, 900, 1000]
            .iter()
            .map(|size| (quota.is_full(*size), quota.has_room(*size)))
            .collect();
        assert_eq!(
            states,
            [(false, true), (false, true), (true, true), (true, true), (true, false), (true, false)]
        );
        assert!(!Quota::new(-1).is_full(u64::MAX) && Quota::new(-1).has_room(u64::MAX));
    }
}
