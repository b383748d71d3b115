//! Distributed locks.

use bytes::Bytes;
use etcd_proto::etcdserverpb::LeaseRevokeRequest;

use crate::{CallError, Candidate, Client, Session, calls};

/// A lock that is held. If it is dropped without [`Lock::unlock`], it is released after its TTL.
///
/// A holder that is paused or cut off for longer than the TTL loses the lock, and may notice this late. So let
/// the protected resource reject requests with an old [`Lock::fencing_token`].
#[derive(Debug)]
#[must_use = "the lock expires if it is dropped"]
pub struct Lock {
    candidate: Candidate,
    session: Session,
}

impl Client {
    /// Waits for the lock `name`, without a time limit. Waiters get it in the order of their calls. `ttl` is the
    /// number of seconds after which others get the lock if this program crashes.
    ///
    /// Cancel safety: the place in the queue is given up after `ttl`.
    ///
    /// # Errors
    /// [`CallError::SessionExpired`] if the cluster could not be reached for `ttl`, or the error of a call.
    pub async fn lock(&self, name: impl AsRef<[u8]>, ttl: i64) -> Result<Lock, CallError> {
        let mut session = Session::open(self, ttl).await?;
        let candidate = Candidate::create(self, &session, name.as_ref(), Bytes::new()).await?;
        tokio::select! {
            waited = candidate.wait() => waited?,
            () = session.lost() => return Err(CallError::SessionExpired),
        };
        if candidate.read().await?.kvs.is_empty() {
            return Err(CallError::SessionExpired);
        }
        Ok(Lock { candidate, session })
    }
}

impl Lock {
    /// Returns the key that exists while the lock is held.
    pub const fn key(&self) -> &Bytes {
        &self.candidate.key
    }

    /// Returns a number that increases with each holder: the create revision of [`Lock::key`].
    pub const fn fencing_token(&self) -> i64 {
        self.candidate.revision
    }

    /// Waits until the lease of the lock is lost. Cancel safety: it can be called again.
    pub async fn lost(&mut self) {
        self.session.lost().await;
    }

    /// Releases the lock.
    ///
    /// # Errors
    /// As [`Client::call`]. The lock is then released after its TTL.
    pub async fn unlock(self) -> Result<(), CallError> {
        let request = LeaseRevokeRequest { id: self.session.lease() };
        match self.candidate.client.call(&calls::LEASE_REVOKE, request).await {
            // The lease has expired, or the request was repeated.
            Err(error) if error.says("requested lease not found") => Ok(()),
            outcome => outcome.map(drop),
        }
    }
}
