//! Sends the database to a peer whose own one is damaged. The rules are in `etcd-recovery`.

use std::io;
use std::sync::Arc;
use std::time::{Duration, Instant};

use async_trait::async_trait;
use etcd_apply::records::TERM_KEY;
use etcd_proto::raftpb::{self, Message, MessageType, SnapshotMetadata};
use etcd_recovery::{Donor, Refusal, Request};
use etcd_snapshot::{CopyError, Rows as _};
use etcd_storage::{Bucket, Snapshot, Storage};
use etcd_telemetry::with_causes;
use etcd_transport::{DonorNode, SnapshotFormat, SnapshotSource};
use parking_lot::Mutex;
use tracing::{info, warn};

use crate::corruption::checker::Checker;
use crate::log::ReplicatedLog;

/// The pause after a transfer. Anybody who reaches the peer port can ask for one, and each costs a commit.
const PAUSE: Duration = Duration::from_secs(1);

/// Responds to the requests for a database.
pub(crate) struct DatabaseDonor {
    log: Arc<ReplicatedLog>,
    storage: Storage,
    checker: Checker,
    turns: Turns,
}

/// The time from which the next transfer may begin. `None` during a transfer.
#[derive(Clone)]
struct Turns(Arc<Mutex<Option<Instant>>>);

/// The right to send a database. It ends when it is dropped.
struct Turn(Turns);

struct Database {
    snapshot: Snapshot,
    _turn: Turn,
}

impl DatabaseDonor {
    pub(crate) fn new(storage: Storage, checker: Checker) -> Self {
        Self { log: Arc::clone(&checker.log), storage, checker, turns: Turns::new(Instant::now()) }
    }
}

#[async_trait]
impl DonorNode for DatabaseDonor {
    async fn donate(&self, request: Request) -> Result<(), Refusal> {
        let cluster = self.log.cluster.get();
        let donor = Donor {
            id: self.log.member_id,
            cluster: &cluster,
            timeline: self.checker.timeline.get(),
            applied: self.log.raft.status().applied,
            is_in_doubt: self.storage.failure().is_some() || self.checker.is_in_doubt(),
        };
        donor.decide(&request)?;
        // Requests in the name of a healthy member would take the turns from the damaged one.
        if self.log.transport.has_stream_from(request.member_id) {
            return Err(Refusal::Running);
        }
        let (turn, storage) = (self.turns.take(Instant::now()).ok_or(Refusal::Busy)?, self.storage.clone());
        let pinned = tokio::task::spawn_blocking(move || pin(&storage, turn)).await;
        let (metadata, database) = pinned.map_err(|_| Refusal::InDoubt)?.map_err(|error| {
            warn!(error, "cannot read the database for a repair");
            Refusal::InDoubt
        })?;
        info!(peer_id = %request.member_id, index = metadata.index, "sending the database for a repair");
        let message = Message {
            r#type: MessageType::MsgSnap as i32,
            from: self.log.member_id.get(),
            to: request.member_id.get(),
            context: request.ticket.to_be_bytes().to_vec().into(),
            snapshot: Some(raftpb::Snapshot { metadata: Some(metadata), ..raftpb::Snapshot::default() }),
            ..Message::default()
        };
        self.log.transport.send_database(message, Box::new(database));
        Ok(())
    }
}

/// Pins the database. It contains its own position, so the apply thread need not pause.
fn pin(storage: &Storage, turn: Turn) -> Result<(SnapshotMetadata, Database), String> {
    let snapshot = storage.snapshot().map_err(|error| with_causes(&error))?;
    let metadata = describe(&snapshot).map_err(|error| with_causes(&error))?;
    Ok((metadata, Database { snapshot, _turn: turn }))
}

fn describe(snapshot: &Snapshot) -> Result<SnapshotMetadata, CopyError> {
    Ok(SnapshotMetadata {
        index: snapshot.consistent_index(),
        term: snapshot.get_number(Bucket::META, TERM_KEY)?.unwrap_or_default(),
        conf_state: Some(etcd_snapshot::conf_state(&etcd_snapshot::cluster(snapshot)?)),
    })
}

impl SnapshotSource for Database {
    fn prepare(&mut self, format: SnapshotFormat) -> io::Result<()> {
        match format {
            SnapshotFormat::Own => Ok(()),
            SnapshotFormat::Etcd => Err(io::Error::other("another program responds at the URL of the peer")),
        }
    }

    fn write_to(self: Box<Self>, out: &mut dyn io::Write) -> io::Result<u64> {
        self.snapshot.write_to(out).map_err(io::Error::other)
    }
}

impl Turns {
    fn new(now: Instant) -> Self {
        Self(Arc::new(Mutex::new(Some(now))))
    }

    fn take(&self, now: Instant) -> Option<Turn> {
        self.0.lock().take_if(|from| *from <= now).map(|_| Turn(self.clone()))
    }
}

impl Drop for Turn {
    fn drop(&mut self) {
        *self.0.0.lock() = Some(Instant::now() + PAUSE);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn one_database_is_sent_at_a_time_with_a_pause() {
        let begun = Instant::now();
        let (turns, later) = (Turns::new(begun), begun + Duration::from_secs(3600));
        let turn = turns.take(begun).expect("the first turn");
        assert!(turns.take(later).is_none());
        drop(turn);
        assert!(turns.take(begun + PAUSE / 2).is_none());
        assert!(turns.take(later).is_some());
    }
}
