//! Renewals of leases.
//!
//! Clients that renew the same lease at the same time share one renewal.

use std::collections::HashMap;
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use etcd_proto::etcdserverpb::LeaseKeepAliveRequest;
use futures_util::future::{BoxFuture, FutureExt as _, Shared, WeakShared};
use futures_util::stream::StreamExt as _;
use http::{HeaderValue, Response};
use parking_lot::Mutex;
use tokio::time::timeout;
use tonic::Status;

use super::Body;
use super::call::{Call, identity};
use super::frame::{decode, encode, reply_stream};
use super::service::Proxy;

/// The number of renewals that one stream may have open.
const MAX_OPEN: usize = 64;

/// The time limit for a renewal. If a member hangs, the client must have time to try again.
const TIMEOUT: Duration = Duration::from_secs(10);

type Renewal = BoxFuture<'static, Result<Bytes, Status>>;

/// A lease, and the identity of the client.
type Key = (i64, Vec<HeaderValue>);

/// The renewals that are in progress.
#[derive(Clone, Default)]
pub(super) struct Renewals(Arc<Mutex<HashMap<Key, WeakShared<Renewal>>>>);

/// Removes a renewal when it has ended, or when no client waits for it.
struct Entry {
    renewals: Renewals,
    key: Key,
}

impl Renewals {
    /// Returns the open renewal for this key. If there is none, starts `renew`.
    fn join(
        &self,
        key: Key,
        renew: impl Future<Output = Result<Bytes, Status>> + Send + 'static,
    ) -> Shared<Renewal> {
        let mut open = self.0.lock();
        if let Some(renewal) = open.get(&key).and_then(WeakShared::upgrade) {
            return renewal;
        }
        let entry = Entry { renewals: self.clone(), key: key.clone() };
        let renewal = async move {
            let response = renew.await;
            drop(entry);
            response
        };
        let renewal = renewal.boxed().shared();
        if let Some(weak) = renewal.downgrade() {
            open.insert(key, weak);
        }
        renewal
    }
}

impl Drop for Entry {
    fn drop(&mut self) {
        self.renewals.0.lock().remove(&self.key);
    }
}

impl Proxy {
    /// Handles a stream of renewals, in their order.
    pub(super) fn keep_alive(&self, call: Call) -> Response<Body> {
        let (proxy, stopping) = (self.clone(), self.stopping.clone());
        let Call { path, headers, requests } = call;
        let renewals = requests.into_stream().map(move |request| {
            let (proxy, path, headers) = (proxy.clone(), path.clone(), headers.clone());
            async move {
                let request: LeaseKeepAliveRequest = decode(request?)?;
                let key = (request.id, identity(&headers));
                let renewals = proxy.renewals.clone();
                let renew = async move {
                    timeout(TIMEOUT, proxy.cluster.unary(&path, &headers, &encode(&request)))
                        .await
                        .unwrap_or_else(|_| Err(Status::unavailable("etcdserver: request timed out")))
                };
                renewals.join(key, renew).await
            }
        });
        reply_stream(renewals.buffered(MAX_OPEN).take_until(stopping.cancelled_owned()))
    }
}

#[cfg(test)]
mod tests {
    use std::sync::atomic::{AtomicU32, Ordering};

    use http::HeaderMap;

    use super::*;

    #[tokio::test]
    async fn renewals_at_the_same_time_are_one() {
        let renewals = Renewals::default();
        let count = Arc::new(AtomicU32::new(0));
        let renew = || {
            let count = Arc::clone(&count);
            async move {
                count.fetch_add(1, Ordering::Relaxed);
                tokio::task::yield_now().await;
                Ok(Bytes::new())
            }
        };
        let key = |id| (id, identity(&HeaderMap::new()));
        let (one, same, other) =
            (renewals.join(key(1), renew()), renewals.join(key(1), renew()), renewals.join(key(2), renew()));
        let (one, same, other) = tokio::join!(one, same, other);
        assert!(one.is_ok() && same.is_ok() && other.is_ok());
        assert_eq!(count.load(Ordering::Relaxed), 2);
        assert!(renewals.0.lock().is_empty());
        assert!(renewals.join(key(1), renew()).await.is_ok());
        assert_eq!(count.load(Ordering::Relaxed), 3);
    }
}
