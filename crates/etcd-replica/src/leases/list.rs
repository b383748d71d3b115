//! Lists leases and their keys. There may be millions, so they are read in parts or on a thread for blocking work.

use std::sync::Arc;

use etcd_api::{Caller, CancelCheck, Deferred, Error, Reply};
use etcd_auth::Identity;
use etcd_lease::LeaseId;
use etcd_mvcc::{Budget, RangeError};

use super::LeaseManager;
use crate::errors::auth_error;
use crate::response_limits::wait_for_capacity;

/// The number of keys that are copied at once. The apply thread waits meanwhile.
const PART: usize = 1000;

/// The memory that a key needs in a response, in addition to its bytes.
const KEY_OVERHEAD: usize = 64;

/// The maximum number of leases that are listed at once on the thread of a connection.
const FEW_LEASES: usize = 1000;

impl LeaseManager {
    /// Returns the keys of a lease, sorted, or `None` if the lease does not exist.
    pub(crate) fn keys(
        &self,
        id: LeaseId,
        budget: &mut Budget<'_>,
    ) -> Result<Option<Vec<bytes::Bytes>>, RangeError> {
        let mut keys = Vec::new();
        let mut from = Vec::new();
        loop {
            let before = keys.len();
            match self.lessor.lock().keys_from(id, &from) {
                Some(part) => keys.extend(part.take(PART).cloned()),
                None => return Ok(None),
            }
            let part = &keys[before..];
            budget.spend(part.len(), part.iter().map(|key| key.len() + KEY_OVERHEAD).sum())?;
            match part.last() {
                // The next possible key.
                Some(last) if part.len() == PART => from = [&last[..], b"\0"].concat(),
                _ => return Ok(Some(keys)),
            }
        }
    }

    /// Returns the ids of all leases. This needs the permission to read all their keys.
    ///
    /// # Source
    /// etcd `server/etcdserver/v3_server.go` checkLeaseLeases.
    pub(crate) async fn list(self: &Arc<Self>, caller: &Caller) -> Result<Reply<Vec<i64>>, Error> {
        wait_for_capacity().await?;
        let who = self.auth.check(caller, |_, _| Ok(())).await?;
        self.auth.require_user(who.as_ref())?;
        let count = self.lessor.lock().len();
        if count <= FEW_LEASES {
            return Ok(self.ids(who.as_ref(), &|| true)?.into());
        }
        let manager = Arc::clone(self);
        Ok(Reply::Deferred(Deferred::new(move |is_wanted| manager.ids(who.as_ref(), is_wanted))))
    }

    fn ids(&self, who: Option<&Identity>, is_wanted: &CancelCheck<'_>) -> Result<Vec<i64>, Error> {
        let mut found = self.lessor.lock().deadlines(self.now());
        found.sort_unstable();
        let ids: Vec<i64> = found.into_iter().map(|(_, id)| id.get()).collect();
        if let Some(who) = who {
            let users = self.auth.state.get();
            for part in ids.chunks(PART) {
                part.iter().try_for_each(|id| self.may_read_keys(&users, who, *id)).map_err(auth_error)?;
                if !is_wanted() {
                    return Err(Error::Canceled);
                }
            }
        }
        self.auth.check_auth_revision(who)?;
        Ok(ids)
    }
}
