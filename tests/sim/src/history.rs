//! The simulation's record of the entries that a member has applied.

use std::rc::Rc;

use etcd_apply::{Envelope, Request};
use etcd_consensus::{Core, Position};
use etcd_membership::{Change, Cluster, ClusterId, Member, MemberId};
use etcd_proto::prost::Message as _;
use etcd_proto::raftpb::{ConfChange, ConfState, Entry, EntryType, SnapshotMetadata};

/// All clusters have this id, as if they had the same flags.
pub(crate) const CLUSTER_ID: ClusterId = ClusterId::new(1);

pub(crate) const MAX_LEARNERS: usize = 3;

/// The log up to one index. It is stored and sent together with a database.
#[derive(Clone, Debug, PartialEq)]
pub(crate) struct History {
    pub(crate) position: Position,
    pub(crate) conf_state: ConfState,
    pub(crate) cluster: Rc<Cluster>,
    /// A digest of all entries up to the position. Equal digests mean equal histories.
    pub(crate) digest: u64,
    /// Whether the database counts as one with wrong data that no checksum shows. Only its hash differs.
    pub(crate) has_drifted: bool,
}

impl History {
    pub(crate) fn empty() -> Self {
        let (position, conf_state) = Default::default();
        Self { position, conf_state, cluster: Rc::new(cluster_of([])), digest: 0, has_drifted: false }
    }

    /// Adds an entry, and passes a valid membership change to `core`.
    pub(crate) fn apply(&mut self, entry: &Entry, core: &mut Core) {
        assert_eq!(entry.index, self.position.index + 1, "every entry must be applied once, in order");
        self.position = Position { index: entry.index, term: entry.term };
        self.digest = digest(self.digest, entry);
        if entry.r#type() == EntryType::EntryConfChange {
            self.change_members(entry, core);
        } else if !self.cluster.members().all(Member::has_published) {
            self.note_publication(entry);
        }
    }

    pub(crate) fn has_published(&self, id: u64) -> bool {
        self.cluster.member(MemberId::new(id)).is_some_and(Member::has_published)
    }

    /// Returns the metadata of a snapshot of this state.
    pub(crate) fn metadata(&self) -> SnapshotMetadata {
        let Position { index, term } = self.position;
        SnapshotMetadata { conf_state: Some(self.conf_state.clone()), index, term }
    }

    fn change_members(&mut self, entry: &Entry, core: &mut Core) {
        let encoded = ConfChange::decode(entry.data.clone()).expect("a valid entry");
        let change =
            Change::decode(encoded.r#type, encoded.node_id, &encoded.context).expect("a valid change");
        if self.cluster.validate(&change).is_err() {
            return;
        }
        Rc::make_mut(&mut self.cluster).apply(&change);
        if let Ok(state) = core.apply_conf_change(&encoded) {
            self.conf_state = state;
        }
    }

    fn note_publication(&mut self, entry: &Entry) {
        let request = Envelope::decode(entry.data.clone()).map(|envelope| envelope.request);
        if let Ok(Request::ClusterMemberAttrSet(request)) = request
            && let Some(attributes) = request.member_attributes
        {
            let id = MemberId::new(request.member_id);
            Rc::make_mut(&mut self.cluster).set_attributes(id, &attributes.name, &attributes.client_urls);
        }
    }
}

pub(crate) fn cluster_of(members: impl IntoIterator<Item = Member>) -> Cluster {
    Cluster::new(CLUSTER_ID, members).with_max_learners(MAX_LEARNERS)
}

/// Returns a member that has not published its name yet. Its address has the number of its id.
pub(crate) fn listed(id: u64, is_learner: bool) -> Member {
    let (name, client_urls) = Default::default();
    Member { id: MemberId::new(id), peer_urls: vec![format!("http://{id}")], is_learner, name, client_urls }
}

/// Returns the Raft form of a membership change.
pub(crate) fn encode_change(request_id: u64, change: &Change) -> ConfChange {
    let (kind, context) = change.encode();
    ConfChange { id: request_id, r#type: kind.to_wire(), node_id: change.id().get(), context: context.into() }
}

/// Returns the digest of a history that continues with `entry`.
pub(crate) fn digest(before: u64, entry: &Entry) -> u64 {
    let head = [entry.index, entry.term, entry.r#type.unsigned_abs().into()];
    digest_bytes(head.into_iter().fold(before, mix), &entry.data)
}

pub(crate) fn digest_bytes(before: u64, bytes: &[u8]) -> u64 {
    bytes.iter().map(|byte| u64::from(*byte)).fold(before ^ 0xcbf2_9ce4_8422_2325, mix)
}

fn mix(hash: u64, number: u64) -> u64 {
    (hash ^ number).wrapping_mul(0x0100_0000_01b3)
}
