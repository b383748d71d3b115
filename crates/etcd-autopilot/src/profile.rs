//! The response to a probe.

use std::fmt;

use etcd_membership::{ClusterId, Member, MemberId, TimelineId};
use serde::{Deserialize, Serialize};

use crate::{Roster, Settings, Size};

/// The outcome of one probe.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Reply {
    /// A member with an autopilot has responded.
    Profile(Profile),
    /// The server does not know the request. It is Go's etcd, or it runs without a cluster size.
    NoAutopilot,
    /// The server has another cluster token.
    WrongToken,
    /// There was no valid response in time, for this reason.
    Silent(String),
}

/// A member's description of itself.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Profile {
    /// Id of the member. A member finds itself among its seeds by this id, because their URLs may be aliases.
    pub id: MemberId,
    /// Name of the member.
    pub name: String,
    /// The advertised peer URLs, sorted.
    pub peer_urls: Vec<String>,
    /// The size in the member's settings.
    pub size: Size,
    /// The data of the member.
    pub phase: Phase,
}

/// The data that a member has.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Phase {
    /// The member has never had a log under this id.
    Empty {
        /// The founders of a possible cluster, as the last round of this member has found them. Otherwise empty.
        founders: Vec<Member>,
        /// The reason why this member must not found a cluster.
        bar: Option<Bar>,
    },
    /// The member has data that it cannot use any more.
    Retired,
    /// The member has a log, and runs Raft.
    Running(Running),
}

/// A running member's view of its cluster. It may be out of date.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Running {
    /// Id of the cluster.
    pub cluster_id: ClusterId,
    /// The timeline of the data, if the member knows it.
    pub timeline: Option<TimelineId>,
    /// All members, ordered by id.
    pub members: Vec<Member>,
    /// The Raft term.
    pub term: u64,
    /// Whether the member knows a leader.
    pub has_leader: bool,
    /// The member that decides join requests.
    pub coordinator: Option<MemberId>,
    /// The members with which this one had direct contact in its last round.
    pub hears: Vec<MemberId>,
    /// This member's knowledge about the autopilots of the others.
    #[serde(default)]
    pub roster: Roster,
    /// See [`View::progress`](crate::View::progress).
    pub progress: u64,
    /// Whether the member is a learner that has kept up for the stabilization time. This asks for its promotion.
    pub is_caught_up: bool,
}

/// Evidence from outside that the cluster was already founded.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Bar {
    /// The operator has set `--initial-cluster-state=existing`.
    Existing,
    /// The discovery token was used by other members.
    UsedToken,
    /// The member keeps the files of its former self.
    OldData,
}

impl Reply {
    /// Returns the profile, if there is one.
    pub(crate) fn profile(&self) -> Option<&Profile> {
        match self {
            Self::Profile(profile) => Some(profile),
            Self::NoAutopilot | Self::WrongToken | Self::Silent(_) => None,
        }
    }
}

impl Profile {
    pub(crate) fn new(id: MemberId, settings: &Settings, phase: Phase) -> Self {
        Self {
            id,
            name: settings.name.clone(),
            peer_urls: settings.peer_urls.clone(),
            size: settings.size,
            phase,
        }
    }

    /// Returns the view of a running member.
    pub(crate) fn running(&self) -> Option<&Running> {
        match &self.phase {
            Phase::Running(running) => Some(running),
            Phase::Empty { .. } | Phase::Retired => None,
        }
    }
}

impl fmt::Display for Bar {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::Existing => "runs with --initial-cluster-state=existing",
            Self::UsedToken => "has a discovery token that was already used",
            Self::OldData => "keeps files of an earlier cluster",
        })
    }
}
