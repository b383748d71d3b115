//! Peers of the initial cluster that belong to another cluster.
//!
//! There are two possible reasons. Either this member has a wrong configuration. Or the cluster is being rebuilt with
//! the same URLs: its members are replaced one after another, while the old ones are still running.

use std::collections::BTreeMap;
use std::time::{Duration, Instant};

use etcd_membership::{ClusterId, MemberId};

/// The time after which a message of a peer is out of date. Peers repeat it several times per second, so a silent one
/// has stopped.
const VALIDITY: Duration = Duration::from_secs(5);

/// The peers that have refused this member, with the id of their cluster and the time of the last message.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(crate) struct ForeignPeers(BTreeMap<MemberId, (ClusterId, Instant)>);

impl ForeignPeers {
    /// Records that `peer` belongs to the cluster `theirs`. Returns whether this is its first message.
    pub(crate) fn note(&mut self, peer: MemberId, theirs: ClusterId, now: Instant) -> bool {
        self.0.insert(peer, (theirs, now)).is_none()
    }

    /// Returns the peers that currently belong to another cluster, with its id.
    pub(crate) fn at(&self, now: Instant) -> Vec<(MemberId, ClusterId)> {
        let valid = self.0.iter().filter(|(_, (_, at))| now.saturating_duration_since(*at) < VALIDITY);
        valid.map(|(peer, (theirs, _))| (*peer, *theirs)).collect()
    }
}

/// The time that peers get to leave the other cluster. It starts again whenever one of them has left.
#[derive(Debug, Default)]
pub(crate) struct GracePeriod {
    /// The start of this time, and the number of these peers at the last check.
    since: Option<(Instant, usize)>,
}

impl GracePeriod {
    /// Returns the remaining time, if `foreign_peers` of `peers` belong to another cluster. Returns `None` if `limit` is
    /// over and they are more than half of the peers.
    pub(crate) fn left(
        &mut self,
        limit: Duration,
        foreign_peers: usize,
        peers: usize,
        now: Instant,
    ) -> Option<Duration> {
        let began = match self.since {
            Some((began, before)) if before <= foreign_peers => began,
            _ => now,
        };
        self.since = Some((began, foreign_peers));
        let left = limit.saturating_sub(now.saturating_duration_since(began));
        (!left.is_zero() || foreign_peers * 2 <= peers).then_some(left)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const LIMIT: Duration = Duration::from_secs(30);

    /// Each check has the second, the number of peers in another cluster, and whether the member still waits.
    fn check(peers: usize, looks: &[(u64, usize, bool)]) {
        let (start, mut grace_period) = (Instant::now(), GracePeriod::default());
        for (second, foreign_peers, waits) in looks {
            let left = grace_period.left(LIMIT, *foreign_peers, peers, start + Duration::from_secs(*second));
            assert_eq!(left.is_some(), *waits, "{foreign_peers} of {peers} after {second} s");
        }
    }

    #[test]
    fn a_member_that_is_wrong_there_gives_up_after_its_time() {
        check(2, &[(0, 1, true), (1, 2, true), (29, 2, true), (30, 2, false)]);
        check(1, &[(0, 1, true), (30, 1, false)]);
    }

    #[test]
    fn a_cluster_that_is_rebuilt_member_by_member_gets_the_time_that_it_needs() {
        // One of the two peers has left. The other one gets unlimited time.
        check(2, &[(0, 2, true), (20, 1, true), (90, 1, true)]);
        // Each peer that leaves gives the others more time, even while they are the majority.
        check(4, &[(0, 4, true), (25, 3, true), (50, 3, true), (54, 2, true), (500, 2, true)]);
        check(4, &[(0, 4, true), (25, 3, true), (55, 3, false)]);
        // If an old member returns unchanged, the time does not start again.
        check(2, &[(0, 2, true), (10, 1, true), (12, 2, true), (39, 2, true), (40, 2, false)]);
    }

    #[test]
    fn a_peer_that_no_longer_refuses_is_no_stranger() {
        let (now, mut foreign_peers) = (Instant::now(), ForeignPeers::default());
        let (peer, theirs) = (MemberId::new(2), ClusterId::new(7));
        assert!(foreign_peers.note(peer, theirs, now));
        assert!(!foreign_peers.note(peer, theirs, now + Duration::from_secs(3)));
        assert_eq!(foreign_peers.at(now + Duration::from_secs(7)), [(peer, theirs)]);
        assert_eq!(foreign_peers.at(now + Duration::from_secs(8)), []);
    }
}
