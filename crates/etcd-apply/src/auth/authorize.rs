//! Checks the permissions of log entries, with the users and roles at their position in the log.

use bytes::Bytes;
use etcd_auth::{AuthError, AuthStore, Identity};
use etcd_proto::etcdserverpb::{DeleteRangeRequest, PutRequest, RequestOp, TxnRequest, request_op};

use super::AuthState;
use crate::envelope::{Envelope, Request};

/// Returns the first key of a lease at or after the given key. A lease may have millions.
pub type LeaseKeys<'a> = &'a dyn Fn(i64, &[u8]) -> Option<Bytes>;

impl AuthState {
    /// Checks a committed entry.
    ///
    /// # Source
    /// etcd `server/etcdserver/apply/auth.go`.
    pub(crate) fn authorize(&self, envelope: &Envelope, lease_keys: LeaseKeys<'_>) -> Result<(), AuthError> {
        let accounts = self.0.load();
        if !accounts.is_enabled() {
            return Ok(());
        }
        let anonymous = Identity::new("", 0);
        let check =
            Check { accounts: &accounts, who: envelope.who.as_ref().unwrap_or(&anonymous), lease_keys };
        match &envelope.request {
            Request::Put(request) => check.put(request),
            Request::DeleteRange(request) => check.delete_range(request),
            Request::Txn(request) => check.txn(request),
            Request::LeaseRevoke(request) => check.lease(request.id),
            Request::Auth(request) if request.needs_admin() => check.accounts.may_administer(check.who),
            // For these, a member checks the permissions of its clients before it proposes them. Members also propose them on their own.
            Request::Auth(_)
            | Request::Alarm(_)
            | Request::V2(_)
            | Request::Compaction(_)
            | Request::LeaseGrant(_)
            | Request::LeaseCheckpoint(_)
            | Request::ClusterVersionSet(_)
            | Request::ClusterMemberAttrSet(_)
            | Request::DowngradeInfoSet(_) => Ok(()),
        }
    }

    /// Checks a request of a client without credentials. A member calls this before it proposes the request. Otherwise, such
    /// clients could fill the log with requests that are rejected when they are applied.
    ///
    /// # Errors
    /// `UserEmpty` if authentication is enabled and the request needs a user.
    pub fn authorize_anonymous(&self, request: &Request) -> Result<(), AuthError> {
        let accounts = self.0.load();
        let anonymous = Identity::new("", 0);
        let check = Check { accounts: &accounts, who: &anonymous, lease_keys: &|_, _| None };
        match request {
            _ if !accounts.is_enabled() => Ok(()),
            Request::Put(request) => check.put(request),
            Request::DeleteRange(request) => check.delete_range(request),
            Request::Txn(request) => check.txn(request),
            Request::Auth(_)
            | Request::Alarm(_)
            | Request::LeaseGrant(_)
            | Request::LeaseRevoke(_)
            | Request::DowngradeInfoSet(_) => Err(AuthError::UserEmpty),
            // Members propose these on their own. Clients without a user cannot: their calls are refused before.
            Request::Compaction(_)
            | Request::V2(_)
            | Request::LeaseCheckpoint(_)
            | Request::ClusterVersionSet(_)
            | Request::ClusterMemberAttrSet(_) => Ok(()),
        }
    }

    /// Checks a read-only transaction.
    ///
    /// # Errors
    /// See [`AuthStore::may_read`] and [`AuthStore::may_write`].
    pub fn authorize_txn(
        &self,
        who: &Identity,
        request: &TxnRequest,
        lease_keys: LeaseKeys<'_>,
    ) -> Result<(), AuthError> {
        Check { accounts: &self.0.load(), who, lease_keys }.txn(request)
    }
}

struct Check<'a> {
    accounts: &'a AuthStore,
    who: &'a Identity,
    lease_keys: LeaseKeys<'a>,
}

impl Check<'_> {
    fn put(&self, request: &PutRequest) -> Result<(), AuthError> {
        self.accounts.may_write(self.who, &request.key, b"")?;
        // Attaching a key to a lease needs the same permissions as revoking the lease.
        self.lease(request.lease)?;
        if request.prev_kv { self.accounts.may_read(self.who, &request.key, b"") } else { Ok(()) }
    }

    fn delete_range(&self, request: &DeleteRangeRequest) -> Result<(), AuthError> {
        let (key, range_end) = (&request.key, &request.range_end);
        self.accounts.may_write(self.who, key, range_end)?;
        if request.prev_kv { self.accounts.may_read(self.who, key, range_end) } else { Ok(()) }
    }

    /// Checks all operations in both branches.
    fn txn(&self, request: &TxnRequest) -> Result<(), AuthError> {
        for compare in &request.compare {
            self.accounts.may_read(self.who, &compare.key, &compare.range_end)?;
        }
        request.success.iter().chain(&request.failure).try_for_each(|op| self.op(op))
    }

    fn op(&self, op: &RequestOp) -> Result<(), AuthError> {
        match &op.request {
            Some(request_op::Request::RequestRange(request)) => {
                self.accounts.may_read(self.who, &request.key, &request.range_end)
            }
            Some(request_op::Request::RequestPut(request)) => self.put(request),
            Some(request_op::Request::RequestDeleteRange(request)) => self.delete_range(request),
            Some(request_op::Request::RequestTxn(request)) => self.txn(request),
            None => Ok(()),
        }
    }

    fn lease(&self, lease: i64) -> Result<(), AuthError> {
        if lease == 0 || self.accounts.may_administer(self.who).is_ok() {
            return Ok(());
        }
        self.accounts.may_write_all(self.who, &|from| (self.lease_keys)(lease, from))
    }
}
