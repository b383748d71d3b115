//! Gets a database from a peer, and puts it in place of the corrupt one.

use std::fs;
use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

use axum::Router;
use etcd_convert::{DirectoryLock, Location};
use etcd_failpoints::{Failpoint, reach};
use etcd_files::{At as _, sync_directory};
use etcd_membership::{ClusterId, MemberId};
use etcd_proto::raftpb::SnapshotMetadata;
use etcd_proto::walpb;
use etcd_recovery::{Part, Position, Reply, Request, State, Step, WholeLog};
use etcd_storage::Compression;
use etcd_transport::{Identity, PeerClient, Transport};
use etcd_wal::{FsDisk, Recovered};
use prometheus_client::registry::Registry;
use tokio::sync::watch;
use tracing::info;

use crate::known::Peer;
use crate::marker::Marker;
use crate::receiver::{Receiver, Transfer};
use crate::{Repair, RepairError, history, kept};

/// The time limit for the response of a peer, which commits its database first. The transfer may begin as much later.
const PATIENCE: Duration = Duration::from_secs(10);

/// The pause between two rounds. It doubles after each failed transfer, because those are expensive for the peer.
const PAUSE: Duration = Duration::from_millis(500);
const MAX_PAUSE: Duration = Duration::from_secs(60);

/// The options of a [`Fetch`]. They are those of the running member.
#[derive(Debug)]
pub struct FetchOptions {
    /// Certificates, time limits and the rate limit.
    pub transport: etcd_transport::Options,
    /// The options of the log.
    pub wal: etcd_wal::Options,
    /// The option for the new database.
    pub compression: Compression,
}

/// The search for a new database. It holds the lock of the data directory.
pub struct Fetch {
    repair: Repair,
    peers: Vec<Peer>,
    client: PeerClient,
    transport: Transport,
    receiver: Arc<Receiver>,
    wal: etcd_wal::Options,
    /// The segments from before the first transfer.
    old_segments: Vec<PathBuf>,
    _lock: DirectoryLock,
}

/// The end of a [`Fetch`].
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Fetched {
    /// Ask [`Repair::plan`] again. The new database is in place, or the id is retired because no peer can send one.
    Done,
    /// The cluster has removed this member. No file was changed.
    Removed,
}

impl Fetch {
    /// Reads the log, after [`Plan::Fetch`](crate::Plan::Fetch). `identify` returns the identity for the ids in it. The
    /// directory of the database must exist. Requires a Tokio runtime.
    ///
    /// # Errors
    /// If the data directory is locked, the log cannot be read, or the corrupt database could not be kept.
    pub fn begin(
        repair: &Repair,
        options: FetchOptions,
        identify: impl FnOnce(MemberId, ClusterId) -> Identity,
    ) -> Result<Self, RepairError> {
        let (location, known) = (&repair.options().location, repair.known());
        let lock = DirectoryLock::take(&location.root)?;
        let found = etcd_wal::read_only(&FsDisk, &location.wal, u64::MAX)?;
        let (member_id, cluster_id) =
            (MemberId::new(found.metadata.node_id), ClusterId::new(found.metadata.cluster_id));
        kept::make_room(location, known.timeline)?;
        let log = whole_log(&found);
        let receiver = Arc::new(Receiver {
            request: Request {
                cluster_id,
                member_id,
                timeline: known.timeline,
                mark: log.mark,
                ticket: rand::random(),
            },
            log,
            snap_dir: location.snap.clone(),
            compression: options.compression,
            transfer: watch::Sender::new(Transfer::Awaited),
        });
        let FetchOptions { transport, wal, .. } = options;
        let client = PeerClient::new(transport.tls.clone()).with_local_address(transport.local_address);
        let identity = identify(member_id, cluster_id);
        Ok(Self {
            repair: repair.clone(),
            peers: known.peers,
            client: client.with_cluster(cluster_id),
            transport: Transport::new(identity, receiver.clone(), transport, &mut Registry::default()),
            receiver,
            wal,
            old_segments: kept::segments(location)?,
            _lock: lock,
        })
    }

    /// Returns all routes of the peer port.
    pub fn routes(&self) -> Router {
        self.transport.repair_router()
    }

    /// Asks the peers, without a limit, until one has sent its database. Then replaces the corrupt one.
    ///
    /// Cancel safety: as after a crash.
    ///
    /// # Errors
    /// If a file cannot be written.
    pub async fn run(self) -> Result<Fetched, RepairError> {
        let mut pause = PAUSE;
        loop {
            let mut replies = Vec::new();
            for peer in &self.peers {
                match self.ask(peer, &mut pause).await {
                    Ok(metadata) => return self.install(metadata).map(|()| Fetched::Done),
                    Err(reply) => replies.push((peer.name.clone(), reply)),
                }
            }
            match Step::after(&replies) {
                Step::Wait(wait) => {
                    self.repair.monitor().set(State::Fetching, Some(Part::Database), Some(wait))
                }
                Step::Removed => return Ok(Fetched::Removed),
                Step::Retire => {
                    self.repair.give_up_id();
                    return Ok(Fetched::Done);
                }
            }
            tokio::time::sleep(pause).await;
        }
    }

    async fn ask(&self, peer: &Peer, pause: &mut Duration) -> Result<SnapshotMetadata, Reply> {
        if self.receiver.needs_request() {
            self.request(peer).await?;
            info!(peer = peer.name, "asked a peer for its database");
        }
        if !self.receiver.begins_within(PATIENCE).await {
            return Err(Reply::Failed(
                "its database has not arrived at the peer URL of this member".to_owned(),
            ));
        }
        self.repair.monitor().set(State::Fetching, Some(Part::Database), None);
        self.receiver.outcome().await.inspect_err(|_| *pause = MAX_PAUSE.min(*pause * 2))
    }

    /// Tries the URLs of the peer until one responds.
    async fn request(&self, peer: &Peer) -> Result<(), Reply> {
        let mut outcome = Err(Reply::Failed("it has no peer URL".to_owned()));
        for url in &peer.urls {
            outcome = self.client.request_database(url, &self.receiver.request, PATIENCE).await;
            if !matches!(outcome, Err(Reply::Failed(_))) {
                break;
            }
        }
        outcome
    }

    /// The marker changes last. So after a crash in between, the next start fetches another database.
    fn install(&self, metadata: SnapshotMetadata) -> Result<(), RepairError> {
        let location: &Location = &self.repair.options().location;
        let SnapshotMetadata { index, term, conf_state } = metadata;
        etcd_wal::announce(
            Arc::new(FsDisk),
            &location.wal,
            self.wal,
            &walpb::Snapshot { index, term, conf_state },
        )?;
        reach(Failpoint::RepairBeforeKeep);
        kept::keep(location, &self.old_segments, self.receiver.request.timeline)?;
        reach(Failpoint::RepairAfterKeep);
        let received = etcd_snapshot::received_path(&location.snap, index);
        fs::rename(&received, &location.database).at("rename", &received)?;
        sync_directory(&location.snap)?;
        reach(Failpoint::RepairAfterReplace);
        self.repair.monitor().set_history(history::record(location)?);
        Marker::set_repaired(location)?;
        info!(index, term, "replaced the corrupt database");
        self.repair.forget_finding();
        Ok(())
    }
}

fn whole_log(found: &Recovered) -> WholeLog {
    let mark = Position { index: found.mark.index, term: found.mark.term };
    let committed = found.entries.iter().rfind(|entry| entry.index <= found.hard_state.commit);
    let committed = committed.map_or(mark, |entry| Position { index: entry.index, term: entry.term });
    WholeLog { mark: mark.index, committed }
}
