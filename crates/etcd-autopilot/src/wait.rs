//! The reasons to wait, and the advice for each.

use std::fmt;

use etcd_membership::{Member, MemberId};
use serde::{Deserialize, Serialize};

use crate::id::is_drawn;
use crate::{Bar, Size};

/// A member in a message for people.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Peer {
    /// Id of the member.
    pub id: MemberId,
    /// Its name; empty if it has never started.
    pub name: String,
}

/// The reason why a member cannot take its next step. The texts contain no times, so they only change with the reason.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, thiserror::Error)]
#[serde(rename_all = "snake_case")]
#[non_exhaustive]
pub enum Wait {
    /// There is no list of seeds, for this reason.
    #[error("the seeds are not known yet: {0}")]
    UnknownSeeds(String),
    /// These seeds do not respond. Each text is a URL and the reason.
    #[error("no cluster was found, and seeds that may have its data do not respond: {}", .0.join(", "))]
    SilentSeeds(Vec<String>),
    /// The seed at this URL has another cluster token.
    #[error("the seed {0} has another cluster token")]
    WrongToken(String),
    /// The seed at this URL has no autopilot, and no other seed runs a cluster.
    #[error(
        "the seed {0} is Go's etcd or runs without --cluster-size, and no other seed can admit this member"
    )]
    SeedWithoutAutopilot(String),
    /// The seeds at these URLs differ in their cluster id or timeline.
    #[error("the seeds {0} and {1} belong to different clusters")]
    TwoClusters(String, String),
    /// The seeds lead to this number of members, which is not the size.
    #[error("founding needs exactly {1} seeds, but there are {0}")]
    SeedCount(usize, Size),
    /// No seed leads to this member.
    #[error("no cluster was found, and this member is not one of the seeds")]
    NotASeed,
    /// Two seeds have this name or peer URL.
    #[error("two members have the same name or peer URL: {0}")]
    Duplicate(String),
    /// The member with this name has a bar.
    #[error("no seed runs a cluster, and none is founded because {0} {1}")]
    Barred(String, Bar),
    /// The member with this name has another size.
    #[error("{0} has the cluster size {1}, which differs from that of this member")]
    OtherSize(String, Size),
    /// All seeds are empty, but the one with this name has not reported the same founders yet.
    #[error("all seeds are empty; {0} must still confirm the same seeds")]
    Confirmation(String),
    /// The cluster has no leader.
    #[error("the cluster has no leader")]
    NoLeader,
    /// The cluster cannot elect a leader without some of these voters.
    #[error("the cluster has no quorum; these voters are missing: {}", list(.0))]
    NoQuorum(Vec<Peer>),
    /// The coordinator is not known, has changed, or has not responded.
    #[error("the cluster has not decided the request to join: {0}")]
    Undecided(String),
    /// The coordinator's probe did not reach the newcomer, for this reason.
    #[error("the cluster cannot reach this member at its advertised peer URLs: {0}")]
    Unreachable(String),
    /// This member has the name or a peer URL of the newcomer, and responds.
    #[error("the member {0} has the same name or peer URL, and still responds")]
    Twin(Peer),
    /// This member has the name or a peer URL of the newcomer, and has only just become silent.
    #[error("the former member {0} is replaced if it stays silent")]
    FormerSelf(Peer),
    /// This member would have to be removed, but may have no autopilot.
    #[error(
        "the member {0} is silent, but it may be Go's etcd or run without --cluster-size, so it is not removed"
    )]
    Protected(Peer),
    /// The cluster has all its voters.
    #[error("the cluster already has its {0} voters")]
    Full(usize),
    /// This learner was added first.
    #[error("the learner {0} must get its vote first")]
    OtherLearner(Peer),
    /// The old data of this member is not known to be part of the cluster's history.
    #[error(
        "the data of this member may belong to another cluster or timeline than that of its seeds, so it is kept"
    )]
    OtherTimeline,
    /// This learner has not kept up for the stabilization time yet.
    #[error("this learner is catching up")]
    CatchingUp,
    /// The cluster has fewer voters than its size.
    #[error("the cluster has fewer voters than its size")]
    BelowSize,
    /// The cluster has more voters than its size, and none is due for removal.
    #[error("the cluster has more voters than its size; a voter is only removed after it has stopped")]
    AboveSize,
    /// The size is less than a quorum of this number of voters.
    #[error(
        "the size is less than a quorum of the {0} voters, so the surplus members must not stop together"
    )]
    BelowQuorum(usize),
    /// More voters are silent than the cluster may lose.
    #[error("the cluster has more voters than its size, but not all of these silent ones can be surplus: {}", list(.0))]
    Ambiguous(Vec<Peer>),
    /// This voter does not report a size, so no voter is removed.
    #[error("the voter {0} does not report a cluster size")]
    UnknownSize(Peer),
    /// This voter is silent.
    #[error("the voter {0} does not respond")]
    SilentVoter(Peer),
}

impl Wait {
    /// Returns the reason why a cluster with this number of voters has no leader.
    pub(crate) fn without_leader(voters: usize, missing: Vec<Peer>) -> Self {
        if !missing.is_empty() && missing.len() * 2 >= voters {
            Self::NoQuorum(missing)
        } else {
            Self::NoLeader
        }
    }

    /// Returns the command or action with which an operator can end the wait. `None` if it ends by itself.
    pub fn advice(&self) -> Option<String> {
        let text = match self {
            Self::UnknownSeeds(_) | Self::SeedCount(..) | Self::NotASeed => {
                "check --cluster-size, and the seeds in --initial-cluster, the SRV records or the discovery token"
            }
            Self::SilentSeeds(_) => {
                "start these members; if all data is lost, use `etcdutl snapshot restore` with new data directories"
            }
            Self::WrongToken(_) => "give all members the same --initial-cluster-token, or correct the seeds",
            Self::SeedWithoutAutopilot(_) => {
                "restart a voter of this server with --cluster-size; if the cluster has never served, \
                 move the data directory of that seed away first"
            }
            Self::TwoClusters(..) => {
                "correct the seeds, or stop the members of the wrong cluster and keep their data"
            }
            Self::Duplicate(_) | Self::Twin(_) => "give each member its own --name and peer URLs",
            Self::Barred(_, bar) => {
                return Some(format!("{RESTORE}; for a new, empty cluster, {}", lift(*bar)));
            }
            Self::OtherSize(..) | Self::UnknownSize(_) => "give all members the same --cluster-size",
            Self::NoQuorum(_) => {
                "start them with their data; if it is lost, start the member with the newest data once with \
                 --force-new-cluster, which may lose the last writes"
            }
            Self::Unreachable(_) => "check --initial-advertise-peer-urls, DNS and the peer certificate",
            Self::Protected(peer) | Self::SilentVoter(peer) => {
                return Some(format!(
                    "start it, or run `etcdctl member remove {}` if it will not return",
                    peer.id
                ));
            }
            // The autopilot neither promotes nor removes a learner that an operator has added.
            Self::OtherLearner(Peer { id, .. }) if !is_drawn(*id) => {
                return Some(format!("run `etcdctl member promote {id}` or `etcdctl member remove {id}`"));
            }
            Self::Full(_) => "raise --cluster-size, or stop this member",
            Self::OtherTimeline => {
                "if the running cluster has the right data, move the data directory of this member away and restart it"
            }
            Self::BelowSize => "start the missing members",
            Self::AboveSize => "stop the surplus members, if they still run",
            Self::BelowQuorum(_) => {
                "choose a larger size first, or run `etcdctl member remove` for one member at a time"
            }
            Self::Ambiguous(_) => {
                "start the voters that must stay, or run `etcdctl member remove` for the others"
            }
            Self::Confirmation(_)
            | Self::NoLeader
            | Self::Undecided(_)
            | Self::FormerSelf(_)
            | Self::OtherLearner(_)
            | Self::CatchingUp => return None,
        };
        Some(text.to_owned())
    }
}

const RESTORE: &str =
    "start a member that has the data, or use `etcdutl snapshot restore` with new data directories";

/// Returns the action that removes a bar.
fn lift(bar: Bar) -> &'static str {
    match bar {
        Bar::Existing => "start all members with --initial-cluster-state=new",
        Bar::UsedToken => "use a new discovery token",
        Bar::OldData => "move these files away",
    }
}

fn list(peers: &[Peer]) -> String {
    peers.iter().map(Peer::to_string).collect::<Vec<_>>().join(", ")
}

impl From<&Member> for Peer {
    fn from(member: &Member) -> Self {
        Self { id: member.id, name: member.name.clone() }
    }
}

impl fmt::Display for Peer {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.name.as_str() {
            "" => write!(f, "{}", self.id),
            name => write!(f, "{name} ({})", self.id),
        }
    }
}
