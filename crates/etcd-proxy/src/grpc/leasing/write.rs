//! Writes that respect the owners of their keys.

use std::collections::HashSet;
use std::time::{Duration, Instant};

use bytes::Bytes;
use etcd_clientv3::calls;
use etcd_proto::etcdserverpb::request_op::Request;
use etcd_proto::etcdserverpb::{PutRequest, RangeResponse, TxnResponse};
use etcd_proto::mvccpb::KeyValue;
use futures_util::stream::{StreamExt as _, TryStreamExt as _, iter};
use tokio::sync::broadcast;
use tokio::time::timeout;
use tonic::{Code, Status};

use super::owned::Written;
use super::transaction::{PATH, Transaction, encode_response, range, ranges};
use super::{Leasing, REVOKE};
use crate::grpc::cache::Span;
use crate::grpc::call::{Call, has_credentials};

/// The maximum number of leasing key ranges that one transaction checks. Each check leaves the client one operation
/// less. If there are more ranges, the transaction checks one range that contains them all.
const MAX_CHECKS: usize = 4;

/// The number of owners that are asked at the same time.
const MAX_ASKED: usize = 16;

/// The time after which a write is tried again, although an owner has not given up its key.
const RETRY_INTERVAL: Duration = Duration::from_millis(500);

impl Leasing {
    /// Makes a write as soon as no other proxy owns its keys. Returns the encoded response.
    ///
    /// `operation` has the keys as the members know them, and `spans` the written keys as the client knows them. `message` is
    /// the request to the members without this protocol.
    ///
    /// # Errors
    /// The errors of the members. There is no timeout: the write waits until the client gives up.
    pub(in crate::grpc) async fn write(
        &self,
        call: &Call,
        message: &[u8],
        operation: &Request,
        spans: &[Span],
    ) -> Result<Bytes, Status> {
        loop {
            let mut deleted = self.0.deleted.subscribe();
            let owners = match self.try_write(call, operation, spans).await {
                Ok(Attempt::Done(response)) => return Ok(response),
                Ok(Attempt::Refused(owners)) => owners,
                // Users need no permission for leasing keys. If authentication is enabled, no proxy owns keys.
                Err(status) if status.code() == Code::PermissionDenied && has_credentials(&call.headers) => {
                    return self.0.cluster.unary(&call.path, &call.headers, message).await;
                }
                Err(status) => return Err(status),
            };
            let asked = iter(owners).map(|owner| self.revoke(owner)).buffer_unordered(MAX_ASKED);
            let others: Vec<Option<Bytes>> = asked.try_collect().await?;
            wait(&mut deleted, others.into_iter().flatten().collect()).await;
        }
    }

    async fn try_write(&self, call: &Call, operation: &Request, spans: &[Span]) -> Result<Attempt, Status> {
        let spans = if spans.len() > MAX_CHECKS { &[cover(spans)] } else { spans };
        let mut transaction = Transaction::default().then(operation.clone());
        let mut writes = Writes { leasing: self, keys: Vec::new() };
        for span in spans {
            let own = if span.end.is_empty() { self.0.owned.lock().begin_write(&span.key) } else { None };
            if let Some(since) = own {
                writes.keys.push((span.key.clone(), since));
                // The response has the new value.
                transaction = transaction.then(range(&Span::one(&self.0.namespace.with(&span.key))));
            }
            let checked = self.leasing_keys(span);
            transaction = transaction.if_created_at(&checked, own.unwrap_or(0)).otherwise(range(&checked));
        }
        let response = self.0.cluster.call(PATH, &call.headers, transaction.request()).await?;
        let TxnResponse { header, succeeded, responses } = response;
        let mut responses = responses.into_iter();
        if !succeeded {
            let owners = ranges(header, responses).flat_map(|range| range.kvs).collect();
            return Ok(Attempt::Refused(writes.end_without_change(owners)));
        }
        let response = responses.next().and_then(|operation| encode_response(header, operation));
        writes.end(ranges(header, responses));
        response
            .map(Attempt::Done)
            .ok_or_else(|| Status::internal("the response to a transaction is incomplete"))
    }

    /// Returns the leasing keys for a range of a client.
    pub(super) fn leasing_keys(&self, span: &Span) -> Span {
        let Span { mut key, mut end } = span.clone();
        self.0.prefix.add_to_range(&mut key, &mut end);
        Span { key, end }
    }

    /// Asks the owner of a leasing key to give it up. Returns the leasing key, or `None` if this proxy was the owner.
    async fn revoke(&self, owner: KeyValue) -> Result<Option<Bytes>, Status> {
        let KeyValue { key: leasing_key, create_revision, mod_revision, value, lease, .. } = owner;
        if self.0.owned.lock().has_lease(lease) {
            if let Some(key) = self.0.prefix.without(&leasing_key) {
                self.0.owned.lock().revoke(&key, mod_revision, Instant::now());
            }
            self.delete(&leasing_key, create_revision).await?;
            return Ok(None);
        }
        if value != REVOKE {
            let key = leasing_key.clone();
            let put = PutRequest { key, value: REVOKE.into(), ignore_lease: true, ..PutRequest::default() };
            let transaction = Transaction::default()
                .if_created_at(&Span::one(&leasing_key), create_revision)
                .then(Request::RequestPut(put));
            self.0.cluster.client.call(&calls::TXN, transaction.request().clone()).await?;
        }
        Ok(Some(leasing_key))
    }
}

/// The result of one transaction.
enum Attempt {
    /// The encoded response.
    Done(Bytes),
    /// These leasing keys have prevented it.
    Refused(Vec<KeyValue>),
}

/// The owned keys that a transaction may change, with the revisions at which their leasing keys were created.
struct Writes<'a> {
    leasing: &'a Leasing,
    keys: Vec<(Bytes, i64)>,
}

impl Writes<'_> {
    /// Ends the writes with the values after them.
    fn end(mut self, mut values: impl Iterator<Item = RangeResponse>) {
        for (key, since) in std::mem::take(&mut self.keys) {
            self.leasing.end_write(&key, since, values.next().map_or(Written::Unknown, Written::Value));
        }
    }

    /// Ends the writes after the transaction was refused. Returns the leasing keys that have caused it.
    fn end_without_change(mut self, mut owners: Vec<KeyValue>) -> Vec<KeyValue> {
        for (key, since) in std::mem::take(&mut self.keys) {
            let leasing_key = self.leasing.0.prefix.with(&key);
            let own =
                owners.iter().position(|owner| owner.key == leasing_key && owner.create_revision == since);
            let is_owned = own.map(|own| owners.swap_remove(own)).is_some();
            self.leasing.end_write(&key, since, if is_owned { Written::Nothing } else { Written::Unknown });
        }
        owners
    }
}

impl Drop for Writes<'_> {
    fn drop(&mut self) {
        for (key, since) in std::mem::take(&mut self.keys) {
            self.leasing.end_write(&key, since, Written::Unknown);
        }
    }
}

/// Waits until these leasing keys are deleted, but not too long, because an event can be missed.
async fn wait(deleted: &mut broadcast::Receiver<Bytes>, mut keys: HashSet<Bytes>) {
    let all = async {
        while !keys.is_empty() {
            let Ok(key) = deleted.recv().await else { return };
            keys.remove(&key);
        }
    };
    // In both cases, the transaction is tried again.
    let _in_time = timeout(RETRY_INTERVAL, all).await;
}

/// Returns a range that contains all of these.
fn cover(spans: &[Span]) -> Span {
    let key = spans.iter().map(|span| span.key.clone()).min().unwrap_or_default();
    let is_open = spans.iter().any(|span| span.end == b"\0"[..]);
    let end = spans.iter().map(|span| match &span.end[..] {
        // The first key after this one.
        [] => [&span.key[..], b"\0"].concat().into(),
        _ => span.end.clone(),
    });
    let end = if is_open { Bytes::from_static(b"\0") } else { end.max().unwrap_or_default() };
    Span { key, end }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_range_covers_several_keys() {
        let span = |key: &'static str, end: &'static str| Span { key: key.into(), end: end.into() };
        assert_eq!(cover(&[span("b", ""), span("a", ""), span("ab", "")]), span("a", "b\0"));
        assert_eq!(cover(&[span("b", "f"), span("a", ""), span("e", "")]), span("a", "f"));
        assert_eq!(cover(&[span("b", "\0"), span("a", "c")]), span("a", "\0"));
    }
}
