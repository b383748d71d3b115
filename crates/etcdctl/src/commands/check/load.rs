//! Concurrent clients that write.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::{Duration, Instant};

use bytes::Bytes;
use etcd_cli::{Failure, screen};
use etcd_clientv3::{Client, calls};
use etcd_proto::etcdserverpb::PutRequest;
use parking_lot::Mutex;
use tokio::sync::Semaphore;
use tokio::task::JoinSet;

use crate::context::Context;

/// The results of all writes.
#[derive(Debug, Default)]
pub(super) struct Stats {
    /// The durations of the successful writes.
    pub(super) times: Vec<Duration>,
    /// The number of failed writes for each error.
    pub(super) errors: BTreeMap<String, usize>,
}

impl Stats {
    pub(super) fn slowest(&self) -> f64 {
        self.times.iter().max().map_or(0.0, Duration::as_secs_f64)
    }

    /// Returns the standard deviation of the durations.
    pub(super) fn deviation(&self) -> f64 {
        let count = self.times.len().max(1) as f64;
        let mean = self.times.iter().map(Duration::as_secs_f64).sum::<f64>() / count;
        let squares = self.times.iter().map(|time| (time.as_secs_f64() - mean).powi(2));
        (squares.sum::<f64>() / count).sqrt()
    }

    /// Prints the errors. Returns whether there are any.
    pub(super) fn print_errors(&self) -> Result<bool, Failure> {
        if !self.errors.is_empty() {
            screen::print_line("FAIL: too many errors")?;
        }
        for (error, count) in &self.errors {
            screen::print_line(format_args!("FAIL: ERROR({error}) -> {count}"))?;
        }
        Ok(!self.errors.is_empty())
    }
}

/// The key prefix, key size and value of the writes.
#[derive(Debug, Clone)]
pub(super) struct Pair {
    pub(super) prefix: String,
    pub(super) key_size: usize,
    pub(super) value: Bytes,
}

impl Pair {
    /// Creates a request with a new key: the prefix, random bytes, and zeros.
    fn request(&self) -> PutRequest {
        let mut key = self.prefix.clone().into_bytes();
        key.extend_from_slice(&rand::random::<u64>().to_be_bytes());
        key.resize(self.prefix.len() + self.key_size, 0);
        PutRequest { key: key.into(), value: self.value.clone(), ..PutRequest::default() }
    }
}

/// Clients that write one key for each permit.
pub(super) struct Writers {
    tasks: JoinSet<()>,
    permits: Arc<Semaphore>,
    stats: Arc<Mutex<Stats>>,
    count: usize,
}

impl Writers {
    /// Starts `count` clients. Each has its own connection.
    pub(super) async fn start(context: &Context, count: usize, pair: &Pair) -> Result<Self, Failure> {
        let (permits, stats) = (Arc::new(Semaphore::new(0)), Arc::new(Mutex::new(Stats::default())));
        let mut tasks = JoinSet::new();
        for _ in 0..count {
            let client = context.client().await?;
            tasks.spawn(write(client, pair.clone(), Arc::clone(&permits), Arc::clone(&stats)));
        }
        Ok(Self { tasks, permits, stats, count })
    }

    /// Allows up to `wanted` more writes, but not more than there are clients at the same time. Returns the
    /// number.
    pub(super) fn allow(&self, wanted: usize) -> usize {
        let allowed = wanted.min(self.count.saturating_sub(self.permits.available_permits()));
        self.permits.add_permits(allowed);
        allowed
    }

    /// Returns the number of finished writes.
    pub(super) fn done(&self) -> usize {
        let stats = self.stats.lock();
        stats.times.len() + stats.errors.values().sum::<usize>()
    }

    /// Waits for all open writes and returns the results.
    pub(super) async fn finish(mut self) -> Stats {
        self.permits.close();
        while self.tasks.join_next().await.is_some() {}
        std::mem::take(&mut *self.stats.lock())
    }
}

async fn write(client: Client, pair: Pair, permits: Arc<Semaphore>, stats: Arc<Mutex<Stats>>) {
    while let Ok(permit) = permits.acquire().await {
        permit.forget();
        let begun = Instant::now();
        let outcome = client.call_without_limit(&calls::PUT, pair.request()).await;
        let mut stats = stats.lock();
        match outcome {
            Ok(_) => stats.times.push(begun.elapsed()),
            Err(error) => *stats.errors.entry(error.to_string()).or_default() += 1,
        }
    }
}
