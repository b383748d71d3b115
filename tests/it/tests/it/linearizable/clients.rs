//! Clients that send random requests, and their history.

use std::error::Error;
use std::io;
use std::sync::atomic::{AtomicBool, AtomicU32, AtomicUsize, Ordering};
use std::sync::{Arc, Mutex};
use std::time::Duration;

use etcd_it::DEADLINE;
use etcd_proto::etcdserverpb::compare::{CompareResult, CompareTarget, TargetUnion};
use etcd_proto::etcdserverpb::kv_client::KvClient;
use etcd_proto::etcdserverpb::request_op::Request;
use etcd_proto::etcdserverpb::response_op::Response;
use etcd_proto::etcdserverpb::watch_client::WatchClient;
use etcd_proto::etcdserverpb::watch_request::RequestUnion;
use etcd_proto::etcdserverpb::{
    Compare, DeleteRangeRequest, PutRequest, RangeRequest, RequestOp, ResponseHeader, ResponseOp, TxnRequest,
    WatchCreateRequest, WatchRequest,
};
use etcd_proto::mvccpb::{Event, KeyValue};
use rand::rngs::StdRng;
use rand::{Rng as _, SeedableRng as _};
use tokio::runtime::Runtime;
use tokio::task::JoinHandle;
use tonic::Status;
use tonic::transport::{Channel, Endpoint};

use super::model::{Change, History, KEYS, Key, Log, Op, Output, Pair};
use crate::load::wait_for_more;

const CLIENTS: usize = 6;
/// Timeout of a request. After it, the result is unknown.
const REQUEST_TIMEOUT: Duration = Duration::from_secs(4);

/// The behaviour of the clients.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Pace {
    /// They send any request to any member, without a pause.
    Full,
    /// They pause, and after an error they only read from that member until it responds. The cost of the search grows
    /// with the operations times the writes with an unknown result, so long tests need this.
    Gentle,
    /// Like `Gentle`, with longer pauses. They leave the processor to threads with a low priority.
    Slow,
}

impl Pace {
    /// Returns the pause after a response, and the one after an error.
    const fn pauses(self) -> (Duration, Duration) {
        match self {
            Self::Full => (Duration::ZERO, Duration::from_millis(5)),
            Self::Gentle => (Duration::from_millis(40), Duration::from_millis(5)),
            Self::Slow => (Duration::from_millis(250), Duration::from_millis(50)),
        }
    }
}

/// The running clients.
#[derive(Default)]
pub(super) struct Clients {
    shared: Arc<Shared>,
    tasks: Vec<JoinHandle<()>>,
}

#[derive(Default)]
struct Shared {
    history: Mutex<History>,
    responses: AtomicUsize,
    values: AtomicU32,
    over: AtomicBool,
}

impl Clients {
    /// Starts the clients. Each has a connection to every member, and makes random choices with a seed from
    /// `random`.
    pub(super) fn start(runtime: &Runtime, urls: &[String], pace: Pace, random: &mut StdRng) -> Self {
        let shared = Arc::new(Shared::default());
        let connect = |url: &String| {
            let endpoint = Endpoint::from_shared(url.clone()).expect("a URL");
            KvClient::new(endpoint.timeout(REQUEST_TIMEOUT).connect_timeout(REQUEST_TIMEOUT).connect_lazy())
        };
        let _guard = runtime.enter();
        let tasks = (0..CLIENTS)
            .map(|_| {
                let members = urls.iter().map(connect).collect();
                let random = StdRng::seed_from_u64(random.random());
                runtime.spawn(work(members, pace, random, Arc::clone(&shared)))
            })
            .collect();
        Self { shared, tasks }
    }

    /// Waits until `more` further operations have ended.
    pub(super) fn wait_for_responses(&self, more: usize) {
        wait_for_more("response", more, || self.shared.responses.load(Ordering::Relaxed));
    }

    /// Stops the clients and returns their history.
    pub(super) fn stop(self, runtime: &Runtime) -> History {
        self.shared.over.store(true, Ordering::Relaxed);
        for task in self.tasks {
            runtime.block_on(task).unwrap();
        }
        std::mem::take(&mut *self.shared.history.lock().unwrap())
    }
}

/// Returns all writes from revision `from` to `revision`, from a watch of this member. The last one must be a write of the
/// clients.
pub(super) async fn log(url: &str, from: i64, revision: i64) -> Log {
    let create = WatchCreateRequest {
        key: "key".into(),
        range_end: "kez".into(),
        start_revision: from,
        ..WatchCreateRequest::default()
    };
    let create = WatchRequest { request_union: Some(RequestUnion::CreateRequest(create)) };
    let mut client = WatchClient::connect(url.to_owned()).await.unwrap().max_decoding_message_size(64 << 20);
    // The stream of requests stays open.
    let requests = futures_util::StreamExt::chain(tokio_stream::once(create), tokio_stream::pending());
    let mut responses = client.watch(requests).await.unwrap().into_inner();
    let mut log = Log::new();
    while log.last_key_value().map_or(from - 1, |(last, _)| *last) < revision {
        let response = tokio::time::timeout(DEADLINE, responses.message()).await.expect("events in time");
        for event in response.unwrap().expect("the stream stays open").events {
            let (revision, change) = change(&event);
            log.entry(revision).or_default().push(change);
        }
    }
    log
}

/// Returns the revision and the change of an event.
pub(super) fn change(event: &Event) -> (i64, Change) {
    let changed = event.kv.as_ref().expect("an event has a pair");
    let name = std::str::from_utf8(&changed.key).unwrap();
    let key = name.strip_prefix("key").unwrap().parse().unwrap();
    let value = if event.r#type == 0 { value(&changed.value) } else { 0 };
    (changed.mod_revision, (key, value))
}

async fn work(mut members: Vec<KvClient<Channel>>, pace: Pace, mut random: StdRng, shared: Arc<Shared>) {
    // For each key, the revision of its last change that this client has read.
    let mut seen = [0; KEYS];
    let mut has_failed = vec![false; members.len()];
    let (after_response, after_error) = pace.pauses();
    while !shared.over.load(Ordering::Relaxed) {
        let mut op = choose(&mut random, &shared, &seen);
        let member = random.random_range(0..members.len());
        if pace != Pace::Full && has_failed[member] {
            op = Op::Get(op.keys()[0]);
        }
        let id = shared.history.lock().unwrap().call(op);
        let outcome = send(&mut members[member], op).await;
        has_failed[member] = outcome.is_err();
        match outcome {
            Ok(output) => {
                for (key, pair) in op.keys().into_iter().zip(&output.pairs) {
                    let modified = pair.map_or(0, |pair| pair.modified);
                    seen[key] = if output.wrote { output.revision } else { modified };
                }
                shared.history.lock().unwrap().complete(id, output);
                shared.responses.fetch_add(1, Ordering::Relaxed);
                if !after_response.is_zero() {
                    tokio::time::sleep(after_response).await; // between two looks
                }
            }
            Err(status) => {
                if matches!(op, Op::Get(_)) || was_not_sent(&status) {
                    shared.history.lock().unwrap().discard(id);
                }
                // The member is down. The client continues with another one after a short pause.
                tokio::time::sleep(after_error).await; // between two looks
            }
        }
    }
}

/// Returns whether the request was certainly not sent.
fn was_not_sent(status: &Status) -> bool {
    let mut error: Option<&dyn Error> = Some(status);
    while let Some(cause) = error {
        let refused = cause.downcast_ref::<io::Error>();
        if refused.is_some_and(|error| error.kind() == io::ErrorKind::ConnectionRefused) {
            return true;
        }
        error = cause.source();
    }
    false
}

fn choose(random: &mut StdRng, shared: &Shared, seen: &[i64; KEYS]) -> Op {
    let key = random.random_range(0..KEYS);
    let value = || 1 + shared.values.fetch_add(1, Ordering::Relaxed);
    match random.random_range(0..10) {
        0..4 => Op::Get(key),
        4..7 => Op::Put(key, value()),
        7 => Op::Delete(key),
        _ => {
            let other = (key + random.random_range(1..KEYS)) % KEYS;
            Op::Swap { key, other, modified: seen[key], value: value() }
        }
    }
}

impl Op {
    fn keys(self) -> Vec<Key> {
        match self {
            Self::Get(key) | Self::Put(key, _) | Self::Delete(key) => vec![key],
            Self::Swap { key, other, .. } => vec![key, other],
        }
    }
}

async fn send(client: &mut KvClient<Channel>, op: Op) -> Result<Output, Status> {
    match op {
        Op::Get(key) => {
            let response = client.range(range(key)).await?.into_inner();
            Ok(output(response.header, vec![response.kvs.first().map(pair)], false))
        }
        Op::Put(key, value) => {
            let response = client.put(put(key, value)).await?.into_inner();
            Ok(output(response.header, vec![response.prev_kv.as_ref().map(pair)], true))
        }
        Op::Delete(key) => {
            let request =
                DeleteRangeRequest { key: name(key), prev_kv: true, ..DeleteRangeRequest::default() };
            let response = client.delete_range(request).await?.into_inner();
            Ok(output(response.header, vec![response.prev_kvs.first().map(pair)], response.deleted > 0))
        }
        Op::Swap { key, other, modified, value } => {
            let response = client.txn(swap(key, other, modified, value)).await?.into_inner();
            let pairs = response.responses.iter().map(pair_of).collect();
            Ok(output(response.header, pairs, response.succeeded))
        }
    }
}

fn swap(key: Key, other: Key, modified: i64, value: u32) -> TxnRequest {
    let op = |request| RequestOp { request: Some(request) };
    let compare = Compare {
        result: CompareResult::Equal as i32,
        target: CompareTarget::Mod as i32,
        key: name(key),
        target_union: Some(TargetUnion::ModRevision(modified)),
        ..Compare::default()
    };
    TxnRequest {
        compare: vec![compare],
        success: [key, other].map(|key| op(Request::RequestPut(put(key, value)))).to_vec(),
        failure: [key, other].map(|key| op(Request::RequestRange(range(key)))).to_vec(),
    }
}

fn range(key: Key) -> RangeRequest {
    RangeRequest { key: name(key), ..RangeRequest::default() }
}

fn put(key: Key, value: u32) -> PutRequest {
    // Every third value is so large that it is stored in a segment.
    let width = if value.is_multiple_of(3) { 600 } else { 0 };
    PutRequest {
        key: name(key),
        value: format!("{value:0width$}").into(),
        prev_kv: true,
        ..PutRequest::default()
    }
}

pub(super) fn name(key: Key) -> bytes::Bytes {
    format!("key{key}").into()
}

fn output(header: Option<ResponseHeader>, pairs: Vec<Option<Pair>>, wrote: bool) -> Output {
    Output { revision: header.expect("every response has a header").revision, pairs, wrote }
}

fn pair_of(response: &ResponseOp) -> Option<Pair> {
    match response.response.as_ref().expect("an operation has a response") {
        Response::ResponseRange(range) => range.kvs.first().map(pair),
        Response::ResponsePut(put) => put.prev_kv.as_ref().map(pair),
        other => panic!("an unexpected response: {other:?}"),
    }
}

fn pair(pair: &KeyValue) -> Pair {
    Pair {
        value: value(&pair.value),
        created: pair.create_revision,
        modified: pair.mod_revision,
        version: pair.version,
    }
}

fn value(bytes: &[u8]) -> u32 {
    let text = std::str::from_utf8(bytes).expect("values are numbers");
    text.parse().expect("values are numbers")
}
