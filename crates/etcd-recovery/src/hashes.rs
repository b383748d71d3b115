//! The rules for members whose hashes differ. No checksum shows which of them is wrong, so a quorum decides.

use etcd_membership::{Cluster, MemberId, Timeline};

/// The hash of a peer, at the same revision and compaction as the own one.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct PeerHash {
    /// The peer.
    pub id: MemberId,
    /// Its timeline. Members of Go's etcd have an unknown one.
    pub timeline: Timeline,
    /// The hash.
    pub hash: u32,
}

/// The hashes of a member and of its peers at one position.
#[derive(Debug, Clone, Copy)]
pub struct Comparison<'a> {
    /// The members.
    pub cluster: &'a Cluster,
    /// The member that compares.
    pub own: PeerHash,
    /// The peers that have a hash for the position, each at most once.
    pub peers: &'a [PeerHash],
}

impl Comparison<'_> {
    /// Returns whether a quorum of voters has one other hash, and is known to have the same timeline. Only then is the own
    /// database damaged.
    pub fn is_outvoted(&self) -> bool {
        let timeline = self.own.timeline.id;
        let against = || {
            let witnesses =
                self.comparable().filter(|peer| timeline.is_some() && peer.timeline.id == timeline);
            witnesses.filter(|peer| peer.hash != self.own.hash)
        };
        against().any(|one| self.is_quorum(against().filter(|other| other.hash == one.hash)))
    }

    /// Returns whether a quorum of voters has the own hash. Then the database may be sent to others.
    pub fn is_confirmed(&self) -> bool {
        self.is_quorum(self.agreeing())
    }

    /// Returns whether all members have the own hash. Then the alarm CORRUPT may be cleared.
    pub fn is_unanimous(&self) -> bool {
        self.cluster.members().all(|member| self.agreeing().any(|peer| peer.id == member.id))
    }

    fn comparable(&self) -> impl Iterator<Item = &PeerHash> {
        self.peers.iter().filter(|peer| !peer.timeline.conflicts_with(self.own.timeline))
    }

    fn agreeing(&self) -> impl Iterator<Item = &PeerHash> {
        self.comparable().filter(|peer| peer.hash == self.own.hash).chain([&self.own])
    }

    fn is_quorum<'a>(&self, members: impl Iterator<Item = &'a PeerHash>) -> bool {
        let votes = members.filter(|peer| self.cluster.voters().any(|voter| voter.id == peer.id));
        votes.count() * 2 > self.cluster.voters().count()
    }
}

#[cfg(test)]
mod tests {
    use etcd_membership::{ClusterId, Member};

    use super::*;

    /// Returns the three verdicts for the first of `hashes`. The members 1 to 3 vote, and 4 is a learner.
    fn verdicts(hashes: &[(u64, &str, u32)]) -> [bool; 3] {
        let member = |id| Member {
            id: MemberId::new(id),
            peer_urls: Vec::new(),
            is_learner: id == 4,
            name: String::new(),
            client_urls: Vec::new(),
        };
        let cluster = Cluster::new(ClusterId::new(7), [1, 2, 3, 4].map(member));
        let hash = |&(id, timeline, hash): &(u64, &str, u32)| PeerHash {
            id: MemberId::new(id),
            timeline: timeline.parse().unwrap(),
            hash,
        };
        let hashes: Vec<PeerHash> = hashes.iter().map(hash).collect();
        let comparison = Comparison { cluster: &cluster, own: hashes[0], peers: &hashes[1..] };
        [comparison.is_outvoted(), comparison.is_confirmed(), comparison.is_unanimous()]
    }

    #[test]
    fn only_a_quorum_of_the_same_timeline_proves_damage() {
        let (outvoted, open) = ([true, false, false], [false; 3]);
        let (confirmed, unanimous) = ([false, true, false], [false, true, true]);
        for (what, hashes, want) in [
            ("two against one", &[(1, "/a", 7), (2, "/a", 8), (3, "/a", 8)][..], outvoted),
            ("two against a learner", &[(4, "/a", 7), (2, "/a", 8), (3, "/a", 8)], outvoted),
            ("three hashes", &[(1, "/a", 7), (2, "/a", 8), (3, "/a", 9)], open),
            ("one is silent", &[(1, "/a", 7), (2, "/a", 8)], open),
            ("a learner has no vote", &[(1, "/a", 7), (2, "/a", 8), (4, "/a", 8)], open),
            ("another timeline", &[(1, "/a", 7), (2, "/b", 8), (3, "/b", 8)], open),
            ("another timeline confirms nothing", &[(1, "/a", 7), (2, "/b", 7)], open),
            ("a member of Go's etcd", &[(1, "/a", 7), (2, "/a", 8), (3, "/", 8)], open),
            ("no timeline at all", &[(1, "/", 7), (2, "/", 8), (3, "/", 8)], open),
            ("a peer differs", &[(1, "/a", 7), (2, "/a", 7), (3, "/a", 8), (4, "/a", 7)], confirmed),
            ("the learner is silent", &[(1, "/a", 7), (2, "/a", 7), (3, "/a", 7)], confirmed),
            ("all agree", &[(1, "/a", 7), (2, "/a", 7), (3, "/", 7), (4, "/a", 7)], unanimous),
        ] {
            assert_eq!(verdicts(hashes), want, "{what}");
        }
    }
}
