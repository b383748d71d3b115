//! The input and the result.

use std::time::Duration;

use etcd_membership::{
    Cluster, ClusterId, DEFAULT_MAX_LEARNERS, Member, MemberId, TimelineId, Urls, Version,
};

use crate::mechanism::Mechanism;

/// Whether the cluster is new or already running.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Mode {
    /// `--initial-cluster-state=new`.
    New,
    /// `--initial-cluster-state=existing`.
    Join,
}

/// The operator's settings.
#[derive(Debug, Clone)]
#[non_exhaustive]
pub struct Options {
    /// `--name`.
    pub name: String,
    /// `--initial-cluster`, not parsed. Only [`Mechanism::Static`] uses it.
    pub initial_cluster: String,
    /// `--initial-cluster-token`.
    pub token: String,
    /// `--initial-cluster-state`.
    pub mode: Mode,
    /// `--initial-advertise-peer-urls`.
    pub advertise_peer_urls: Urls,
    /// The source of the list of members.
    pub mechanism: Mechanism,
    /// The version of this server. It determines which clusters it can join.
    pub version: Version,
    /// `--max-learners`.
    pub max_learners: usize,
    /// Maximum duration of resolving all host names, with retries. etcd: 30 s.
    pub resolve_limit: Duration,
    /// Maximum duration of a request for a member's version. etcd: 5 s and two election timeouts.
    pub version_limit: Duration,
}

impl Options {
    /// Returns options for a new cluster, with etcd's defaults for all other values.
    pub fn new(name: &str, initial_cluster: &str, advertise_peer_urls: Urls) -> Self {
        Self {
            name: name.to_owned(),
            initial_cluster: initial_cluster.to_owned(),
            token: "etcd-cluster".to_owned(),
            mode: Mode::New,
            advertise_peer_urls,
            mechanism: Mechanism::Static,
            version: Version::new(3, 7, 0),
            max_learners: DEFAULT_MAX_LEARNERS,
            resolve_limit: Duration::from_secs(30),
            version_limit: Duration::from_secs(7),
        }
    }
}

/// The cluster at the beginning of the member's log.
#[derive(Debug, Clone, PartialEq, Eq)]
#[non_exhaustive]
pub struct InitialCluster {
    /// Id of the cluster.
    pub cluster_id: ClusterId,
    /// Id of this member.
    pub local_id: MemberId,
    /// All members, ordered by id. For a new cluster they are written to the log. When joining, this is the
    /// state of the running cluster, which is needed to reach the members until the log has arrived; this
    /// member may not have a name in it yet.
    pub members: Vec<Member>,
    /// Whether the cluster is new or already running.
    pub mode: Mode,
    /// The timeline of the running cluster, if a member has named it.
    pub timeline: Option<TimelineId>,
}

impl InitialCluster {
    /// Returns the beginning of the log of the member `local_id` in `cluster`.
    pub fn new(cluster: &Cluster, local_id: MemberId, mode: Mode, timeline: Option<TimelineId>) -> Self {
        Self {
            cluster_id: cluster.id(),
            local_id,
            members: cluster.members().cloned().collect(),
            mode,
            timeline,
        }
    }
}
