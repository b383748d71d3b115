//! The data of a member: its Raft log and its state machine. Every change is durable at once.

use bytes::{Buf as _, Bytes};
use etcd_autopilot::Roster;
use etcd_consensus::{Core, CoreOptions, Position, RecoveredLog, bootstrap};
use etcd_membership::{Change, Cluster, ClusterId, MemberId, TimelineId};
use etcd_proto::prost::Message as _;
use etcd_proto::raftpb;

use crate::history::digest;

/// The log is compacted when it has this many entries, so most new members need a snapshot.
const MAX_ENTRIES: usize = 24;

/// The log and the state of one member id.
pub(super) struct Log {
    pub(super) id: MemberId,
    pub(super) timeline: Option<TimelineId>,
    pub(super) roster: Roster,
    pub(super) machine: Machine,
    mark: Position,
    entries: Vec<raftpb::Entry>,
    hard_state: raftpb::HardState,
}

/// The state at one index of the log.
#[derive(Clone)]
pub(super) struct Machine {
    pub(super) position: Position,
    pub(super) conf_state: raftpb::ConfState,
    pub(super) cluster: Cluster,
    /// A digest of all entries up to the position.
    pub(super) digest: u64,
}

impl Log {
    /// Creates the log of a member that joins.
    pub(super) fn empty(id: MemberId, cluster_id: ClusterId, timeline: Option<TimelineId>) -> Self {
        let (position, conf_state) = Default::default();
        let machine = Machine { position, conf_state, cluster: Cluster::new(cluster_id, []), digest: 0 };
        let (roster, entries, hard_state) = Default::default();
        Self { id, timeline, roster, machine, mark: position, entries, hard_state }
    }

    /// Creates the log of a founder.
    pub(super) fn founded(id: MemberId, cluster: &Cluster) -> Self {
        let context = |member: &etcd_membership::Member| Change::Add(member.clone()).encode().1.into();
        let begin = bootstrap(cluster.members().map(|member| (member.id.get(), context(member))));
        let mut log = Self::empty(id, cluster.id(), Some(TimelineId::new(cluster.id().get())));
        (log.entries, log.hard_state, log.machine.conf_state) =
            (begin.entries, begin.hard_state, begin.conf_state);
        log
    }

    pub(super) fn cluster_id(&self) -> ClusterId {
        self.machine.cluster.id()
    }

    /// Returns whether the log has no entries and no mark. Then it names no peers.
    pub(super) fn is_empty(&self) -> bool {
        self.entries.is_empty() && self.mark.index == 0
    }

    /// Starts a core from this log.
    pub(super) fn open(&self, seed: u64) -> Core {
        let recovered = RecoveredLog {
            mark: self.mark,
            entries: self.entries.clone(),
            hard_state: self.hard_state,
            applied: self.machine.position,
            conf_state: self.machine.conf_state.clone(),
        };
        Core::new(CoreOptions::new(self.id.get(), seed), recovered).expect("log and state match")
    }

    pub(super) fn append(&mut self, entries: Vec<raftpb::Entry>, hard_state: Option<raftpb::HardState>) {
        if let Some(first) = entries.first() {
            self.entries.retain(|entry| entry.index < first.index);
        }
        self.entries.extend(entries);
        self.hard_state = hard_state.unwrap_or(self.hard_state);
    }

    /// Replaces the state by a snapshot, and the log by a mark.
    pub(super) fn install(&mut self, snapshot: Machine) {
        (self.mark, self.machine) = (snapshot.position, snapshot);
        self.entries.clear();
    }

    pub(super) fn compact(&mut self, core: &mut Core) {
        if self.entries.len() >= MAX_ENTRIES {
            self.mark = self.machine.position;
            self.entries.retain(|entry| entry.index > self.mark.index);
            core.compact(self.mark.index.saturating_sub(4));
        }
    }

    /// Makes this member the only one, as `--force-new-cluster` does.
    pub(super) fn force(&mut self, timeline: TimelineId) {
        let mut state = self.machine.clone();
        for other in self.machine.cluster.members().filter(|member| member.id != self.id) {
            state.cluster.apply(&Change::Remove(other.id));
        }
        state.conf_state = raftpb::ConfState { voters: vec![self.id.get()], ..Default::default() };
        self.install(state);
        self.timeline = Some(timeline);
    }
}

impl Machine {
    /// Applies an entry. Returns the request id of a membership change, also if the change was refused.
    pub(super) fn apply(&mut self, entry: &raftpb::Entry, core: &mut Core) -> Option<u64> {
        assert_eq!(entry.index, self.position.index + 1, "every entry must be applied once, in order");
        self.position = Position { index: entry.index, term: entry.term };
        self.digest = digest(self.digest, entry);
        if entry.r#type() != raftpb::EntryType::EntryConfChange {
            if let Some(mut rest) = entry.data.strip_prefix(PUBLISH) {
                let id = MemberId::new(rest.get_u64());
                self.cluster.set_attributes(
                    id,
                    &String::from_utf8_lossy(rest),
                    &["http://client".to_owned()],
                );
            }
            return None;
        }
        let encoded = raftpb::ConfChange::decode(entry.data.clone()).expect("a valid entry");
        let change =
            Change::decode(encoded.r#type, encoded.node_id, &encoded.context).expect("a valid change");
        if self.cluster.validate(&change).is_ok() {
            self.conf_state = core.apply_conf_change(&encoded).expect("raft accepts a validated change");
            self.cluster.apply(&change);
        }
        Some(encoded.id)
    }

    /// Returns the metadata of a snapshot of this state.
    pub(super) fn metadata(&self) -> raftpb::SnapshotMetadata {
        let Position { index, term } = self.position;
        raftpb::SnapshotMetadata { conf_state: Some(self.conf_state.clone()), index, term }
    }
}

const PUBLISH: &[u8] = b"publish";

/// Returns the entry with which a member publishes its name and client URLs.
pub(super) fn publication(id: MemberId, name: &str) -> Bytes {
    [PUBLISH, &id.get().to_be_bytes(), name.as_bytes()].concat().into()
}
