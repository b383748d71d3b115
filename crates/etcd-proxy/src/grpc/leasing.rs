//! Linearizable reads from the memory of this proxy, for `--experimental-leasing-prefix`.
//!
//! A proxy *owns* a key while its *leasing key* exists: a key with the prefix, attached to a lease of this proxy. Proxies with
//! the same prefix only change a key when no other proxy owns it. So the owner can answer reads without a member.
//!
//! - The first read of a key creates its leasing key in the same transaction.
//! - Each write checks in its transaction that no other proxy owns the keys. Otherwise it sets the values of their leasing
//!   keys to `REVOKE`, and waits until the owners have forgotten the keys and deleted the leasing keys.
//! - If an owner has failed, its leasing keys are deleted with its lease.
//!
//! Clients that write to the members directly do not wait for the owner. It watches its keys, so it notices these writes a
//! moment later.
//!
//! # Source
//! etcd `client/v3/leasing`. Proxies of Go's etcd can use the same prefix.

mod owned;
mod session;
mod transaction;
mod watches;
mod write;

use std::sync::Arc;
use std::time::Instant;

use bytes::Bytes;
use etcd_proto::etcdserverpb::request_op::Request;
use etcd_proto::etcdserverpb::{PutRequest, RangeRequest, RangeResponse, TxnResponse};
use parking_lot::Mutex;
use tokio::sync::{Notify, broadcast};

use super::cache::Span;
use super::call::{Call, has_credentials};
use super::cluster::Cluster;
use super::frame::encode;
use super::namespace::Namespace;
use owned::{Found, Owned, can_be_owned};
use transaction::{PATH, Transaction, range, ranges};
use watches::Watches;

/// The value of a leasing key whose owner must give it up.
const REVOKE: &[u8] = b"REVOKE";

/// The number of deleted leasing keys that a waiting write may be behind.
const MAX_DELETED: usize = 1024;

/// The keys that this proxy owns. Clones are cheap.
#[derive(Clone)]
pub(super) struct Leasing(Arc<Inner>);

struct Inner {
    cluster: Arc<Cluster>,
    /// The prefix of the clients' keys.
    namespace: Namespace,
    /// The prefix of leasing keys.
    prefix: Namespace,
    owned: Mutex<Owned>,
    /// The leasing keys that were deleted, by any proxy.
    deleted: broadcast::Sender<Bytes>,
    /// Notified if a leasing key cannot be deleted.
    is_stuck: Notify,
}

impl Leasing {
    /// Creates the leasing keys below `prefix`, inside of the namespace. [`Leasing::run`] begins to own keys.
    pub(super) fn new(cluster: Arc<Cluster>, namespace: &Namespace, prefix: &str) -> Self {
        Self(Arc::new(Inner {
            cluster,
            namespace: namespace.clone(),
            prefix: namespace.within(prefix),
            owned: Mutex::new(Owned::new(Watches::new(namespace.clone()))),
            deleted: broadcast::Sender::new(MAX_DELETED),
            is_stuck: Notify::new(),
        }))
    }

    /// Answers a read of one key. Returns `None` if a member must answer it.
    pub(super) async fn read(&self, call: &Call, request: &RangeRequest) -> Option<Bytes> {
        // A member must check the permissions of users.
        if !is_current_value(request) || has_credentials(&call.headers) {
            return None;
        }
        let found = self.0.owned.lock().find(&request.key, Instant::now());
        let response = match found {
            Found::Response(response) => response,
            Found::Elsewhere => return None,
            Found::Free { lease } => self.acquire(call, &request.key, lease).await?,
        };
        Some(encode(&select(response, request)))
    }

    /// Reads a key, and tries to own it. Returns `None` if the read has failed.
    async fn acquire(&self, call: &Call, key: &Bytes, lease: i64) -> Option<RangeResponse> {
        let _attempt = Attempt { leasing: self, key };
        let (data, leasing_key) =
            (Span::one(&self.0.namespace.with(key)), Span::one(&self.0.prefix.with(key)));
        let put = PutRequest { key: leasing_key.key.clone(), lease, ..PutRequest::default() };
        let transaction = Transaction::default()
            .if_created_at(&leasing_key, 0)
            .if_without_lease(&data)
            .then(range(&data))
            .then(Request::RequestPut(put))
            .otherwise(range(&data))
            .otherwise(range(&leasing_key));
        let outcome = self.0.cluster.call(PATH, &call.headers, transaction.request()).await;
        let TxnResponse { header, succeeded, responses } = outcome.ok()?;
        let mut ranges = ranges(header, responses);
        let mut response = ranges.next()?;
        self.0.namespace.remove_from(&mut response.kvs);
        let since = if succeeded {
            header.map(|header| header.revision)
        } else {
            // This proxy may own the key without knowing it, if a response was lost.
            let owner = ranges.next().and_then(|range| range.kvs.into_iter().next());
            let own = owner.filter(|owner| owner.lease == lease && owner.value != REVOKE);
            own.filter(|_| can_be_owned(&response)).map(|own| own.create_revision)
        };
        if let Some(since) = since {
            let is_kept = self.0.owned.lock().keep(key, lease, since, &response, Instant::now());
            if !is_kept {
                self.delete_in_background(key, since);
            }
        }
        Some(response)
    }
}

/// Returns whether this is a linearizable read of the current value of one key.
fn is_current_value(request: &RangeRequest) -> bool {
    let limits = [
        request.revision,
        request.min_mod_revision,
        request.max_mod_revision,
        request.min_create_revision,
        request.max_create_revision,
    ];
    !request.serializable && !request.key.is_empty() && request.range_end.is_empty() && limits == [0; 5]
}

/// Returns the parts of a response that a request asks for.
fn select(mut response: RangeResponse, request: &RangeRequest) -> RangeResponse {
    if request.count_only {
        response.kvs.clear();
    }
    if request.keys_only {
        response.kvs.iter_mut().for_each(|pair| pair.value = Bytes::new());
    }
    response
}

/// An attempt to own a key. If it ends without success, the key is left to others for a while.
struct Attempt<'a> {
    leasing: &'a Leasing,
    key: &'a Bytes,
}

impl Drop for Attempt<'_> {
    fn drop(&mut self) {
        self.leasing.0.owned.lock().end_attempt(self.key, Instant::now());
    }
}
