//! Clients that watch, and move from member to member.
//!
//! Each client has one stream with a few watches, which start now, in the past or in the future. It requests progress often.
//! On the next member, it resumes each watch after its last event or progress notification, as Go's client does.

use std::sync::atomic::{AtomicI64, AtomicUsize, Ordering};
use std::sync::{Arc, OnceLock};
use std::time::Duration;

use etcd_it::{DEADLINE, is_go_3_4};
use etcd_linearize::{Message, check_watch};
use etcd_proto::etcdserverpb::watch_client::WatchClient;
use etcd_proto::etcdserverpb::watch_request::RequestUnion;
use etcd_proto::etcdserverpb::{WatchCreateRequest, WatchProgressRequest, WatchRequest, WatchResponse};
use rand::rngs::StdRng;
use rand::{Rng as _, SeedableRng as _};
use tokio::runtime::Runtime;
use tokio::sync::mpsc;
use tokio::task::JoinSet;
use tokio::time::{Instant, interval, sleep_until, timeout};
use tokio_stream::wrappers::UnboundedReceiverStream;
use tonic::Status;
use tonic::transport::{Channel, Endpoint};

use super::clients::{Pace, change, name};
use super::model::{Change, KEYS, Key, Log};
use crate::load::wait_for_more;

const CLIENTS: usize = 3;
/// The time between two progress requests, and the pause after a member has failed.
const TICK: Duration = Duration::from_millis(40);
/// The time after which a client leaves a member that does not respond.
const PATIENCE: Duration = Duration::from_secs(2);
/// The id in a progress notification for the whole stream.
const ALL: i64 = -1;

/// The running clients. Dropping this ends them.
pub(super) struct Watchers {
    shared: Arc<Shared>,
    tasks: JoinSet<Vec<Watch>>,
}

#[derive(Default)]
struct Shared {
    /// The revision before the first write.
    first: i64,
    /// Go's etcd 3.4 sends progress before events, so it is not asked for it.
    wants_progress: bool,
    /// The highest revision in a response.
    newest: AtomicI64,
    /// The number of progress notifications.
    progress: AtomicUsize,
    /// The number of watches that were resumed on a member below the revision that they had reached.
    moved_back: AtomicUsize,
    /// All changes, as soon as the writes have ended.
    changes: OnceLock<Vec<(i64, Change)>>,
}

/// One watch, on all members on which it was resumed.
#[derive(Debug)]
struct Watch {
    /// `None` for all keys.
    key: Option<Key>,
    notifies: bool,
    /// The start revision on the next member.
    next: i64,
    /// Whether the current member has confirmed the watcher.
    is_created: bool,
    messages: Vec<Message<Change>>,
}

struct Client {
    members: Vec<WatchClient<Channel>>,
    random: StdRng,
    shared: Arc<Shared>,
    /// The watches of the stream. The id of a watcher is its index plus one.
    open: Vec<Watch>,
    ended: Vec<Watch>,
}

impl Watchers {
    /// Starts the clients of a store that was at revision `first` before its first write.
    pub(super) fn start(
        runtime: &Runtime,
        urls: &[String],
        first: i64,
        pace: Pace,
        random: &mut StdRng,
    ) -> Self {
        let wants_progress = !is_go_3_4();
        let shared = Arc::new(Shared { first, wants_progress, newest: first.into(), ..Shared::default() });
        let connect = |url: &String| {
            let endpoint = Endpoint::from_shared(url.clone()).expect("a URL");
            WatchClient::new(endpoint.connect_timeout(PATIENCE).connect_lazy())
        };
        let _guard = runtime.enter();
        let client = |_| {
            let (members, random) =
                (urls.iter().map(connect).collect(), StdRng::seed_from_u64(random.random()));
            Client { members, random, shared: Arc::clone(&shared), open: Vec::new(), ended: Vec::new() }.run()
        };
        let count = if pace == Pace::Slow { 1 } else { CLIENTS };
        let tasks = (0..count).map(client).collect();
        Self { shared, tasks }
    }

    /// Waits until the clients have got `more` further progress notifications.
    pub(super) fn wait_for_progress(&self, more: usize) {
        wait_for_more("progress notification", more, || self.shared.progress.load(Ordering::Relaxed));
    }

    /// Waits until `more` further watches were resumed on a member that is behind them.
    pub(super) fn wait_for_moves_to_lagging_members(&self, more: usize) {
        wait_for_more("move to a member that lags", more, || self.shared.moved_back.load(Ordering::Relaxed));
    }

    /// Waits until the open watches have got all changes, and checks the messages of all watches. `newest` is the last
    /// revision of the store.
    pub(super) fn judge(self, runtime: &Runtime, log: &Log, newest: i64) {
        let all =
            log.iter().flat_map(|(revision, changes)| changes.iter().map(|change| (*revision, *change)));
        let all = self.shared.changes.get_or_init(|| all.collect());
        let ended = runtime.block_on(async { timeout(DEADLINE, self.tasks.join_all()).await });
        let watches: Vec<_> =
            ended.expect("all watches get their last event").into_iter().flatten().collect();
        let (progress, moved_back) = (&self.shared.progress, &self.shared.moved_back);
        eprintln!(
            "{} watches, {progress:?} notifications, {moved_back:?} moves to a lagging member",
            watches.len()
        );
        for watch in watches {
            let changes: Vec<_> = all.iter().filter(|(_, change)| watch.wants(*change)).copied().collect();
            if let Err(violation) = check_watch(&changes, newest, &watch.messages) {
                let last = &watch.messages[violation.message.saturating_sub(8)..=violation.message];
                panic!("{violation:?} in a watch of key {:?}; the last messages: {last:?}", watch.key);
            }
        }
    }
}

impl Client {
    async fn run(mut self) -> Vec<Watch> {
        loop {
            self.choose_watches();
            if self.open.is_empty() {
                return self.ended;
            }
            let earliest = Instant::now() + TICK;
            if self.visit().await.is_err() {
                sleep_until(earliest).await; // between two looks
            }
        }
    }

    /// Ends some watches and begins others. After the last write, only keeps those that lack an event.
    fn choose_watches(&mut self) {
        let Self { random, shared, open, ended, .. } = self;
        let changes = shared.changes.get();
        ended.extend(open.extract_if(.., |watch| match (watch.messages.last(), changes) {
            (Some(Message::Compacted(_)), _) => true,
            (_, Some(changes)) => !watch.lacks_one_of(changes),
            (_, None) => random.random_ratio(1, 6),
        }));
        while changes.is_none() && (open.is_empty() || (open.len() < 3 && random.random_ratio(1, 4))) {
            let newest = shared.newest.load(Ordering::Relaxed);
            let next = match random.random_range(0..3) {
                0 => 0,
                1 => (newest - random.random_range(0..50)).max(shared.first + 1),
                _ => newest + random.random_range(1..30),
            };
            let key = random.random_bool(0.6).then(|| random.random_range(0..KEYS));
            let notifies = shared.wants_progress && random.random_bool(0.7);
            open.push(Watch { key, notifies, next, is_created: false, messages: Vec::new() });
        }
    }

    /// Watches on one member for a short time.
    async fn visit(&mut self) -> Result<(), Status> {
        let (requests, queue) = mpsc::unbounded_channel();
        // If the stream has ended, its responses show that.
        let send = |request| drop(requests.send(WatchRequest { request_union: Some(request) }));
        for (watch, id) in self.open.iter_mut().zip(1..) {
            watch.is_created = false;
            send(RequestUnion::CreateRequest(watch.request(id)));
        }
        let member = self.random.random_range(0..self.members.len());
        let opened = timeout(PATIENCE, self.members[member].watch(UnboundedReceiverStream::new(queue))).await;
        let mut responses = opened.map_err(|_| Status::deadline_exceeded("no response"))??.into_inner();
        let mut ticks = interval(TICK);
        // A slow member gets more time for the last events.
        let mut left = if self.shared.changes.get().is_some() { 10 } else { self.random.random_range(2..10) };
        while left > 0 {
            tokio::select! {
                response = responses.message() => self.receive(&response?.ok_or_else(|| Status::ok("the end"))?),
                _ = ticks.tick() => {
                    left -= 1;
                    if self.shared.wants_progress && self.random.random_bool(0.5) {
                        send(RequestUnion::ProgressRequest(WatchProgressRequest {}));
                    }
                }
            }
        }
        Ok(())
    }

    fn receive(&mut self, response: &WatchResponse) {
        let revision = response.header.map_or(0, |header| header.revision);
        self.shared.newest.fetch_max(revision, Ordering::Relaxed);
        assert!(response.compact_revision > 0 || !response.canceled, "a watcher was canceled: {response:?}");
        for (watch, id) in self.open.iter_mut().zip(1..) {
            if response.watch_id == id || (response.watch_id == ALL && watch.is_created) {
                watch.receive(response, revision, &self.shared);
            }
        }
    }
}

impl Watch {
    fn wants(&self, (key, _): Change) -> bool {
        self.key.is_none_or(|wanted| wanted == key)
    }

    fn lacks_one_of(&self, changes: &[(i64, Change)]) -> bool {
        self.next > 0
            && changes.iter().any(|(revision, change)| *revision >= self.next && self.wants(*change))
    }

    fn request(&self, watch_id: i64) -> WatchCreateRequest {
        let (key, range_end) =
            self.key.map_or_else(|| ("key".into(), "kez".into()), |key| (name(key), "".into()));
        let (start_revision, progress_notify) = (self.next, self.notifies);
        WatchCreateRequest {
            key,
            range_end,
            start_revision,
            progress_notify,
            watch_id,
            ..WatchCreateRequest::default()
        }
    }

    fn receive(&mut self, response: &WatchResponse, revision: i64, shared: &Shared) {
        let message = if response.compact_revision > 0 {
            self.is_created = false;
            Message::Compacted(response.compact_revision)
        } else if response.created {
            let has_got_some =
                self.messages.iter().any(|message| !matches!(message, Message::Created { .. }));
            shared
                .moved_back
                .fetch_add(usize::from(has_got_some && revision < self.next - 1), Ordering::Relaxed);
            let start = self.next;
            self.next = if start == 0 { revision + 1 } else { start };
            self.is_created = true;
            Message::Created { start, revision }
        } else if let Some(last) = response.events.last() {
            self.next = change(last).0 + 1;
            Message::Events(response.events.iter().map(change).collect())
        } else {
            shared.progress.fetch_add(1, Ordering::Relaxed);
            self.next = revision + 1;
            Message::Progress(revision)
        };
        self.messages.push(message);
    }
}
