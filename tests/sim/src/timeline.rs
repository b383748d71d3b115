//! A member publishes itself, and gets its timeline.

use etcd_consensus::RecoveredLog;
use etcd_membership::{MemberId, Timeline, TimelineId};
use etcd_proto::raftpb::{Entry, EntryType};

use crate::data_dir::DataDir;
use crate::history::CLUSTER_ID;
use crate::member::{Live, Member};
use crate::recovery::Flaw;
use crate::requests;
use crate::setup::Setup;
use crate::world::World;

/// Returns whether a member that starts with `log` sees the first request of its cluster.
pub(crate) fn awaits_first_request(member: &Member, log: &RecoveredLog) -> bool {
    let is_at_start = log.applied.index == 0 || log.applied.term == 1;
    is_at_start && log.conf_state.voters.contains(&member.dir.id) && member.dir.timeline.id.is_none()
}

pub(crate) fn derive_timeline(live: &mut Live, entry: &Entry, dir: &mut DataDir) {
    if live.awaits_first_request && entry.r#type() == EntryType::EntryNormal && !entry.data.is_empty() {
        live.awaits_first_request = false;
        dir.timeline.id = Some(TimelineId::of_first_request(&entry.data));
    }
}

impl Member {
    /// Returns the timeline that this member tells others.
    pub(crate) fn timeline(&self, setup: Setup) -> Timeline {
        if setup.has(Flaw::IgnoredTimeline) {
            return Timeline { origin: None, id: Some(TimelineId::new(1)) };
        }
        if self.flags.is_go { Timeline::default() } else { self.dir.timeline }
    }

    /// Returns whether this member has published itself, and knows its timeline.
    pub(crate) fn is_introduced(&self) -> bool {
        self.history().has_published(self.dir.id) && self.dir.timeline.id.is_some()
    }
}

impl World {
    /// Makes one attempt to publish a running member, or to get its timeline from the peers.
    pub(crate) fn introduce(&mut self, site: u64) {
        let member = &self.members[&site];
        if member.is_introduced() || !member.live.as_ref().is_some_and(Live::has_leader) {
            return;
        }
        if !member.history().has_published(member.dir.id) {
            return self.publish(site);
        }
        if let Some(found) = self.find_timeline(member) {
            self.member(site).dir.timeline = found;
        }
    }

    fn publish(&mut self, site: u64) {
        let data = self.encode(requests::publication(self.members[&site].dir.id));
        let Some(live) = self.live(site) else { return };
        if live.core.is_leader() {
            let term = live.term();
            live.keeper.floors.lead(term);
        }
        if live.keeper.floors.may_publish() {
            // The next attempt follows if this one is dropped.
            let _outcome = live.core.propose(vec![data]);
        }
    }

    fn find_timeline(&self, member: &Member) -> Option<Timeline> {
        let own = member.dir.timeline;
        let peers = member.history().cluster.members().map(|peer| peer.id.get());
        let ask = |peer| self.ask_timeline(member, peer).filter(|theirs| !theirs.conflicts_with(own));
        let responses: Vec<_> = peers.filter(|peer| *peer != member.dir.id).map(ask).collect();
        let known = responses.iter().flatten().find(|theirs| theirs.id.is_some()).copied();
        let of_older_cluster = Timeline { id: Some(TimelineId::of_older_cluster(CLUSTER_ID)), ..own };
        known.or_else(|| responses.iter().all(Option::is_some).then_some(of_older_cluster))
    }

    /// A peer responds after a read barrier. Here it must have a leader and all applied entries instead.
    fn ask_timeline(&self, member: &Member, peer: u64) -> Option<Timeline> {
        let peer = self.reach(member.site, peer).filter(|peer| !peer.flags.is_go)?;
        let history = peer.history();
        let responds = peer.live.as_ref().is_some_and(Live::has_leader)
            && history.position.index >= self.ledgers[peer.dir.lineage].highest()
            && history.cluster.member(MemberId::new(member.dir.id)).is_some();
        responds.then_some(peer.dir.timeline)
    }
}
