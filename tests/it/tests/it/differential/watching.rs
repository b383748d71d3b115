//! Watch streams of both servers, and the expected events of each watcher: the filtered events of one log.

use std::time::Duration;

use etcd_proto::etcdserverpb::watch_client::WatchClient;
use etcd_proto::etcdserverpb::watch_create_request::FilterType;
use etcd_proto::etcdserverpb::watch_request::RequestUnion;
use etcd_proto::etcdserverpb::{
    ResponseHeader, WatchCancelRequest, WatchCreateRequest, WatchProgressRequest, WatchRequest, WatchResponse,
};
use etcd_proto::mvccpb::Event;
use tokio::sync::mpsc;
use tokio_stream::wrappers::ReceiverStream;
use tonic::Streaming;

use super::call::{Actor, NOBODY, Side};
use super::rules;

/// The stream in this slot receives all events from the beginning.
const LOG: usize = 0;
/// Number of slots for streams, including the one of the log.
pub(super) const STREAMS: usize = 4;
/// Slot of a stream that exists only during [`Watching::settle`].
const SETTLING: usize = STREAMS;

/// The watch streams and watchers of both servers.
pub(super) struct Watching {
    /// The streams of each server.
    streams: [Vec<Option<Stream>>; 2],
    watchers: Vec<Watcher>,
    /// The responses to the first watcher of each stream, see [`companion`].
    companions: Vec<WatchResponse>,
    /// The user of each stream.
    actors: Vec<Actor>,
    /// All events until now, with previous values.
    log: Vec<Event>,
    /// The compact revision.
    pub(super) compacted: i64,
}

struct Stream {
    requests: mpsc::Sender<WatchRequest>,
    responses: Streaming<WatchResponse>,
}

struct Watcher {
    slot: usize,
    id: i64,
    create: WatchCreateRequest,
    expected: Vec<Event>,
    /// Number of events that each server has sent.
    seen: [usize; 2],
    /// A watcher may start at the compact revision. Then etcd 3.4 may omit the deletes of that revision.
    lossy: Option<i64>,
}

/// The description of a difference.
type Difference = String;

impl Watching {
    pub(super) async fn start(sides: &[Side; 2]) -> Result<Self, Difference> {
        let none = || (0..=SETTLING).map(|_| None).collect();
        let mut watching = Self {
            streams: [none(), none()],
            watchers: Vec::new(),
            companions: vec![WatchResponse::default(); SETTLING + 1],
            actors: vec![NOBODY; SETTLING + 1],
            log: Vec::new(),
            compacted: 0,
        };
        watching.open_log(sides, NOBODY).await?;
        Ok(watching)
    }

    /// Opens the stream of the log. It starts after the last known event.
    async fn open_log(&mut self, sides: &[Side; 2], actor: Actor) -> Result<(), Difference> {
        self.open(sides, LOG, actor).await?;
        let start_revision = self.log.last().map_or(0, |last| revision(last) + 1);
        self.ask(LOG, RequestUnion::CreateRequest(WatchCreateRequest { start_revision, ..everything() }))
            .await;
        for side in 0..2 {
            let created = self.next(side, LOG).await?;
            if !created.created || created.canceled {
                return Err(format!("no log: {created:?}"));
            }
        }
        Ok(())
    }

    /// Opens the log again as root after authentication was enabled, and closes other streams without a user.
    /// This server ends their watchers, but etcd does not.
    pub(super) async fn reopen_as_root(&mut self, sides: &[Side; 2]) -> Result<(), Difference> {
        for slot in 1..STREAMS {
            if self.actors[slot] == NOBODY {
                self.close(slot);
            }
        }
        self.open_log(sides, "root").await
    }

    /// Closes the streams of all users except root, because their permissions may have changed.
    pub(super) fn close_streams_of_users(&mut self) {
        for slot in 1..STREAMS {
            if self.actors[slot] != "root" {
                self.close(slot);
            }
        }
    }

    /// Returns stream and id of all watchers.
    pub(super) fn live(&self) -> Vec<(usize, i64)> {
        self.watchers.iter().map(|watcher| (watcher.slot, watcher.id)).collect()
    }

    pub(super) fn is_open(&self, slot: usize) -> bool {
        self.streams[0][slot].is_some()
    }

    /// Opens a stream in this slot. Closes the previous one.
    pub(super) async fn open(
        &mut self,
        sides: &[Side; 2],
        slot: usize,
        actor: Actor,
    ) -> Result<(), Difference> {
        self.close(slot);
        self.actors[slot] = actor;
        for (side, streams) in sides.iter().zip(&mut self.streams) {
            let (requests, receiver) = mpsc::channel(16);
            // The first request is sent with the call, because Go's server sends its headers only with the
            // first response.
            let first = WatchRequest { request_union: Some(RequestUnion::CreateRequest(companion())) };
            requests.send(first).await.map_err(|error| error.to_string())?;
            let mut request = side.request(actor, ReceiverStream::new(receiver));
            request.set_timeout(Duration::from_secs(3600));
            let mut client = WatchClient::new(side.channel.clone()).max_decoding_message_size(64 << 20);
            let responses = client.watch(request).await.map_err(|status| format!("no stream: {status}"))?;
            streams[slot] = Some(Stream { requests, responses: responses.into_inner() });
        }
        let first = [self.next(0, slot).await?, self.next(1, slot).await?];
        self.companions[slot] = first[0].clone();
        rules::same_creation(
            &[first[0].clone(), rules::as_of_3_7(first[1].clone(), &companion())],
            &companion(),
        )
    }

    /// Closes all streams with a token, because etcd 3.4 checks the tokens of streams even when
    /// authentication is off.
    pub(super) fn close_with_tokens(&mut self) {
        for slot in 1..STREAMS {
            if self.actors[slot] != NOBODY {
                self.close(slot);
            }
        }
    }

    pub(super) fn close(&mut self, slot: usize) {
        self.watchers.retain(|watcher| watcher.slot != slot);
        for streams in &mut self.streams {
            streams[slot] = None;
        }
    }

    /// Creates a watcher on both servers, and reads its past events. Returns whether it was created.
    pub(super) async fn create(
        &mut self,
        slot: usize,
        create: &WatchCreateRequest,
    ) -> Result<bool, Difference> {
        let request = || RequestUnion::CreateRequest(create.clone());
        self.ask_one(0, slot, request()).await;
        let ours = self.next(0, slot).await?;
        if rules::is_watch_refused_since(&ours, create) {
            return Ok(false);
        }
        self.ask_one(1, slot, request()).await;
        let responses = [ours, rules::as_of_3_7(self.next(1, slot).await?, create)];
        rules::same_creation(&responses, create)?;
        if responses[0].canceled {
            return Ok(false);
        }
        if create.start_revision > 0 && create.start_revision < self.compacted {
            let canceled = [self.next(0, slot).await?, self.next(1, slot).await?];
            same("the end of a watcher at a compacted revision", &canceled)?;
            if !canceled[0].canceled || canceled[0].compact_revision != self.compacted {
                return Err(format!("compacted to {}, and: {canceled:?}", self.compacted));
            }
            // The id stays in use until the watcher is canceled, even after it has ended.
            self.cancel(slot, canceled[0].watch_id).await?;
            return Ok(false);
        }
        let mut watcher = Watcher {
            slot,
            id: responses[0].watch_id,
            create: create.clone(),
            expected: Vec::new(),
            seen: [0; 2],
            lossy: (create.start_revision == self.compacted).then_some(self.compacted),
        };
        if create.start_revision > 0 {
            for event in &self.log {
                let mut event = event.clone();
                // The previous value is read when the event is sent.
                if revision(&event) - 1 < self.compacted {
                    event.prev_kv = None;
                }
                watcher.expect(&event);
            }
        }
        self.watchers.push(watcher);
        self.catch_up().await?;
        Ok(true)
    }

    /// Cancels a watcher on both servers and compares their responses. The watcher may not exist.
    pub(super) async fn cancel(&mut self, slot: usize, id: i64) -> Result<(), Difference> {
        self.watchers.retain(|watcher| (watcher.slot, watcher.id) != (slot, id));
        self.ask(slot, RequestUnion::CancelRequest(WatchCancelRequest { watch_id: id })).await;
        // This request is always refused, because the watcher exists. Its response shows that the
        // cancellation is complete.
        self.ask(slot, RequestUnion::CreateRequest(companion())).await;
        let mut said = [Vec::new(), Vec::new()];
        for (side, said) in said.iter_mut().enumerate() {
            while said.last().is_none_or(|last: &WatchResponse| !last.created) {
                said.push(self.next(side, slot).await?);
            }
            // The texts are different, but the state must be the same.
            let last = said.last_mut().expect("the loop ends after a response");
            let canceled = last.canceled;
            *last = WatchResponse { created: true, canceled, ..WatchResponse::default() };
            self.companions[slot] = last.clone();
        }
        same("the responses for a canceled watcher", &said)
    }

    /// Requests progress from both servers. They respond only if no watcher of the stream waits for a future
    /// revision.
    pub(super) async fn progress(&mut self, slot: usize) -> Result<(), Difference> {
        let now = self.log.last().map_or(1, revision);
        let is_told = |watcher: &Watcher| watcher.slot != slot || watcher.create.start_revision <= now;
        if self.companions[slot].canceled || !self.watchers.iter().all(is_told) {
            return Ok(());
        }
        self.ask(slot, RequestUnion::ProgressRequest(WatchProgressRequest {})).await;
        same("progress", &[self.next(0, slot).await?, self.next(1, slot).await?])
    }

    /// Waits until no watcher is waiting for missed events, because a compaction could remove these. Returns
    /// false if this is not possible. The servers read missed events for all such watchers at once. So when
    /// an additional watcher has its event, the others have theirs.
    pub(super) async fn settle(&mut self, sides: &[Side; 2], actor: Actor) -> Result<bool, Difference> {
        let Some(now) = self.log.last().map(revision) else { return Ok(true) };
        if !self.watchers.iter().any(|watcher| watcher.create.start_revision > 0) {
            return Ok(true);
        }
        // Events of the compact revision may be lost.
        if now == self.compacted {
            return Ok(false);
        }
        self.open(sides, SETTLING, actor).await?;
        if self.companions[SETTLING].canceled {
            return Ok(false);
        }
        let create = WatchCreateRequest { start_revision: now, ..everything() };
        self.ask(SETTLING, RequestUnion::CreateRequest(create)).await;
        let mut is_settled = true;
        for side in 0..2 {
            is_settled &= !self.next(side, SETTLING).await?.canceled;
            while is_settled && self.next(side, SETTLING).await?.events.is_empty() {}
        }
        self.close(SETTLING);
        Ok(is_settled)
    }

    /// Reads the log up to `revision` from both servers, and then the expected events of every watcher.
    pub(super) async fn follow(&mut self, to: i64) -> Result<(), Difference> {
        let mut new_events = [Vec::new(), Vec::new()];
        for (side, new_events) in new_events.iter_mut().enumerate() {
            let known = self.log.last().map_or(1, revision);
            while new_events.last().map_or(known, revision) < to {
                let response = self.next(side, LOG).await?;
                if response.events.is_empty() {
                    return Err(format!("not events in the log of {}: {response:?}", rules::NAMES[side]));
                }
                new_events.extend(response.events);
            }
        }
        same("events", &new_events)?;
        let [new_events, _] = new_events;
        for event in new_events {
            for watcher in &mut self.watchers {
                watcher.expect(&event);
            }
            self.log.push(event);
        }
        self.catch_up().await
    }

    /// Reads until every watcher has received its expected events from both servers.
    async fn catch_up(&mut self) -> Result<(), Difference> {
        for side in 0..2 {
            for slot in 1..STREAMS {
                while self.watchers.iter().any(|one| one.slot == slot && one.is_missing_events(side)) {
                    let response = self.next(side, slot).await?;
                    self.take(side, slot, response)?;
                }
            }
        }
        Ok(())
    }

    fn take(&mut self, side: usize, slot: usize, response: WatchResponse) -> Result<(), Difference> {
        let name = rules::NAMES[side];
        let mut watchers = self.watchers.iter_mut();
        let watcher = watchers.find(|one| (one.slot, one.id) == (slot, response.watch_id));
        let Some(watcher) = watcher else { return Err(format!("{name}: for no watcher: {response:?}")) };
        if response.canceled || response.created || response.events.is_empty() {
            return Err(format!("{name}: not events: {response:?}"));
        }
        if response.fragment && !watcher.create.fragment {
            return Err(format!("{name}: an unexpected fragment: watcher {}", response.watch_id));
        }
        for event in response.events {
            let rest = watcher.expected[watcher.seen[side]..].iter();
            watcher.seen[side] +=
                rest.take_while(|one| **one != event && watcher.may_lack(side, one)).count();
            let expected = watcher.expected.get(watcher.seen[side]);
            if expected != Some(&event) {
                return Err(format!(
                    "{name}: {:?}\n  has received {} events, and expects {expected:?}\n  but receives {event:?}",
                    watcher.create, watcher.seen[side]
                ));
            }
            watcher.seen[side] += 1;
        }
        Ok(())
    }

    async fn ask(&self, slot: usize, union: RequestUnion) {
        for side in 0..2 {
            self.ask_one(side, slot, union.clone()).await;
        }
    }

    async fn ask_one(&self, side: usize, slot: usize, union: RequestUnion) {
        let stream = self.streams[side][slot].as_ref().expect("steps are for open streams");
        // If the stream has ended, reading it returns the error.
        let _sent = stream.requests.send(WatchRequest { request_union: Some(union) }).await;
    }

    /// Returns the next response of one server on one stream, without ids.
    async fn next(&mut self, side: usize, slot: usize) -> Result<WatchResponse, Difference> {
        let name = rules::NAMES[side];
        let stream = self.streams[side][slot].as_mut().expect("steps are for open streams");
        let message = tokio::time::timeout(etcd_it::DEADLINE, stream.responses.message()).await;
        let message = message.map_err(|_| format!("{name}: no response on watch stream {slot}"))?;
        let message = message.map_err(|status| format!("{name}: watch stream {slot} ended: {status}"))?;
        let mut response = message.ok_or_else(|| format!("{name}: watch stream {slot} ended"))?;
        let revision = response.header.map_or(0, |header| header.revision);
        response.header = Some(ResponseHeader { revision, ..ResponseHeader::default() });
        Ok(response)
    }
}

impl Watcher {
    fn expect(&mut self, event: &Event) {
        let create = &self.create;
        let key = &event.kv.as_ref().expect("an event has a pair").key;
        let is_in = match &create.range_end[..] {
            b"" => key == &create.key,
            b"\0" => key >= &create.key,
            end => *key >= create.key && key[..] < *end,
        };
        let unwanted = if is_delete(event) { FilterType::Nodelete } else { FilterType::Noput };
        let is_unwanted = create.filters.contains(&(unwanted as i32));
        if is_in && !is_unwanted && revision(event) >= create.start_revision {
            let mut event = event.clone();
            if !create.prev_kv {
                event.prev_kv = None;
            }
            self.expected.push(event);
        }
    }

    /// Returns whether this server must still send an event.
    fn is_missing_events(&self, side: usize) -> bool {
        self.expected[self.seen[side]..].iter().any(|event| !self.may_lack(side, event))
    }

    fn may_lack(&self, side: usize, event: &Event) -> bool {
        side == rules::THEIRS && is_delete(event) && self.lossy == Some(revision(event))
    }
}

fn everything() -> WatchCreateRequest {
    WatchCreateRequest { key: "\0".into(), range_end: "\0".into(), prev_kv: true, ..Default::default() }
}

/// Returns a watcher of a key that is never written. Each stream has one, because servers send no progress
/// without watchers.
fn companion() -> WatchCreateRequest {
    WatchCreateRequest { key: "never".into(), watch_id: 99, ..WatchCreateRequest::default() }
}

fn revision(event: &Event) -> i64 {
    event.kv.as_ref().map_or(0, |pair| pair.mod_revision)
}

const fn is_delete(event: &Event) -> bool {
    event.r#type == 1
}

/// Checks that both responses are equal.
fn same<T: PartialEq + std::fmt::Debug>(what: &str, said: &[T; 2]) -> Result<(), Difference> {
    if said[0] == said[1] {
        return Ok(());
    }
    Err(format!("{what}\n  ours   {:?}\n  theirs {:?}", said[0], said[1]))
}
