//! Writes the data of the loads.

use std::hash::{DefaultHasher, Hash as _, Hasher as _};
use std::time::{Duration, Instant};

use anyhow::Context as _;
use bytes::Bytes;
use etcd_proto::etcdserverpb::{DeleteRangeRequest, PutRequest, RequestOp, TxnRequest, request_op};
use futures_util::future::try_join_all;

use super::members::Members;
use super::trace::Change;
use crate::keys::Random;
use crate::list::write_while;
use crate::load::Call;
use crate::measures::{Measures, Recorder};
use crate::progress::Progress;

/// The number of requests in flight.
const CLIENTS: u64 = 32;
/// Limits of a transaction that fills a member. A member keeps thousands of entries in memory, so they must be small.
const TXN_BYTES: u64 = 128 << 10;
const TXN_PUTS: u64 = 128;
/// More entries than lie between two snapshots of the log, by default.
const LOG_ENTRIES: u64 = 12_000;
/// The size of the random bytes that values are cut from: far more than a compressor can remember.
const NOISE_BYTES: u64 = 32 << 20;
/// Small puts per second whose latency is measured beside another operation.
pub(super) const PROBE_RATE: u64 = 200;

/// Makes values that do not compress, without using the CPU that the servers need.
pub(super) struct Noise(Bytes);

impl Noise {
    pub(super) fn new() -> Self {
        Self(Random::new(1).bytes(NOISE_BYTES))
    }

    /// Returns the value with this number. `size` must be below 32 MiB.
    pub(super) fn value(&self, number: u64, size: u64) -> Bytes {
        let start = Random::new(number << 1).below(NOISE_BYTES - size);
        self.0.slice(start as usize..(start + size) as usize)
    }
}

/// Returns a key of about the length that Kubernetes uses. Keys with adjacent numbers are far apart in the order of keys.
pub(super) fn key(number: u64) -> Bytes {
    format!("/registry/pods/namespace-{:03}/pod-{number:010}", number % 997).into()
}

pub(super) fn put(key: Bytes, value: Bytes) -> PutRequest {
    PutRequest { key, value, ..PutRequest::default() }
}

pub(super) fn operation(put: PutRequest) -> RequestOp {
    RequestOp { request: Some(request_op::Request::RequestPut(put)) }
}

impl Members {
    /// Sends the calls with the numbers below `count`.
    pub(super) async fn send(&self, count: u64, call: impl Fn(u64) -> Call) -> anyhow::Result<Measures> {
        let progress = Progress::new("writing");
        let call = |number| {
            if number % 1024 == 0 {
                progress.show(number as f64 / count as f64, number);
            }
            call(number)
        };
        self.send_queues((0..CLIENTS).map(|client| (client..count).step_by(CLIENTS as usize).map(&call)))
            .await
    }

    /// Sends the changes of a history. Those of one key keep their order.
    pub(super) async fn replay(&self, changes: &[Change]) -> anyhow::Result<Measures> {
        let mut queues: Vec<Vec<Call>> = (0..CLIENTS).map(|_| Vec::new()).collect();
        for Change { key, value } in changes.iter().cloned() {
            let mut hasher = DefaultHasher::new();
            key.hash(&mut hasher);
            queues[(hasher.finish() % CLIENTS) as usize].push(match value {
                Some(value) => Call::Put(put(key, value)),
                None => Call::Delete(DeleteRangeRequest { key, ..DeleteRangeRequest::default() }),
            });
        }
        self.send_queues(queues.into_iter().map(Vec::into_iter)).await
    }

    /// Writes `count` values of about `size` bytes as fast as possible.
    ///
    /// Small puts follow, until the log has dropped these values. So a start does not replay them, and a new member
    /// needs a snapshot, as in a cluster that has run for some time.
    pub(super) async fn fill(
        &self,
        count: u64,
        size: u64,
        pair: impl Fn(u64) -> PutRequest,
    ) -> anyhow::Result<()> {
        let puts = (TXN_BYTES / size.max(1)).clamp(1, TXN_PUTS);
        let txn = |number: u64| {
            let success = (number * puts..count.min((number + 1) * puts)).map(&pair).map(operation).collect();
            Call::Txn(TxnRequest { success, ..TxnRequest::default() })
        };
        self.send(count.div_ceil(puts), txn).await?;
        self.put_small(LOG_ENTRIES).await?;
        self.settle().await
    }

    /// Creates `count` revisions of one small key.
    pub(super) async fn put_small(&self, count: u64) -> anyhow::Result<()> {
        self.send(count, |_| Call::Put(put("small".into(), "value".into()))).await.map(drop)
    }

    /// Sends small puts at a constant rate for some seconds.
    pub(super) async fn put_steadily(&self, rate: u64, seconds: u64) -> anyhow::Result<Measures> {
        Ok(write_while(&self.client(), rate, tokio::time::sleep(Duration::from_secs(seconds))).await?.0)
    }

    /// Sends each queue with its own client. The clients are distributed over the members.
    async fn send_queues(
        &self,
        queues: impl Iterator<Item = impl Iterator<Item = Call>>,
    ) -> anyhow::Result<Measures> {
        let begun = Instant::now();
        let clients =
            queues.zip(self.clients.iter().cloned().cycle()).map(|(queue, mut client)| async move {
                let mut recorder = Recorder::new();
                for call in queue {
                    let sent = Instant::now();
                    client.call(call).await.context("a write failed")?;
                    recorder.success(sent.elapsed());
                }
                anyhow::Ok(recorder)
            });
        let mut all = Recorder::new();
        try_join_all(clients).await?.iter().for_each(|recorder| all.merge(recorder));
        Ok(all.measures(begun.elapsed().as_secs_f64()))
    }
}
