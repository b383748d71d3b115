//! Proposes requests and waits for their outcomes.

use std::time::Instant;

use bytes::Bytes;
use etcd_api::{Caller, Error, RequestTimings, Wait};
use etcd_apply::{Envelope, Outcome, Request, Response};
use etcd_auth::Identity;
use etcd_http::in_batch;
use etcd_proto::etcdserverpb::RangeRequest;
use tokio::time::timeout;

use crate::auth::auth_error;
use crate::quota::rewrites::rewritten_keys;
use crate::replica::ServerReplica;
use crate::replica::errors::{apply_error, submit_error};
use crate::replica::waiters::{Applied, Waiting};
use crate::spans;

impl ServerReplica {
    /// Proposes a request of the caller, and waits until this member has applied it.
    pub(crate) async fn propose(&self, caller: &Caller, request: Request) -> Result<Response, Error> {
        let state = &self.authenticator().state;
        let mut who = None;
        if state.is_enabled() {
            // Boxed, because it is rarely needed.
            who = Box::pin(self.identify(caller)).await?;
            if who.is_none() {
                state.authorize_anonymous(&request).map_err(auth_error)?;
            }
        }
        if let Some(refused) = self.0.alarms.early_refusal(&request) {
            return Err(apply_error(refused));
        }
        let rewritten = self.rewritten_bytes(&request);
        let rewrite = (rewritten > 0).then(|| self.0.rewrites.begin(rewritten, self.request_timeout()));
        if !self.has_space_for(&request) {
            // Otherwise, the bytes would count until the timeout, and other requests would be refused as well.
            if let Some(rewrite) = rewrite {
                rewrite.end();
            }
            // Boxed, because this rare case would make the future of each proposal larger.
            return Err(Box::pin(self.refuse_for_space()).await);
        }
        let outcome = self.propose_by(who, request).await;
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
        read.iter().map(size).sum::<u64>() + (further.len() * self.0.options.max_request_bytes) as u64
    }

    pub(crate) fn has_space_for(&self, request: &Request) -> bool {
        self.0.options.quota.admits(self.database_size() + self.0.rewrites.bytes(), request)
    }

    /// Like [`ServerReplica::propose`], but does not check the space.
    pub(crate) async fn propose_by(
        &self,
        who: Option<Identity>,
        request: Request,
    ) -> Result<Response, Error> {
        self.submit(who, request).await?.map_err(apply_error)
    }

    /// Proposes a request and waits for its outcome.
    pub(crate) async fn submit(&self, who: Option<Identity>, request: Request) -> Result<Outcome, Error> {
        let inner = &*self.0;
        let id = inner.ids.next();
        let mut step = spans::proposal(&request);
        let has_priority = inner.options.prefers_revocations && matches!(request, Request::LeaseRevoke(_));
        let entry = Envelope { id, who, request }.encode();
        if entry.len() > inner.options.max_request_bytes {
            return Err(Error::RequestTooLarge);
        }
        let mut waiting = inner.waiters.register_counted(id);
        step.event("Send raft proposal");
        let proposed = match has_priority {
            true => inner.raft.propose_with_priority(entry),
            false => inner.raft.propose(entry),
        };
        proposed.map_err(submit_error)?;
        let outcome = self.outcome(&mut waiting).await?;
        step.event("Receive raft result");
        Ok(outcome)
    }

    /// Proposes a request of the member itself that only the leader of `term` may make. It is never forwarded.
    pub(crate) async fn propose_as_leader(&self, request: Request, term: u64) -> Result<Response, Error> {
        let inner = &*self.0;
        let id = inner.ids.next();
        let state = &self.authenticator().state;
        let who = state.is_enabled().then(|| Identity::new(etcd_auth::ROOT, state.revision()));
        let entry = Envelope { id, who, request }.encode();
        let mut waiting = inner.waiters.register_counted(id);
        inner.raft.propose_as_leader(entry, term).map_err(submit_error)?;
        self.outcome(&mut waiting).await?.map_err(apply_error)
    }

    pub(crate) async fn outcome(&self, waiting: &mut Waiting<'_, Applied>) -> Result<Outcome, Error> {
        let inner = &*self.0;
        let began = Instant::now();
        Wait::Proposal.begin();
        match timeout(inner.options.request_timeout, in_batch(waiting.outcome())).await {
            Ok(Some(Applied { outcome, committed, begun })) => {
                RequestTimings {
                    log: committed.saturating_duration_since(began).into(),
                    queued: begun.saturating_duration_since(committed).into(),
                    apply: begun.elapsed().into(),
                    ..RequestTimings::default()
                }
                .report();
                Ok(outcome)
            }
            Ok(None) => Err(Error::Stopped),
            Err(_elapsed) => Err(self.timed_out(began.elapsed())),
        }
    }
}
