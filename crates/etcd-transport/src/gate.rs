//! Holds back Raft messages until this member has compared its log with the floors of the peer.
//!
//! Members with floors mark their requests and their stream responses with a header. Two such members exchange a
//! [`Report`] whenever a stream opens. Request and response both carry one, so it is enough that one side can connect. A
//! peer without the header passes at once, and is never asked.

use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use etcd_membership::MemberId;
use etcd_proto::raftpb::Message;
use etcd_recovery::floors::{Floors, Process, Report, Verdict};
use http::{HeaderMap, HeaderName, HeaderValue};
use tokio::sync::watch;
use tokio::time::timeout;
use tracing::error;

use crate::client::{FetchError, PeerClient};

/// The path of the GET request for the [`Process`] at a URL. Its body is the process that asks. Both are JSON.
pub const PROCESS_PATH: &str = "/members/process";

/// The path of the POST request with a [`Report`] as JSON.
pub(crate) const FLOORS_PATH: &str = "/raft/floors";

/// The maximum size of a report in bytes. It is enough for several hundred members.
pub(crate) const REPORT_LIMIT: usize = 64 << 10;

/// The maximum time for which received messages wait. A dropped vote would cost an election timeout.
const PATIENCE: Duration = Duration::from_secs(1);

const HEADER: HeaderName = HeaderName::from_static("x-etcd-rs-floors");

/// The floors of a member, shared between its transport and its driver. Clones are cheap.
///
/// A new gate is locked: the transport opens no stream and lets no message through.
#[derive(Debug, Clone)]
pub struct Gate(Arc<watch::Sender<State>>);

#[derive(Debug)]
struct State {
    floors: Floors,
    is_locked: bool,
}

impl Gate {
    /// Creates a locked gate.
    pub fn new(floors: Floors) -> Self {
        Self(Arc::new(watch::Sender::new(State { floors, is_locked: true })))
    }

    /// Locks or unlocks the gate for all peers. It is locked while this member may be the copy of another one.
    pub fn set_locked(&self, is_locked: bool) {
        self.0.send_if_modified(|state| std::mem::replace(&mut state.is_locked, is_locked) != is_locked);
    }

    /// Calls `read` with the floors. It must be short, because messages wait meanwhile.
    pub fn read<T>(&self, read: impl FnOnce(&Floors) -> T) -> T {
        read(&self.0.borrow().floors)
    }

    /// Calls `change` with the floors. It must be short, because messages wait meanwhile.
    pub fn update<T>(&self, change: impl FnOnce(&mut Floors) -> T) -> T {
        self.change(|state| change(&mut state.floors))
    }

    /// Waits until the gate is unlocked and `is_met` holds. It is only checked after [events](Floors::events).
    pub async fn until(&self, mut is_met: impl FnMut(&Floors) -> bool) {
        // The sender is alive, so the wait cannot fail.
        drop(self.0.subscribe().wait_for(|state| !state.is_locked && is_met(&state.floors)).await);
    }

    pub(crate) async fn unlocked(&self) {
        self.until(|_| true).await;
    }

    /// Waits a short time for the gate to be unlocked. Returns whether it is.
    pub(crate) async fn unlocks_soon(&self) -> bool {
        timeout(PATIENCE, self.unlocked()).await.is_ok()
    }

    /// Returns whether messages are exchanged with a peer.
    pub fn is_open_for(&self, peer: MemberId) -> bool {
        let state = self.0.borrow();
        !state.is_locked && state.floors.has_passed(peer)
    }

    /// Waits a short time for a verdict about a peer. Returns whether it has passed.
    pub(crate) async fn opens_soon_for(&self, peer: MemberId) -> bool {
        let is_decided = |floors: &Floors| {
            floors.has_passed(peer) || floors.unproven().contains(&peer) || floors.behind().is_some()
        };
        timeout(PATIENCE, self.until(is_decided)).await.is_ok() && self.is_open_for(peer)
    }

    /// Records an outgoing message. Returns `false` if it must be dropped.
    pub(crate) fn send(&self, message: &Message) -> bool {
        self.change(|state| !state.is_locked && state.floors.send(message))
    }

    /// Records incoming messages. Returns `false` if they must be dropped.
    pub(crate) fn receive(&self, messages: &[Message]) -> bool {
        self.change(|state| !state.is_locked && messages.iter().all(|message| state.floors.receive(message)))
    }

    pub(crate) fn judge(&self, report: &Report) -> Verdict {
        let (was_unproven, verdict) =
            self.update(|floors| (floors.unproven().contains(&report.from), floors.judge(report)));
        if verdict == Verdict::Unproven && !was_unproven {
            error!(
                peer_id = %report.from,
                peer_timeline = %report.timeline,
                "a peer remembers more of this member than its log has, but may have another history; no messages are exchanged with it"
            );
        }
        verdict
    }

    fn change<T>(&self, change: impl FnOnce(&mut State) -> T) -> T {
        let mut outcome = None;
        self.0.send_if_modified(|state| {
            let events = state.floors.events();
            outcome = Some(change(state));
            state.floors.events() != events
        });
        outcome.expect("the closure was called")
    }
}

/// Marks a request or a response as one of a member with floors.
pub(crate) fn mark(headers: &mut HeaderMap) {
    headers.insert(HEADER, HeaderValue::from_static("1"));
}

pub(crate) fn is_marked(headers: &HeaderMap) -> bool {
    headers.contains_key(HEADER)
}

impl PeerClient {
    /// Returns the process that responds at `url`. `own` is the process that asks.
    ///
    /// # Errors
    /// If there is no valid response, for example from Go's etcd. The caller can try again.
    pub async fn fetch_process(
        &self,
        url: &str,
        own: &Process,
        patience: Duration,
    ) -> Result<Process, FetchError> {
        let invalid =
            |error: serde_json::Error| FetchError::Reply { url: url.to_owned(), reason: error.to_string() };
        let question = Bytes::from(serde_json::to_vec(own).map_err(invalid)?);
        let (_, body) = self.ask(url, PROCESS_PATH, question, patience).await?;
        serde_json::from_slice(&body).map_err(invalid)
    }
}
