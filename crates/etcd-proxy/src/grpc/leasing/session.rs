//! The lease of this proxy, and the watch that tells which keys it must give up.

use std::convert::Infallible;
use std::time::{Duration, Instant};

use bytes::Bytes;
use etcd_clientv3::calls;
use etcd_proto::etcdserverpb::request_op::Request;
use etcd_proto::etcdserverpb::watch_request::RequestUnion;
use etcd_proto::etcdserverpb::{
    DeleteRangeRequest, LeaseGrantRequest, LeaseRevokeRequest, RangeRequest, WatchCreateRequest,
    WatchProgressRequest, WatchResponse,
};
use etcd_proto::mvccpb::event::EventType;
use etcd_proto::mvccpb::{Event, KeyValue};
use http::uri::PathAndQuery;
use tokio::sync::mpsc;
use tokio::time::{interval, sleep, timeout};
use tonic::{Code, Status};
use tracing::{debug, warn};

use super::owned::{MAX_KEYS, Written};
use super::transaction::Transaction;
use super::watches::{LEASING_KEYS, request};
use super::{Leasing, REVOKE};
use crate::grpc::cache::Span;
use crate::grpc::call::own_headers;
use crate::grpc::cluster::CALL_TIMEOUT;
use crate::grpc::frame::{decode, queued};

/// Seconds after which others can write to the keys of a proxy that has failed.
const TTL: i64 = 20;

const RENEWAL_INTERVAL: Duration = Duration::from_secs(5);

/// The interval at which the member is asked whether its watch still works.
const PROGRESS_INTERVAL: Duration = Duration::from_secs(2);

/// If the watch has no response for this time, another member is asked.
const MAX_SILENCE: Duration = Duration::from_secs(6);

/// The pause before something that has failed is tried again.
const PAUSE: Duration = Duration::from_secs(1);

/// The number of attempts to delete a leasing key.
const ATTEMPTS: usize = 5;

/// Returns the time for which a lease certainly exists after a request to renew it was sent.
///
/// A leader that has lost its connections can still renew leases until it notices this, while a new leader already measures
/// the time. So this is less than the TTL by more than an election timeout.
fn certain(ttl: i64) -> Duration {
    Duration::from_secs(ttl.unsigned_abs()) * 3 / 4
}

impl Leasing {
    /// Owns keys until it is dropped.
    pub(in crate::grpc) async fn run(&self) {
        let mut is_reported = false;
        loop {
            let begun = Instant::now();
            let Err(error) = self.keep_session().await;
            let was_working = begun.elapsed() > RENEWAL_INTERVAL;
            if was_working || !is_reported {
                warn!(error = error.message(), "the proxy owns no keys, so members answer all reads");
                is_reported = true;
            }
            self.stop().await;
            sleep(PAUSE).await;
        }
    }

    /// Gives up all keys.
    pub(in crate::grpc) async fn stop(&self) {
        let lease = self.0.owned.lock().end();
        let Some(id) = lease else { return };
        if let Err(error) = self.0.cluster.client.call(&calls::LEASE_REVOKE, LeaseRevokeRequest { id }).await
        {
            debug!(%error, "cannot revoke the lease of leasing keys; it expires");
        }
    }

    async fn keep_session(&self) -> Result<Infallible, Status> {
        let sent = Instant::now();
        let granted =
            self.0.cluster.client.call(&calls::LEASE_GRANT, LeaseGrantRequest { ttl: TTL, id: 0 }).await?;
        self.0.owned.lock().begin(granted.id, sent + certain(granted.ttl));
        let revision = granted.header.map_or(0, |header| header.revision);
        tokio::select! {
            ended = self.renew(granted.id) => ended,
            ended = self.watch(revision + 1) => ended,
            () = self.0.is_stuck.notified() => Err(Status::unavailable("cannot delete a leasing key")),
        }
    }

    async fn renew(&self, id: i64) -> Result<Infallible, Status> {
        loop {
            self.check_access().await?;
            sleep(RENEWAL_INTERVAL).await;
            let sent = Instant::now();
            let idle = self.0.owned.lock().take_idle(sent);
            idle.into_iter().for_each(|(key, since)| self.delete_in_background(&key, since));
            let client = &self.0.cluster.client;
            match client.within(CALL_TIMEOUT, client.renew(id)).await {
                Ok(renewed) if renewed.ttl > 0 => {
                    self.0.owned.lock().extend(sent + certain(renewed.ttl));
                }
                Ok(_) => return Err(Status::not_found("etcdserver: requested lease not found")),
                // The lease is valid for some more time.
                Err(error) => debug!(%error, "cannot renew the lease of leasing keys"),
            }
        }
    }

    /// Checks that clients without a user may read keys. Authentication may have been enabled.
    async fn check_access(&self) -> Result<(), Status> {
        let key = self.0.prefix.with(&Bytes::from_static(b"\0"));
        let request = RangeRequest { key, serializable: true, ..RangeRequest::default() };
        match self.0.cluster.client.call(&calls::RANGE, request).await.map_err(Status::from) {
            Err(status) if is_auth_error(&status) => Err(status),
            _ => Ok(()),
        }
    }

    /// Watches the leasing keys from revision `next` on.
    async fn watch(&self, mut next: i64) -> Result<Infallible, Status> {
        loop {
            self.watch_on_one_member(&mut next).await?;
            self.0.owned.lock().watches.disconnect();
            sleep(PAUSE).await;
        }
    }

    /// Watches until the connection is lost.
    async fn watch_on_one_member(&self, next: &mut i64) -> Result<(), Status> {
        // There is a place for each key, so that all of them can be watched again.
        let (requests, queue) = mpsc::channel(MAX_KEYS * 2);
        let Span { key, end } = self.leasing_keys(&Span::ALL);
        let create = WatchCreateRequest {
            key,
            range_end: end,
            start_revision: *next,
            watch_id: LEASING_KEYS,
            ..WatchCreateRequest::default()
        };
        // The queue is empty.
        let _sent = requests.try_send(request(RequestUnion::CreateRequest(create)));
        let path = PathAndQuery::from_static("/etcdserverpb.Watch/Watch");
        let headers = own_headers();
        let opened = self.0.cluster.open(&path, &headers, queued(queue));
        let mut responses = match timeout(MAX_SILENCE, opened).await {
            Ok(Ok(responses)) => responses,
            Ok(Err(status)) if is_auth_error(&status) => return Err(status),
            _ => return Ok(()),
        };
        self.0.owned.lock().watch_all(requests.clone());
        let (mut progress, mut heard) = (interval(PROGRESS_INTERVAL), Instant::now());
        loop {
            let received = tokio::select! {
                received = responses.next() => received,
                _ = progress.tick() => {
                    if heard.elapsed() > MAX_SILENCE {
                        return Ok(());
                    }
                    let asked = RequestUnion::ProgressRequest(WatchProgressRequest {});
                    // A full queue means that the member does not respond. The check above detects this.
                    let _sent = requests.try_send(request(asked));
                    continue;
                }
            };
            let Ok(Some(bytes)) = received else { return Ok(()) };
            heard = Instant::now();
            self.handle(decode(bytes)?, next)?;
        }
    }

    fn handle(&self, response: WatchResponse, next: &mut i64) -> Result<(), Status> {
        let is_about_leasing_keys = response.watch_id == LEASING_KEYS;
        if response.canceled {
            if is_about_leasing_keys {
                return Err(Status::aborted(format!("the watch has ended: {}", response.cancel_reason)));
            }
            let mut owned = self.0.owned.lock();
            let forgotten = owned.watches.key(response.watch_id).and_then(|key| {
                let since = owned.forget(&key, Instant::now())?;
                Some((key, since))
            });
            drop(owned);
            if let Some((key, since)) = forgotten {
                self.delete_in_background(&key, since);
            }
            return Ok(());
        }
        if response.events.is_empty() && !response.created {
            // All events up to this revision were sent.
            *next = (*next).max(response.header.map_or(0, |header| header.revision) + 1);
        }
        for event in response.events {
            let kind = event.r#type();
            let Event { kv: Some(pair), .. } = event else { continue };
            if is_about_leasing_keys {
                *next = pair.mod_revision + 1;
                self.handle_leasing_key(kind, pair);
            } else if let Some(key) = self.0.namespace.without(&pair.key) {
                let forgotten = self.0.owned.lock().record_change(&key, pair.mod_revision, Instant::now());
                if let Some(since) = forgotten {
                    self.delete_in_background(&key, since);
                }
            }
        }
        Ok(())
    }

    fn handle_leasing_key(&self, kind: EventType, pair: KeyValue) {
        let Some(key) = self.0.prefix.without(&pair.key) else { return };
        let mut owned = self.0.owned.lock();
        if kind == EventType::Delete {
            owned.revoke(&key, pair.mod_revision, Instant::now());
            // Sending fails if no write waits for a deletion. This is not an error.
            let _heard = self.0.deleted.send(pair.key);
        } else if pair.value == REVOKE && owned.has_lease(pair.lease) {
            owned.revoke(&key, pair.mod_revision, Instant::now());
            drop(owned);
            self.delete_in_background(&key, pair.create_revision);
        }
    }

    pub(super) fn end_write(&self, key: &Bytes, since: i64, result: Written) {
        let forgotten = self.0.owned.lock().end_write(key, since, result, Instant::now());
        if let Some(since) = forgotten {
            self.delete_in_background(key, since);
        }
    }

    /// Deletes the leasing key of a key that was forgotten.
    pub(super) fn delete_in_background(&self, key: &Bytes, since: i64) {
        let (leasing, leasing_key) = (self.clone(), self.0.prefix.with(key));
        tokio::spawn(async move {
            for _ in 0..ATTEMPTS {
                if leasing.delete(&leasing_key, since).await.is_ok() {
                    return;
                }
                sleep(PAUSE).await;
            }
            // The key was not deleted. It blocks other proxies as long as the lease is renewed.
            leasing.0.is_stuck.notify_one();
        });
    }

    /// Deletes a leasing key, if it was created at revision `since`.
    pub(super) async fn delete(&self, leasing_key: &Bytes, since: i64) -> Result<(), Status> {
        let delete = DeleteRangeRequest { key: leasing_key.clone(), ..DeleteRangeRequest::default() };
        let transaction = Transaction::default()
            .if_created_at(&Span::one(leasing_key), since)
            .then(Request::RequestDeleteRange(delete));
        Ok(self.0.cluster.client.call(&calls::TXN, transaction.request().clone()).await.map(drop)?)
    }
}

/// Returns whether the members refuse calls without a user.
fn is_auth_error(status: &Status) -> bool {
    matches!(status.code(), Code::PermissionDenied | Code::Unauthenticated | Code::InvalidArgument)
}
