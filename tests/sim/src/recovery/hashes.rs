//! Drives the rules for members whose hashes differ.

use etcd_membership::MemberId;
use etcd_recovery::{Comparison, Damage, Part, PeerHash};

use super::Flaw;
use crate::checks::Outcome;
use crate::history::{cluster_of, listed};
use crate::member::Member;
use crate::world::World;

impl World {
    /// Gives a running member wrong data that no checksum shows, and raises the alarm as the leader's check would.
    pub(super) fn drift(&mut self, site: u64) {
        self.has_alarm = true;
        let member = self.member(site);
        (member.harmed, member.dir.database.history.has_drifted) = (Some(Part::Database), true);
        member.live.iter_mut().for_each(|live| live.state.history.has_drifted = true);
    }

    /// Lets each running member compare its hash with those of the peers that have applied the same entries.
    pub(super) fn compare_hashes(&mut self) -> Outcome {
        self.sites().into_iter().try_for_each(|site| self.compare_hash(site))
    }

    fn compare_hash(&mut self, site: u64) -> Outcome {
        let Some(member) = self.reach(site, site) else { return Ok(()) };
        let history = member.history();
        let others =
            self.sites().into_iter().filter(|peer| *peer != site).filter_map(|peer| self.reach(site, peer));
        let comparable = others.filter(|peer| peer.history().position == history.position);
        let peers: Vec<_> = comparable.map(|peer| self.hash_of(peer)).collect();
        let of_one = cluster_of(peers.first().map(|peer| listed(peer.id.get(), false)));
        let cluster = if self.setup.has(Flaw::NoHashQuorum) { &of_one } else { history.cluster.as_ref() };
        let comparison = Comparison { cluster, own: self.hash_of(member), peers: &peers };
        if comparison.is_outvoted() {
            return self.stop(site, Damage::database("a quorum has another hash").into());
        }
        let (is_confirmed, is_unanimous) = (comparison.is_confirmed(), comparison.is_unanimous());
        self.live(site).into_iter().for_each(|live| live.is_confirmed |= is_confirmed);
        self.has_alarm &= !is_unanimous;
        Ok(())
    }

    fn hash_of(&self, member: &Member) -> PeerHash {
        let history = member.history();
        let hash = (history.digest >> 32) as u32 ^ u32::from(history.has_drifted);
        PeerHash { id: MemberId::new(member.dir.id), timeline: member.timeline(self.setup), hash }
    }
}
