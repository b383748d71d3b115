//! The error for a proposal without an outcome in time.
//!
//! # Source
//! etcd `server/etcdserver/server.go` `parseProposeCtxErr`, `server/etcdserver/util.go`.

use std::time::Duration;

use etcd_api::Error;
use etcd_membership::MemberId;

use super::ReplicatedLog;

impl ReplicatedLog {
    /// Returns the most likely reason why a proposal has no outcome after `waited`.
    ///
    /// In etcd, only the new leader reports that the previous leader has failed. In this server, all members report
    /// it as soon as they know the new leader.
    pub(crate) fn timed_out(&self, waited: Duration) -> Error {
        let raft = &self.raft;
        if is_lost_with_leader(waited, raft.since_leader(), self.election_timeout) {
            return Error::TimeoutLeaderFailed;
        }
        let own = self.member_id;
        let is_connected = |id: MemberId| {
            let since = self.connected_since(id);
            id == own || since.and_then(|since| since.elapsed().ok()).is_some_and(|time| time > waited)
        };
        let members: Vec<MemberId> = self.cluster.members().iter().map(|member| member.id).collect();
        if can_reach_leader(MemberId::new(raft.status().leader), own, &members, is_connected) {
            Error::Timeout
        } else {
            Error::TimeoutConnectionLost
        }
    }
}

/// Returns whether a proposal may have been lost with the previous leader. This is the case if it was sent before the
/// current leader became known, but at most two election timeouts earlier.
fn is_lost_with_leader(waited: Duration, since_leader: Option<Duration>, election_timeout: Duration) -> bool {
    since_leader.is_some_and(|led| led < waited && waited < led + 2 * election_timeout)
}

/// Returns whether this member was connected to the leader all the time. If this member is the leader, it must have
/// been connected to a quorum. If there is no leader, the result is `true`.
fn can_reach_leader(
    leader: MemberId,
    own: MemberId,
    members: &[MemberId],
    is_connected: impl Fn(MemberId) -> bool,
) -> bool {
    if leader == own {
        return members.iter().filter(|id| is_connected(**id)).count() > members.len() / 2;
    }
    leader == MemberId::new(0) || is_connected(leader)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_proposal_of_just_before_an_election_was_lost_with_the_old_leader() {
        let seconds = Duration::from_secs;
        let table = [
            (None, false),
            (Some(seconds(8)), false),
            (Some(seconds(7)), false),
            (Some(Duration::from_millis(6999)), true),
            (Some(Duration::from_millis(5001)), true),
            (Some(seconds(5)), false),
            (Some(seconds(0)), false),
        ];
        for (since_leader, want) in table {
            assert_eq!(is_lost_with_leader(seconds(7), since_leader, seconds(1)), want, "{since_leader:?}");
        }
    }

    #[test]
    fn a_connection_was_lost_when_leader_or_quorum_could_not_be_reached_all_the_time() {
        let members = [1, 2, 3].map(MemberId::new);
        // The leader, the connected members, and the expected result for member 1.
        let table: [(u64, &[u64], bool); 6] = [
            (0, &[1], true),
            (2, &[1, 2], true),
            (2, &[1, 3], false),
            (1, &[1, 3], true),
            (1, &[1, 2, 3], true),
            (1, &[1], false),
        ];
        for (leader, connected, want) in table {
            let is_connected = |id: MemberId| connected.contains(&id.get());
            let can_reach = can_reach_leader(MemberId::new(leader), members[0], &members, is_connected);
            assert_eq!(can_reach, want, "leader {leader}, connected {connected:?}");
        }
    }
}
