//! The watch load: many watchers of one key on many connections.
//!
//! A put is complete when every watcher has received its event, and the number of puts in flight is limited.
//! So the servers deliver as fast as they can, without a backlog. The measured latency is that of an event:
//! from sending the put until the client reads the event from its stream.
//!
//! With `--streams`, all streams and the puts share one connection, and a put is complete when it is answered.
//! This is what etcd's own load client does. Its result depends on how long the responses of puts wait behind
//! events.

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::mpsc;
use std::time::{Duration, Instant};

use anyhow::{Context as _, anyhow};
use bytes::Bytes;
use etcd_proto::etcdserverpb::watch_request::RequestUnion;
use etcd_proto::etcdserverpb::{PutRequest, WatchCreateRequest, WatchRequest, WatchResponse};
use tokio::runtime::Runtime;
use tokio::sync::Semaphore;
use tokio::task::JoinSet;
use tokio_stream::StreamExt as _;
use tonic::Streaming;

use crate::connection::Client;
use crate::keys::Random;
use crate::load::{Call, Load};
use crate::measures::{Measures, Recorder};
use crate::options::Run;
use crate::progress::Progress;
use crate::round::{CostMeter, share};
use crate::target::Target;

const KEY: &[u8] = b"watched";

/// Number of bytes at the start of a value that contain the number of the put.
const NUMBER_BYTES: usize = 8;

/// Maximum time until all watchers have the event of a put.
const DELIVERY_TIMEOUT: Duration = Duration::from_secs(60);

/// The state that the putter and the readers share.
struct Shared {
    base: Instant,
    /// The time at which each put was sent, in nanoseconds since `base`.
    sent: Vec<AtomicU64>,
    /// The number of watchers that have not received the event yet, for each put.
    left: Vec<AtomicU64>,
    /// Limits the puts in flight.
    window: Semaphore,
    /// Whether a put is in flight only until it is answered.
    ends_with_response: bool,
    /// Has a permit for each put whose events have arrived.
    delivered: Semaphore,
    /// Number of puts before the round.
    warm_up: u64,
}

/// Measures one round.
pub(crate) fn measure(
    target: &Target,
    load: &Load,
    watchers: u64,
    streams: Option<u64>,
    run: &Run,
    label: &str,
) -> anyhow::Result<Measures> {
    let addresses = target.spread(load.connections, run.target)?;
    let puts = load.warm_up + load.total.context("a watch load needs a number of puts")?;
    let count = |_| AtomicU64::new(watchers);
    let shared = Arc::new(Shared {
        base: Instant::now(),
        sent: (0..puts).map(|_| AtomicU64::new(0)).collect(),
        left: (0..puts).map(count).collect(),
        window: Semaphore::new(usize::try_from(load.clients)?),
        ends_with_response: streams.is_some(),
        delivered: Semaphore::new(0),
        warm_up: load.warm_up,
    });
    let threads = run.threads().min(addresses.len());
    let (ready, readied) = mpsc::channel();
    let readers: Vec<_> = (0..threads)
        .map(|thread| {
            let own: Vec<_> = addresses.iter().skip(thread).step_by(threads).cloned().collect();
            let watchers = share(watchers, own.len(), addresses.len(), thread, threads);
            let (shared, ready) = (Arc::clone(&shared), ready.clone());
            let is_tls = target.is_tls;
            std::thread::spawn(move || read(&own, is_tls, watchers, streams, &shared, &ready))
        })
        .collect();
    let mut client = None;
    for _ in &readers {
        client = Some(readied.recv().context("a thread of the load client ended")?.context("cannot watch")?);
    }
    let client = client.filter(|_| streams.is_some());
    let putter = Putter::connect(client, &addresses[0], target.is_tls, load, shared)?;
    putter.put(0..load.warm_up, &Progress::new(&format!("{label}: warming up")))?;
    let before = CostMeter::begin(target)?;
    putter.put(load.warm_up..puts, &Progress::new(label))?;
    let spent = before.end(target)?;
    let mut all = Recorder::new();
    for reader in readers {
        let outcome = reader.join().map_err(|_| anyhow!("a thread of the load client panicked"))?;
        all.merge(&outcome.context("a watch failed")?);
    }
    Ok(spent.measures(&all))
}

/// Sends the puts, on the calling thread.
struct Putter {
    runtime: Runtime,
    client: Client,
    value: Bytes,
    shared: Arc<Shared>,
}

impl Putter {
    /// Uses `client`, or a new connection to `address`.
    fn connect(
        client: Option<Client>,
        address: &str,
        is_tls: bool,
        load: &Load,
        shared: Arc<Shared>,
    ) -> anyhow::Result<Self> {
        let runtime = runtime()?;
        let client = match client {
            Some(client) => client,
            None => runtime.block_on(Client::connect(address, is_tls))?,
        };
        let value = Random::new(1).bytes(load.value_size);
        Ok(Self { runtime, client, value, shared })
    }

    /// Sends these puts. Returns when every watcher has received all their events.
    fn put(&self, numbers: std::ops::Range<u64>, progress: &Progress) -> anyhow::Result<()> {
        self.runtime.block_on(async {
            let mut tasks = JoinSet::new();
            let total = numbers.end - numbers.start;
            for (done, number) in numbers.enumerate() {
                take(&self.shared.window, 1).await?;
                while let Some(ended) = tasks.try_join_next() {
                    ended.context("a put panicked")??;
                }
                progress.show(done as f64 / total as f64, done as u64);
                tasks.spawn(put(self.client.clone(), self.request(number), number, Arc::clone(&self.shared)));
            }
            while let Some(ended) = tasks.join_next().await {
                ended.context("a put panicked")??;
            }
            take(&self.shared.delivered, u32::try_from(total)?).await
        })
    }

    fn request(&self, number: u64) -> PutRequest {
        let mut value = number.to_be_bytes().to_vec();
        value.extend_from_slice(self.value.get(NUMBER_BYTES..).unwrap_or_default());
        PutRequest { key: Bytes::from_static(KEY), value: value.into(), ..PutRequest::default() }
    }
}

/// Takes `count` permits: waits until a put may be sent, or until the events of puts have arrived.
async fn take(permits: &Semaphore, count: u32) -> anyhow::Result<()> {
    let permits = tokio::time::timeout(DELIVERY_TIMEOUT, permits.acquire_many(count)).await;
    permits.with_context(|| format!("the events of a put take longer than {DELIVERY_TIMEOUT:?}"))??.forget();
    Ok(())
}

async fn put(
    mut client: Client,
    request: PutRequest,
    number: u64,
    shared: Arc<Shared>,
) -> anyhow::Result<()> {
    let now = u64::try_from(shared.base.elapsed().as_nanos()).unwrap_or(u64::MAX);
    shared.sent[index(number)].store(now, Ordering::Relaxed);
    client.call(Call::Put(request)).await.context("a put failed")?;
    if shared.ends_with_response {
        shared.window.add_permits(1);
    }
    Ok(())
}

/// Watches on all connections until all events were received.
fn read(
    addresses: &[String],
    is_tls: bool,
    watchers: u64,
    streams: Option<u64>,
    shared: &Arc<Shared>,
    ready: &mpsc::Sender<anyhow::Result<Client>>,
) -> anyhow::Result<Recorder> {
    let runtime = runtime()?;
    let opened = runtime.block_on(open(addresses, is_tls, watchers, streams.unwrap_or(1)));
    let (streams, opened) = match opened {
        Ok((streams, client)) => (streams, Ok(client)),
        Err(error) => (Vec::new(), Err(error)),
    };
    // The receiver is closed if another thread has failed.
    let _sent = ready.send(opened);
    let recorder = runtime.block_on(async {
        let mut tasks = JoinSet::new();
        for (stream, watchers) in streams {
            tasks.spawn(follow(stream, watchers, Arc::clone(shared)));
        }
        let mut all = Recorder::new();
        while let Some(ended) = tasks.join_next().await {
            all.merge(&ended.context("a watch panicked")??);
        }
        anyhow::Ok(all)
    })?;
    Ok(recorder)
}

/// Opens this number of streams on each connection, and distributes the watchers to them. Returns the streams and
/// the client of the last connection, after all watchers are created.
async fn open(
    addresses: &[String],
    is_tls: bool,
    watchers: u64,
    streams_each: u64,
) -> anyhow::Result<(Vec<(Streaming<WatchResponse>, u64)>, Client)> {
    let all = addresses.len() * usize::try_from(streams_each)?;
    let mut streams = Vec::with_capacity(all);
    let mut client = None;
    for number in 0..all {
        let own = share(watchers, 1, all, number, all);
        let create = WatchCreateRequest { key: Bytes::from_static(KEY), ..WatchCreateRequest::default() };
        let create = WatchRequest { request_union: Some(RequestUnion::CreateRequest(create)) };
        if number % usize::try_from(streams_each)? == 0 {
            let address = &addresses[streams.len() / usize::try_from(streams_each)?];
            client = Some(Client::connect(address, is_tls).await?);
        }
        let client = client.as_mut().context("no connection")?;
        // The stream of requests stays open, because a server may end the watch stream otherwise.
        let requests = tokio_stream::iter(vec![create; usize::try_from(own)?]).chain(tokio_stream::pending());
        let mut stream = client.watch(requests).await.context("no watch stream")?;
        for _ in 0..own {
            let created = stream.message().await.context("no watcher")?.context("no watcher")?;
            anyhow::ensure!(created.created && !created.canceled, "no watcher: {created:?}");
        }
        streams.push((stream, own));
    }
    Ok((streams, client.context("no connection")?))
}

async fn follow(
    mut stream: Streaming<WatchResponse>,
    watchers: u64,
    shared: Arc<Shared>,
) -> anyhow::Result<Recorder> {
    let mut recorder = Recorder::new();
    let mut missing = watchers * shared.sent.len() as u64;
    while missing > 0 {
        let response = stream.message().await.context("a stream failed")?.context("a stream ended")?;
        let now = u64::try_from(shared.base.elapsed().as_nanos()).unwrap_or(u64::MAX);
        for event in &response.events {
            let value = event.kv.as_ref().map_or(&[][..], |pair| &pair.value);
            let number = value.first_chunk().map(|bytes| u64::from_be_bytes(*bytes));
            let number = number.filter(|number| index(*number) < shared.sent.len());
            let number = number.context("an event without a put")?;
            missing = missing.checked_sub(1).context("an event came twice")?;
            if number >= shared.warm_up {
                let sent = shared.sent[index(number)].load(Ordering::Relaxed);
                recorder.success(Duration::from_nanos(now.saturating_sub(sent)));
            }
            if shared.left[index(number)].fetch_sub(1, Ordering::Relaxed) == 1 {
                shared.delivered.add_permits(1);
                if !shared.ends_with_response {
                    shared.window.add_permits(1);
                }
            }
        }
    }
    Ok(recorder)
}

fn index(number: u64) -> usize {
    usize::try_from(number).unwrap_or(usize::MAX)
}

fn runtime() -> anyhow::Result<Runtime> {
    tokio::runtime::Builder::new_current_thread().enable_all().build().context("cannot start a runtime")
}
