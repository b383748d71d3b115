//! Members for tests. A member has a number, from which its name, URL and id follow.

use etcd_membership::{Cluster, ClusterId, Member, MemberId, TimelineId};

use crate::{Phase, Profile, Roster, Running, Settings, Size, draw_id};

pub(crate) const CLUSTER: ClusterId = ClusterId::new(7);
pub(crate) const TIMELINE: Option<TimelineId> = Some(TimelineId::new(8));

pub(crate) fn size(voters: u64) -> Size {
    voters.try_into().unwrap()
}

pub(crate) fn id(number: u64) -> MemberId {
    draw_id(number)
}

pub(crate) fn settings(number: u64, voters: u64) -> Settings {
    Settings::new(&format!("m{number}"), vec![format!("http://m{number}:2380")], size(voters))
}

/// Returns a voter that has published itself.
pub(crate) fn voter(number: u64) -> Member {
    let Settings { name, peer_urls, .. } = settings(number, 1);
    Member {
        id: id(number),
        peer_urls,
        is_learner: false,
        name,
        client_urls: vec!["http://client".to_owned()],
    }
}

pub(crate) fn cluster(voters: u64) -> Cluster {
    Cluster::new(CLUSTER, (1..=voters).map(voter))
}

/// Returns the view of a member whose cluster is led by member 1.
pub(crate) fn running(cluster: &Cluster) -> Running {
    Running {
        cluster_id: cluster.id(),
        timeline: TIMELINE,
        members: cluster.members().cloned().collect(),
        term: 2,
        has_leader: true,
        coordinator: Some(id(1)),
        hears: Vec::new(),
        roster: Roster::default(),
        progress: 0,
        is_caught_up: false,
    }
}

pub(crate) fn profile(number: u64, voters: u64, phase: Phase) -> Profile {
    Profile::new(id(number), &settings(number, voters), phase)
}

pub(crate) fn empty() -> Phase {
    Phase::Empty { founders: Vec::new(), bar: None }
}
