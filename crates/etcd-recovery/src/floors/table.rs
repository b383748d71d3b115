//! The floors that one member keeps, and its comparison with those of its peers.

use std::collections::{BTreeMap, BTreeSet};

use etcd_membership::{Cluster, Member, MemberId, OriginId, Timeline};
use etcd_proto::raftpb::{Message, MessageType};

use super::floor::OwnEntries;
use super::{Behind, Floor, Record, Report, Verdict};

/// The floors of a running member. It must see all Raft messages that the member sends and receives.
///
/// A peer may answer long after the start, and other peers may have told it of this member's progress meanwhile. So its
/// floors are compared with what this member has claimed until now. Only the floor that the peer has witnessed itself is
/// compared with the log at the start: this member has sent it no message since then.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Floors {
    record: Record,
    /// The log at the start.
    start: Floor,
    /// The log at the start, raised by all that this member has said since then.
    claimed: Floor,
    own_entries: OwnEntries,
    passed: BTreeSet<MemberId>,
    unproven: BTreeSet<MemberId>,
    /// The peers whose last report had the timeline id of this member, or the same origin while both had no id. Any other
    /// peer may be left over from before a restore. Its floor would lock out its restored successor.
    alike: BTreeSet<MemberId>,
    behind: Option<Behind>,
    version: u64,
    events: u64,
}

impl Floors {
    /// Creates the floors of a member whose log is at `start`. `stored` is ignored if it belongs to another member,
    /// cluster or timeline. If the log is below the stored floor of this member, it is [behind](Floors::behind) at once.
    pub fn new(
        cluster: &Cluster,
        local: MemberId,
        timeline: Timeline,
        start: Floor,
        stored: Option<Record>,
    ) -> Self {
        let fits = |stored: &Record| {
            stored.cluster == cluster.id()
                && stored.local == local
                && !stored.timeline.conflicts_with(timeline)
        };
        let mut record = stored.filter(fits).unwrap_or_else(|| Record {
            cluster: cluster.id(),
            timeline,
            local,
            members: Vec::new(),
            floors: BTreeMap::new(),
            witnessed: BTreeMap::new(),
        });
        if !have_one_id(record.timeline, timeline) {
            record.floors.remove(&local);
        }
        let floor = record.floor_of(local);
        let behind = (!start.reaches(floor)).then_some(Behind { witness: local, floor, log: start });
        let (own_entries, passed, unproven, alike) = Default::default();
        let mut floors = Self {
            record,
            start,
            claimed: start,
            own_entries,
            passed,
            unproven,
            alike,
            behind,
            version: 1,
            events: 0,
        };
        floors.observe(cluster, timeline, 0);
        floors
    }

    /// Adopts the state of this member. All entries up to `applied` must be committed, and synced in its log. `cluster`
    /// may lack members: only removed ones are forgotten.
    pub fn observe(&mut self, cluster: &Cluster, timeline: Timeline, applied: u64) {
        let local = self.record.local;
        let known = self.record.members.iter().chain(cluster.members());
        let known = known.filter(|member| !cluster.is_removed(member.id));
        let by_id: BTreeMap<MemberId, &Member> = known.map(|member| (member.id, member)).collect();
        let members: Vec<Member> = by_id.into_values().cloned().collect();
        if (&members, timeline) != (&self.record.members, self.record.timeline) {
            (self.record.members, self.record.timeline) = (members, timeline);
            self.version += 1;
            self.events += 1;
        }
        for floors in [&mut self.record.floors, &mut self.record.witnessed] {
            floors.retain(|id, _| !cluster.is_removed(*id));
        }
        // A removed peer stays passed. Its last report may still arrive, and must not count as its first.
        self.unproven.retain(|id| !cluster.is_removed(*id));
        for member in cluster.members().filter(|member| member.id != local && member.has_published()) {
            self.raise(member.id, Floor::HAS_RUN);
        }
        // A single member has nobody to tell, and would only write its file.
        if self.record.members.len() > 1 {
            let own = self.own_entries.floor_at(applied);
            self.claimed = self.claimed.merged(own);
            self.raise(local, own);
        }
    }

    /// Records a message that this member wants to send. Returns `false` if it must be dropped.
    pub fn send(&mut self, message: &Message) -> bool {
        let to = MemberId::new(message.to);
        if !self.has_passed(to) || (is_vote(message) && self.abstains()) {
            return false;
        }
        self.claimed = self.claimed.merged(Floor::claimed_in(message));
        if let Some(floor) = Floor::of_sender(message) {
            self.raise(self.record.local, floor);
        }
        if let Some(floor) = self.own_entries.send(message) {
            self.witness(to, floor);
        }
        true
    }

    /// Records a message from a peer that [has passed](Floors::has_passed). Returns `false` if it must be dropped.
    pub fn receive(&mut self, message: &Message) -> bool {
        if let Some(floor) = Floor::of_sender(message) {
            self.witness(MemberId::new(message.from), floor);
        }
        self.behind.is_none()
    }

    /// Returns the report for a peer.
    pub fn report_for(&self, peer: MemberId) -> Report {
        let Record { cluster, timeline, local, floors, witnessed, .. } = &self.record;
        let witnessed = witnessed.get(&peer).copied().unwrap_or_default();
        Report {
            cluster: *cluster,
            timeline: *timeline,
            from: *local,
            to: peer,
            witnessed,
            floors: floors.clone(),
        }
    }

    /// Compares this member with the report of a peer, and adopts the floors of the others. Only a member is believed,
    /// unless this one is empty. The caller must limit the number of different senders.
    pub fn judge(&mut self, report: &Report) -> Verdict {
        let Record { cluster, timeline, local, .. } = self.record;
        let is_for_us = report.cluster == cluster && report.to == local && report.from != local;
        if !is_for_us || report.timeline.conflicts_with(timeline) {
            return Verdict::Foreign;
        }
        let has_same_id = have_one_id(timeline, report.timeline);
        if has_same_id || timeline == report.timeline {
            self.alike.insert(report.from);
        } else {
            self.alike.remove(&report.from);
        }
        let is_proof = has_same_id && self.is_member(report.from);
        match self.behind.or_else(|| self.compare(report)) {
            Some(behind) if self.behind.is_some() || is_proof || self.is_empty() => {
                self.events += u64::from(self.behind.replace(behind).is_none());
                return Verdict::Behind(behind);
            }
            Some(_) if !self.passed.contains(&report.from) => {
                self.events += u64::from(self.unproven.insert(report.from));
                return Verdict::Unproven;
            }
            _ => self.admit(report.from),
        }
        if is_proof {
            for (member, floor) in report.floors.iter().filter(|(member, _)| **member != local) {
                self.raise(*member, *floor);
            }
        }
        Verdict::Pass
    }

    /// Lets a peer pass that keeps no floors: a member of Go's etcd, or of an older release. Its history is not known, so
    /// its messages raise no floor.
    pub fn pass(&mut self, peer: MemberId) {
        self.alike.remove(&peer);
        self.admit(peer);
    }

    /// Returns whether this member may exchange Raft messages with a peer.
    pub fn has_passed(&self, peer: MemberId) -> bool {
        self.behind.is_none() && self.passed.contains(&peer)
    }

    /// Returns the peers whose last verdict was [`Verdict::Unproven`].
    pub const fn unproven(&self) -> &BTreeSet<MemberId> {
        &self.unproven
    }

    /// Returns the proof that this member has lost a part of its log, if there is one.
    pub const fn behind(&self) -> Option<Behind> {
        self.behind
    }

    /// Records that this member is the leader of `term`. A single voter gets there without any message.
    pub fn lead(&mut self, term: u64) {
        self.claimed = self.claimed.merged(Floor::of_term(term));
    }

    /// Returns whether this member may publish its client URLs as a follower. Peers conclude from them that it has run,
    /// so its log must show that first. A leader calls [`Floors::lead`] instead.
    pub fn may_publish(&self) -> bool {
        self.start.merged(self.record.floor_of(self.record.local)).reaches(Floor::HAS_RUN)
    }

    /// Returns the content for the file.
    pub fn record(&self) -> Record {
        self.record.clone()
    }

    /// Returns a number above 0 that rises whenever the peers should get a new report.
    pub const fn version(&self) -> u64 {
        self.version
    }

    /// Returns a number that rises with each change that should not wait: all except those of indexes.
    pub const fn events(&self) -> u64 {
        self.events
    }

    fn admit(&mut self, peer: MemberId) {
        self.unproven.remove(&peer);
        self.events += u64::from(self.passed.insert(peer));
    }

    /// Returns whether this member must stay out of elections: it has probably lost a part of its log, and only a timeline
    /// id is missing for the proof. A restored or forced member differs from its old peers in its id, origin or term.
    fn abstains(&self) -> bool {
        self.record.timeline.id.is_none()
            && self.start.reaches(Floor::HAS_RUN)
            && self.unproven.intersection(&self.alike).any(|peer| self.is_member(*peer))
    }

    fn compare(&self, report: &Report) -> Option<Behind> {
        let is_first = !self.passed.contains(&report.from);
        let at_start = is_first.then_some((self.start, report.witnessed));
        let now = report.floors.get(&self.record.local).map(|floor| (self.claimed, *floor));
        let (log, floor) = at_start.into_iter().chain(now).find(|(log, floor)| !log.reaches(*floor))?;
        Some(Behind { witness: report.from, floor, log })
    }

    /// Returns whether this member has started without data, and has no history of its own yet. A restored member has
    /// term 1 too, but it has entries and another origin.
    fn is_empty(&self) -> bool {
        let Timeline { origin, id } = self.record.timeline;
        let has_no_data = self.start.index == 0 || origin == Some(OriginId::EMPTY);
        !self.start.reaches(Floor::HAS_RUN) && has_no_data && id.is_none()
    }

    fn witness(&mut self, peer: MemberId, floor: Floor) {
        if self.alike.contains(&peer) && self.is_member(peer) {
            let known = self.record.witnessed.entry(peer).or_default();
            *known = known.merged(floor);
            self.raise(peer, floor);
        }
    }

    fn raise(&mut self, member: MemberId, floor: Floor) {
        let known = self.record.floor_of(member);
        if !known.reaches(floor) && self.is_member(member) {
            self.record.floors.insert(member, known.merged(floor));
            self.version += 1;
            self.events += u64::from(floor.term > known.term || floor.log_term > known.log_term);
        }
    }

    fn is_member(&self, id: MemberId) -> bool {
        self.record.members.iter().any(|member| member.id == id)
    }
}

/// Returns whether a message asks for a vote, or grants one.
fn is_vote(message: &Message) -> bool {
    use MessageType::{MsgPreVote, MsgPreVoteResp, MsgVote, MsgVoteResp};
    matches!(message.r#type(), MsgPreVote | MsgPreVoteResp | MsgVote | MsgVoteResp) && !message.reject
}

/// Returns whether two histories are known to be the same. It is not enough that they do not conflict: a restored member
/// has the ids of its former cluster, and no timeline id yet.
pub(super) fn have_one_id(ours: Timeline, theirs: Timeline) -> bool {
    ours.id.is_some() && ours.id == theirs.id
}
