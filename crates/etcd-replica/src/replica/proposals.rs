//! The checks before a request of a client is proposed: its user, alarms and the quota.

use bytes::Bytes;
use etcd_api::{Caller, Error};
use etcd_apply::{Request, Response};
use etcd_proto::etcdserverpb::RangeRequest;

use crate::errors::{apply_error, auth_error};
use crate::quota::rewrites::rewritten_keys;
use crate::replica::ServerReplica;

impl ServerReplica {
    /// Proposes a request of the caller, and waits until this member has applied it.
    pub(crate) async fn propose(&self, caller: &Caller, request: Request) -> Result<Response, Error> {
        let state = &self.0.auth.state;
        let mut who = None;
        if state.is_enabled() {
            // Boxed, because it is rarely needed.
            who = Box::pin(self.0.auth.identify(caller)).await?;
            if who.is_none() {
                state.authorize_anonymous(&request).map_err(auth_error)?;
            }
        }
        if let Some(refused) = self.0.alarms.early_refusal(&request) {
            return Err(apply_error(refused));
        }
        let rewritten = self.rewritten_bytes(&request);
        let rewrite = (rewritten > 0).then(|| self.0.rewrites.begin(rewritten, self.0.log.request_timeout));
        if !self.has_space_for(&request) {
            // Otherwise, the bytes would count until the timeout, and other requests would be refused as well.
            if let Some(rewrite) = rewrite {
                rewrite.end();
            }
            // Boxed, because this rare case would make the future of each proposal larger.
            return Err(Box::pin(self.refuse_for_space()).await);
        }
        let outcome = self.0.log.propose(who, request).await;
        if let Some(rewrite) = rewrite {
            rewrite.end();
        }
        outcome
    }

    /// Returns the size of the current values that the request stores again.
    fn rewritten_bytes(&self, request: &Request) -> u64 {
        /// The number of values that are read for their size. Further ones count with the maximum size.
        const READ: usize = 16;

        let keys = rewritten_keys(request);
        let (read, further) = keys.split_at(keys.len().min(READ));
        let size = |key: &&Bytes| {
            let range = RangeRequest { key: Bytes::clone(key), ..RangeRequest::default() };
            // A missing key makes the request fail.
            self.0
                .store
                .range(&range)
                .map_or(0, |(found, _)| found.kvs.iter().map(|pair| pair.value.len() as u64).sum())
        };
        read.iter().map(size).sum::<u64>() + (further.len() * self.0.log.max_request_bytes) as u64
    }

    pub(crate) fn has_space_for(&self, request: &Request) -> bool {
        self.0.quota.admits(self.database_size() + self.0.rewrites.bytes(), request)
    }
}
