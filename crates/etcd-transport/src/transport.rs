//! The transport's handle.

use std::collections::HashMap;
use std::sync::Arc;
use std::time::Instant;

use axum::Router;
use etcd_membership::MemberId;
use etcd_proto::raftpb::Message;
use parking_lot::RwLock;
use prometheus_client::registry::Registry;
use tracing::{debug, info};

use crate::metrics::Metrics;
use crate::node::SnapshotSource;
use crate::peer::{Peer, PeerStatus, Role};
use crate::shared::Shared;
use crate::traffic::{Appends, SendStats};
use crate::url::{PeerUrl, UrlError};
use crate::{Identity, Node, Options};

/// Sends Raft messages to peers, and passes received messages to a [`Node`]. Clones are cheap. The transport
/// stops when the last clone is dropped.
///
/// All methods except for [`Transport::new`] may be called from any thread. Only [`Transport::stop`] waits.
#[derive(Clone)]
pub struct Transport {
    pub(crate) inner: Arc<Inner>,
}

pub(crate) struct Inner {
    pub(crate) shared: Arc<Shared>,
    /// Replaced as a whole on changes, so that the lock is not held while the node is called.
    peers: RwLock<Arc<Peers>>,
}

#[derive(Clone, Default)]
struct Peers {
    stopped: bool,
    members: HashMap<u64, Arc<Peer>>,
    /// Senders that the local members do not contain yet.
    remotes: HashMap<u64, Arc<Peer>>,
}

impl Transport {
    /// Creates a transport without peers. Its tasks run on the current tokio runtime.
    ///
    /// # Panics
    /// If there is no tokio runtime.
    pub fn new(identity: Identity, node: Arc<dyn Node>, options: Options, registry: &mut Registry) -> Self {
        let metrics = Metrics::register(registry);
        let shared = Arc::new(Shared::new(identity, node, options, metrics));
        Self { inner: Arc::new(Inner { shared, peers: RwLock::default() }) }
    }

    /// Adds a peer and connects to it. Does nothing if the peer already exists or is this member itself.
    ///
    /// # Errors
    /// If there is no URL or one is invalid.
    pub fn add_peer(&self, id: MemberId, urls: &[String]) -> Result<(), UrlError> {
        let urls = PeerUrl::parse_all(urls)?;
        let mut guard = self.inner.peers.write();
        let peers = Arc::make_mut(&mut guard);
        let own = id == self.inner.shared.identity.member;
        if own || peers.stopped || peers.members.contains_key(&id.get()) {
            return Ok(());
        }
        if let Some(remote) = peers.remotes.remove(&id.get()) {
            remote.stop();
        }
        let peer = Peer::start(Arc::clone(&self.inner.shared), id, urls, Role::Peer);
        peers.members.insert(id.get(), peer);
        Ok(())
    }

    /// Adds a member that the local members do not contain yet, so that its messages can be answered. This
    /// happens while this member still catches up after joining. No streams are opened, and at most
    /// [`Options::max_remotes`] such members are kept.
    ///
    /// # Errors
    /// If there is no URL or one is invalid.
    pub fn add_remote(&self, id: MemberId, urls: &[String]) -> Result<(), UrlError> {
        self.inner.add_remote(id, urls)
    }

    /// Replaces the URLs of a peer. Open connections are not closed.
    ///
    /// # Errors
    /// If there is no URL or one is invalid.
    pub fn update_peer(&self, id: MemberId, urls: &[String]) -> Result<(), UrlError> {
        let urls = PeerUrl::parse_all(urls)?;
        if let Some(peer) = self.inner.peer(id) {
            peer.update(urls);
            info!(peer_id = %id, "updated remote peer");
        }
        Ok(())
    }

    /// Removes a peer and closes all connections to it.
    pub fn remove_peer(&self, id: MemberId) {
        let mut guard = self.inner.peers.write();
        let peers = Arc::make_mut(&mut guard);
        for peer in [peers.members.remove(&id.get()), peers.remotes.remove(&id.get())].into_iter().flatten() {
            peer.stop();
        }
    }

    /// Queues each message for its receiver and returns at once. A message to an unknown member is dropped.
    /// If a queue is full, the message is dropped, and [`Node::report_unreachable`] is called before this
    /// method returns.
    ///
    /// Messages on the same stream keep their order.
    pub fn send(&self, messages: Vec<Message>) {
        let peers = self.inner.peers();
        let mut touched: Vec<&Arc<Peer>> = Vec::new();
        for message in messages {
            let to = message.to;
            let Some(peer) = peers.members.get(&to).or_else(|| peers.remotes.get(&to)) else {
                debug!(peer_id = %MemberId::new(to), kind = message.r#type, "ignored message send request; unknown remote peer target");
                continue;
            };
            if !touched.iter().any(|known| Arc::ptr_eq(known, peer)) {
                touched.push(peer);
            }
            peer.push(message);
        }
        for peer in touched {
            peer.wake();
        }
    }

    /// Sends a snapshot message and its database. The result is reported with [`Node::report_snapshot`]. Only
    /// one snapshot can be sent to a peer at a time; a second one fails at once.
    pub fn send_snapshot(&self, message: Message, source: Box<dyn SnapshotSource>) {
        let to = MemberId::new(message.to);
        let peer = self.inner.peer(to);
        match peer {
            Some(peer) => peer.send_snapshot(message, source),
            None => self.inner.shared.node.report_snapshot(to, false),
        }
    }

    /// Sends the floors of the [`Gate`](crate::Gate) to each connected peer that lacks the newest ones. Returns at once.
    pub fn share_floors(&self) {
        self.inner.peers().members.values().for_each(|peer| peer.share_floors());
    }

    /// Returns the state of all peers, ordered by id.
    pub fn peer_status(&self) -> Vec<PeerStatus> {
        let mut status: Vec<PeerStatus> =
            self.inner.peers().members.values().map(|peer| peer.status()).collect();
        status.sort_by_key(|peer| peer.id);
        status
    }

    /// Returns the sending statistics of all peers, ordered by id.
    pub fn sending(&self) -> Vec<(MemberId, SendStats)> {
        let peers = self.inner.peers();
        let mut sending: Vec<_> =
            peers.members.iter().map(|(id, peer)| (MemberId::new(*id), peer.sending())).collect();
        sending.sort_by_key(|(id, _)| *id);
        sending
    }

    /// Returns the statistics of sent and received messages with entries.
    pub fn appends(&self) -> (Appends, Appends) {
        let (shared, now) = (&self.inner.shared, Instant::now());
        (shared.sent_appends.read(now), shared.received_appends.read(now))
    }

    /// Returns the routes of the peer port. More can be added with [`Router::route`]. Unknown paths get the
    /// status 404.
    pub fn router(&self) -> Router {
        crate::handlers::router(Arc::clone(&self.inner))
    }

    /// Closes all connections and waits until all tasks have ended. Streams to peers end without an error.
    pub async fn stop(&self) {
        self.inner.stop();
        self.inner.shared.tasks.close();
        self.inner.shared.tasks.wait().await;
    }
}

impl Inner {
    fn peers(&self) -> Arc<Peers> {
        Arc::clone(&self.peers.read())
    }

    pub(crate) fn peer(&self, id: MemberId) -> Option<Arc<Peer>> {
        self.peers.read().members.get(&id.get()).map(Arc::clone)
    }

    pub(crate) fn peer_or_remote(&self, id: MemberId) -> Option<Arc<Peer>> {
        let peers = self.peers.read();
        peers.members.get(&id.get()).or_else(|| peers.remotes.get(&id.get())).map(Arc::clone)
    }

    pub(crate) fn add_remote(&self, id: MemberId, urls: &[String]) -> Result<(), UrlError> {
        if self.peer_or_remote(id).is_some() {
            return Ok(());
        }
        let urls = PeerUrl::parse_all(urls)?;
        let mut guard = self.peers.write();
        let peers = Arc::make_mut(&mut guard);
        let known = peers.members.contains_key(&id.get()) || peers.remotes.contains_key(&id.get());
        if peers.stopped || known || id == self.shared.identity.member {
            return Ok(());
        }
        if peers.remotes.len() >= self.shared.options.max_remotes {
            debug!(peer_id = %id, "ignored an unknown sender: there are too many");
            return Ok(());
        }
        let remote = Peer::start(Arc::clone(&self.shared), id, urls, Role::Remote);
        peers.remotes.insert(id.get(), remote);
        Ok(())
    }

    fn stop(&self) {
        let mut guard = self.peers.write();
        let peers = Arc::make_mut(&mut guard);
        peers.stopped = true;
        let Peers { members, remotes, .. } = peers;
        for (_, peer) in members.drain().chain(remotes.drain()) {
            peer.stop();
        }
        self.shared.cancel.cancel();
    }
}

impl Drop for Inner {
    fn drop(&mut self) {
        self.stop();
    }
}
