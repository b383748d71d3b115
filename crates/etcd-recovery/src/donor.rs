//! The request for a database, and the rules of the peer that gets it.

use etcd_membership::{Cluster, ClusterId, MemberId, OriginId, Timeline};
use serde::{Deserialize, Serialize};

/// The request of a member for a database.
///
/// It has no address. The database goes to the peer URLs in the member list, so a stranger gains nothing from it.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct Request {
    /// The cluster in the member's log.
    pub cluster_id: ClusterId,
    /// The member.
    pub member_id: MemberId,
    /// The timeline of the damaged database.
    #[serde(with = "crate::timeline_text")]
    pub timeline: Timeline,
    /// The newest snapshot mark in the member's log. The entries up to it may be gone, so the database must have them.
    pub mark: u64,
    /// A random number. The member only accepts a database that comes with it.
    pub ticket: u64,
}

/// The state of a running member that is asked for its database.
#[derive(Debug, Clone, Copy)]
pub struct Donor<'a> {
    /// Its id.
    pub id: MemberId,
    /// The members, as far as its log is applied.
    pub cluster: &'a Cluster,
    /// Its timeline.
    pub timeline: Timeline,
    /// Its applied index.
    pub applied: u64,
    /// Whether it has found damage, or the alarm CORRUPT is raised and no quorum has confirmed its data since.
    pub is_in_doubt: bool,
}

/// The reason why a peer sends no database.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, thiserror::Error)]
#[serde(rename_all = "snake_case")]
pub enum Refusal {
    /// It belongs to another cluster or timeline.
    #[error("it has another history")]
    OtherHistory,
    /// The member knows its timeline, and the peer does not know its own yet.
    #[error("it does not know its timeline yet")]
    UnknownTimeline,
    /// The cluster has removed the member.
    #[error("the cluster has removed this member")]
    Removed,
    /// The id is not one of its peers.
    #[error("it has no peer with the id of this member")]
    UnknownMember,
    /// It has not applied the entries up to the mark.
    #[error("it has not applied enough entries yet")]
    Behind,
    /// Its own data may be wrong.
    #[error("its own data may be corrupt")]
    InDoubt,
    /// It is sending another database, or has just sent one.
    #[error("it is busy with another database")]
    Busy,
    /// The member still runs Raft, so somebody else has asked in its name. Or the end of its stream is not noticed yet.
    #[error("it still has a Raft stream from this member")]
    Running,
}

impl Donor<'_> {
    /// Decides a request. The driver adds [`Refusal::Running`] and [`Refusal::Busy`].
    ///
    /// # Errors
    /// If the database must not be sent.
    pub fn decide(&self, request: &Request) -> Result<(), Refusal> {
        if request.cluster_id != self.cluster.id() || request.timeline.conflicts_with(self.timeline) {
            return Err(Refusal::OtherHistory);
        }
        if !knows_as_much(self.timeline, request.timeline) {
            return Err(Refusal::UnknownTimeline);
        }
        if self.cluster.is_removed(request.member_id) {
            return Err(Refusal::Removed);
        }
        if request.member_id == self.id || self.cluster.member(request.member_id).is_none() {
            return Err(Refusal::UnknownMember);
        }
        if self.is_in_doubt {
            return Err(Refusal::InDoubt);
        }
        if self.applied < request.mark.max(1) { Err(Refusal::Behind) } else { Ok(()) }
    }
}

/// Returns whether the donor knows the part of the timeline by which the member could differ from it. A restored cluster
/// has the ids of the old one, and either of them may lack a timeline.
fn knows_as_much(donor: Timeline, member: Timeline) -> bool {
    match (member.id, member.origin) {
        (Some(_), _) => donor.id.is_some(),
        (None, Some(origin)) => origin == OriginId::EMPTY || donor.origin.is_some(),
        // A cluster with a member of Go's etcd may never get a timeline. The corrupt database is kept for good then.
        (None, None) => true,
    }
}

#[cfg(test)]
mod tests {
    use etcd_membership::Member;

    use super::*;

    fn request() -> Request {
        let (cluster_id, member_id) = (ClusterId::new(7), MemberId::new(2));
        Request { cluster_id, member_id, timeline: "0/a".parse().unwrap(), mark: 10, ticket: 5 }
    }

    #[test]
    fn only_a_peer_with_the_same_history_gets_a_database() {
        let member = |id| Member {
            id: MemberId::new(id),
            peer_urls: Vec::new(),
            is_learner: false,
            name: String::new(),
            client_urls: Vec::new(),
        };
        let cluster = Cluster::new(ClusterId::new(7), [1, 2].map(member)).with_removed([MemberId::new(3)]);
        let (request, id) = (request(), MemberId::new(1));
        let donor =
            Donor { id, cluster: &cluster, timeline: request.timeline, applied: 10, is_in_doubt: false };
        let from = |id| Request { member_id: MemberId::new(id), ..request };
        let on = |timeline: &str| Donor { timeline: timeline.parse().unwrap(), ..donor };
        for (donor, request, want) in [
            (donor, request, Ok(())),
            (donor, Request { timeline: Timeline::default(), ..request }, Ok(())),
            (donor, Request { cluster_id: ClusterId::new(8), ..request }, Err(Refusal::OtherHistory)),
            (on("0/b"), request, Err(Refusal::OtherHistory)),
            (on("1/"), request, Err(Refusal::OtherHistory)),
            // A forced new cluster has removed the member, but its data may be the only copy of the last writes.
            (on("/b"), from(3), Err(Refusal::OtherHistory)),
            (on("/"), request, Err(Refusal::UnknownTimeline)),
            (on("/a"), Request { timeline: "7/".parse().unwrap(), ..request }, Err(Refusal::UnknownTimeline)),
            (donor, from(3), Err(Refusal::Removed)),
            (donor, from(4), Err(Refusal::UnknownMember)),
            (donor, from(1), Err(Refusal::UnknownMember)),
            (Donor { applied: 9, ..donor }, request, Err(Refusal::Behind)),
            (Donor { applied: 0, ..donor }, Request { mark: 0, ..request }, Err(Refusal::Behind)),
            (Donor { is_in_doubt: true, ..donor }, request, Err(Refusal::InDoubt)),
        ] {
            assert_eq!(donor.decide(&request), want, "{donor:?} {request:?}");
        }
    }

    /// Members of different releases exchange these.
    #[test]
    fn the_json_never_changes() {
        let json = r#"{"cluster_id":7,"member_id":2,"timeline":"0/a","mark":10,"ticket":5}"#;
        assert_eq!(serde_json::to_string(&request()).unwrap(), json);
        assert_eq!(serde_json::from_str::<Request>(json).unwrap(), request());
        assert_eq!(serde_json::to_string(&Refusal::OtherHistory).unwrap(), r#""other_history""#);
    }
}
