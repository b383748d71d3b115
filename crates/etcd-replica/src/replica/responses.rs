//! Reads the rows of responses.
//!
//! Small responses are read at once. This delays the other calls of the connection, so their size has a low limit.
//! Larger responses are read on a thread for blocking work while the client waits. They are completely in memory, so
//! they are limited to [`RESPONSE_BYTES`]. Ranges that are read in parts do not have this limit.

use std::sync::Arc;
use std::time::Instant;

use etcd_api::{Caller, CancelCheck, Deferred, Error, ExclusivePermit, Reply};
use etcd_apply::{Request, Response};
use etcd_auth::Identity;
use etcd_http::run_cpu_bound;
use etcd_mvcc::{Budget, LazyResponse, RangeError};
use etcd_proto::etcdserverpb::TxnRequest;
use etcd_proto::etcdserverpb::request_op::Request as Operation;
use tokio::runtime::Handle;

use crate::errors::range_error;
use crate::replica::ServerReplica;
use crate::replica::ranges::most_rows;
use crate::response_limits::{RESPONSE_BYTES, wait_for_capacity};

/// The maximum number of keys that the compares of a transaction can read. All members read them, and all other
/// writes wait meanwhile.
const COMPARED_KEYS: usize = 1_000_000;

/// Transactions whose compares read more than [`SMALL_KEYS`] run one after another. If one compares more keys than this,
/// the next one waits for [`PAUSE`] times the duration of its compares, so that other writes get most of the time of the
/// state machine.
const QUICKLY_COMPARED_KEYS: usize = 10_000;
const PAUSE: u32 = 4;

/// The limits for responses that are read at once on the thread of a connection. Reading them takes less than a
/// millisecond. By default, all single values are smaller.
const SMALL_KEYS: usize = 1000;
const SMALL_BYTES: usize = 2 << 20;

/// If more large responses than this are waiting, fewer bytes are read at once. Otherwise, thousands of requests with large
/// responses would keep the threads of all connections busy, only to find out that the responses are large.
const MANY_DEFERRED: usize = 32;
const FEW_BYTES: usize = 64 << 10;

/// The rows that a transaction reads.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Rows {
    /// Few enough rows to read at once.
    Few,
    Many,
    /// So many for its compares alone.
    ManyCompared,
}

impl ServerReplica {
    /// Reads a response. `read` is called with a small budget. If that is exceeded, it is called again later with a
    /// larger one. The request fails if users or roles have changed since `who` was identified.
    pub(crate) fn read<T: Send + 'static>(
        &self,
        who: Option<Identity>,
        mut read: impl FnMut(&Self, &mut Budget<'_>) -> Result<T, RangeError> + Send + 'static,
    ) -> Result<Reply<T>, Error> {
        let is_busy = Arc::strong_count(&self.0.deferred) > MANY_DEFERRED;
        let bytes = if is_busy { FEW_BYTES } else { SMALL_BYTES };
        match read(self, &mut Budget::new(SMALL_KEYS, bytes, &|| true)) {
            Ok(response) => {
                self.0.auth.check_auth_revision(who.as_ref())?;
                Ok(Reply::Ready(response))
            }
            Err(RangeError::OverBudget) => {
                let (replica, counted) = (self.clone(), Arc::clone(&self.0.deferred));
                Ok(Reply::Deferred(Deferred::new(move |is_wanted| {
                    let _counted = counted;
                    let response = replica.read_deferred(is_wanted, |budget| read(&replica, budget))?;
                    replica.0.auth.check_auth_revision(who.as_ref())?;
                    Ok(response)
                })))
            }
            Err(error) => Err(range_error(error)),
        }
    }

    /// Reads the rows that the response to a write contains.
    pub(crate) async fn read_after_write<T: Default + Send + 'static>(
        &self,
        mut lazy: LazyResponse<T>,
    ) -> Result<Reply<T>, Error> {
        if lazy.has_reads() {
            wait_for_capacity().await.map_err(Error::after_a_change)?;
        }
        match self.read(None, move |_, budget| lazy.read(budget)) {
            Ok(Reply::Deferred(deferred)) => Ok(Reply::Deferred(deferred.after_a_change())),
            Ok(ready) => Ok(ready),
            Err(error) => Err(error.after_a_change()),
        }
    }

    /// Returns how many rows a transaction reads, according to the current state.
    ///
    /// # Errors
    /// If the caller has no permission for the transaction.
    pub(crate) async fn rows(&self, caller: &Caller, request: &TxnRequest) -> Result<Rows, Error> {
        let most = most_rows(request).and_then(|rows| rows.checked_mul(self.0.log.max_request_bytes));
        // Boxed, because most transactions only name a few keys.
        match most {
            Some(most) if most <= RESPONSE_BYTES => Ok(Rows::Few),
            _ => Box::pin(self.try_small(caller, request)).await,
        }
    }

    async fn authorize_txn(&self, caller: &Caller, request: &TxnRequest) -> Result<(), Error> {
        let lease_keys = |id, from: &[u8]| self.0.leases.lessor.next_key(id, from);
        let auth = &self.0.auth;
        auth.check(caller, |_, who| auth.state.authorize_txn(who, request, &lease_keys)).await.map(drop)
    }

    async fn try_small(&self, caller: &Caller, request: &TxnRequest) -> Result<Rows, Error> {
        // The permission is checked first. Otherwise the result would reveal the amount of data.
        self.authorize_txn(caller, request).await?;
        // Other errors are reported when the transaction is applied.
        let mut compares = small();
        let tried = self.0.store.check_txn_budget(request, &mut compares, &mut small());
        Ok(match tried {
            Err(RangeError::OverBudget) if compares.is_used_up() => Rows::ManyCompared,
            Err(RangeError::OverBudget) => Rows::Many,
            _ => Rows::Few,
        })
    }

    /// Returns an error if a range of the transaction fails. Otherwise, members of etcd 3.5 and 3.6 would apply the
    /// transaction, although the client gets an error.
    pub(crate) async fn check_ranges(&self, caller: &Caller, request: &TxnRequest) -> Result<(), Error> {
        self.authorize_txn(caller, request).await?;
        let operations = request.success.iter().chain(&request.failure).filter_map(|op| op.request.as_ref());
        let names_revision =
            |operation: &Operation| matches!(operation, Operation::RequestRange(range) if range.revision > 0);
        if !operations.into_iter().any(names_revision) {
            return Ok(());
        }
        // This member may be behind the leader.
        self.0.log.barrier(false).await?;
        match self.0.store.check_ranges(request, &mut small()) {
            // There are too many keys to compare here, so the state machine decides.
            Err(RangeError::OverBudget) => Ok(()),
            checked => checked.map_err(range_error),
        }
    }

    /// Proposes a write after the size of its response was checked. `reads` is a transaction that reads the same
    /// rows, which are `rows`. `lazy` extracts the response from the outcome.
    pub(crate) fn write_later<T: Default + Send + 'static>(
        &self,
        caller: &Caller,
        rows: Rows,
        reads: TxnRequest,
        request: Request,
        lazy: fn(Response) -> Result<LazyResponse<T>, Error>,
    ) -> Reply<T> {
        let (replica, caller, runtime) = (self.clone(), caller.clone(), Handle::current());
        let write = move |is_wanted: &CancelCheck<'_>, permit: Option<ExclusivePermit>| {
            // This member may be behind the leader. The keys may already be deleted.
            runtime.block_on(replica.0.log.barrier(false))?;
            let begun = Instant::now();
            let compared = replica.check_size(&reads, is_wanted)?;
            let compares_take = begun.elapsed();
            let response = runtime.block_on(replica.propose(&caller, request));
            if let Some(permit) = permit.filter(|_| compared > QUICKLY_COMPARED_KEYS) {
                permit.end_after(compares_take * PAUSE);
            }
            let mut reply = lazy(response?)?;
            let read = replica.read_deferred(is_wanted, |budget| reply.read(budget));
            read.map_err(Error::after_a_change)
        };
        Reply::Deferred(match rows {
            Rows::ManyCompared => Deferred::exclusive(write),
            Rows::Few | Rows::Many => Deferred::new(move |is_wanted| write(is_wanted, None)),
        })
    }

    /// Returns the number of compared keys.
    ///
    /// # Errors
    /// If the response would be too large, or if the compares read too many keys.
    fn check_size(&self, request: &TxnRequest, is_wanted: &CancelCheck<'_>) -> Result<usize, Error> {
        let mut compares = Budget::new(COMPARED_KEYS, RESPONSE_BYTES, is_wanted);
        let checked = self.read_deferred(is_wanted, |response| {
            self.0.store.check_txn_budget(request, &mut compares, response)
        });
        if compares.is_used_up() {
            return Err(Error::CompareOverLimit { keys: COMPARED_KEYS, bytes: RESPONSE_BYTES });
        }
        checked.map(|()| COMPARED_KEYS - compares.keys())
    }

    /// Reads until the client disconnects, or until the request times out.
    fn read_deferred<T>(
        &self,
        is_wanted: &CancelCheck<'_>,
        read: impl FnOnce(&mut Budget<'_>) -> Result<T, RangeError>,
    ) -> Result<T, Error> {
        let (begun, limit) = (Instant::now(), self.0.log.request_timeout);
        let is_in_time = || begun.elapsed() < limit;
        let is_needed = || is_wanted() && is_in_time();
        let read = run_cpu_bound(|| read(&mut Budget::new(usize::MAX, RESPONSE_BYTES, &is_needed)));
        read.map_err(|error| match error {
            RangeError::Abandoned if !is_in_time() => Error::Timeout,
            error => range_error(error),
        })
    }
}

fn small() -> Budget<'static> {
    Budget::new(SMALL_KEYS, SMALL_BYTES, &|| true)
}
