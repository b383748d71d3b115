//! The space that puts with `ignore_value` need.
//!
//! Such a put is small, but stores the whole current value again. Without this, a few small requests could exceed the quota by any
//! amount.

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use bytes::Bytes;
use etcd_apply::Request;
use etcd_proto::etcdserverpb::{PutRequest, RequestOp, request_op};
use tokio::runtime::Handle;

/// Bytes that are proposed and not applied yet.
#[derive(Debug, Clone, Default)]
pub(crate) struct Rewrites(Arc<AtomicU64>);

impl Rewrites {
    /// Counts bytes until the returned value is dropped.
    pub(crate) fn begin(&self, bytes: u64, timeout: Duration) -> Rewrite {
        self.0.fetch_add(bytes, Ordering::Relaxed);
        Rewrite { total: Arc::clone(&self.0), bytes, timeout, is_applied: false }
    }

    /// Returns the number of counted bytes.
    pub(crate) fn bytes(&self) -> u64 {
        self.0.load(Ordering::Relaxed)
    }
}

/// The bytes of one request.
#[derive(Debug)]
pub(crate) struct Rewrite {
    total: Arc<AtomicU64>,
    bytes: u64,
    timeout: Duration,
    is_applied: bool,
}

impl Rewrite {
    /// The request was applied or rejected.
    pub(crate) fn end(mut self) {
        self.is_applied = true;
    }
}

impl Drop for Rewrite {
    fn drop(&mut self) {
        if self.bytes == 0 {
            return;
        }
        let (total, bytes, timeout) = (Arc::clone(&self.total), self.bytes, self.timeout);
        match Handle::try_current() {
            // The client has disconnected, but the request can still be applied.
            Ok(runtime) if !self.is_applied => drop(runtime.spawn(async move {
                tokio::time::sleep(timeout).await;
                total.fetch_sub(bytes, Ordering::Relaxed);
            })),
            _ => drop(total.fetch_sub(bytes, Ordering::Relaxed)),
        }
    }
}

/// Returns the keys whose current values the request stores again.
pub(crate) fn rewritten_keys(request: &Request) -> Vec<&Bytes> {
    let mut keys = Vec::new();
    match request {
        Request::Put(put) => add_put(put, &mut keys),
        Request::Txn(txn) => add_operations(txn.success.iter().chain(&txn.failure), &mut keys),
        _ => {}
    }
    keys
}

fn add_put<'a>(put: &'a PutRequest, keys: &mut Vec<&'a Bytes>) {
    if put.ignore_value {
        keys.push(&put.key);
    }
}

fn add_operations<'a>(operations: impl Iterator<Item = &'a RequestOp>, keys: &mut Vec<&'a Bytes>) {
    for operation in operations {
        match &operation.request {
            Some(request_op::Request::RequestPut(put)) => add_put(put, keys),
            Some(request_op::Request::RequestTxn(txn)) => {
                let nested: Box<dyn Iterator<Item = _>> = Box::new(txn.success.iter().chain(&txn.failure));
                add_operations(nested, keys);
            }
            _ => {}
        }
    }
}

#[cfg(test)]
mod tests {
    use etcd_proto::etcdserverpb::TxnRequest;

    use super::*;

    #[test]
    fn keys_with_kept_values_are_found_in_all_levels() {
        let put = |key: &'static str, ignore_value| RequestOp {
            request: Some(request_op::Request::RequestPut(PutRequest {
                key: key.into(),
                ignore_value,
                ..PutRequest::default()
            })),
        };
        let nested = TxnRequest { failure: vec![put("a", true), put("b", false)], ..TxnRequest::default() };
        let nested = RequestOp { request: Some(request_op::Request::RequestTxn(nested)) };
        let txn = TxnRequest { success: vec![put("c", true), nested], ..TxnRequest::default() };
        assert_eq!(rewritten_keys(&Request::Txn(txn)), ["c", "a"]);
    }

    #[tokio::test]
    async fn bytes_of_requests_without_a_client_count_until_the_timeout() {
        let (rewrites, timeout) = (Rewrites::default(), Duration::from_millis(10));
        let (applied, abandoned) = (rewrites.begin(10, timeout), rewrites.begin(5, timeout));
        assert_eq!(rewrites.bytes(), 15);
        applied.end();
        drop(abandoned);
        assert_eq!(rewrites.bytes(), 5);
        while rewrites.bytes() > 0 {
            tokio::task::yield_now().await;
        }
    }
}
