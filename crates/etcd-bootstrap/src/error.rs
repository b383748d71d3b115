//! Errors of starting a member: the text for the log, the line for users, and the hint.

use etcd_discovery::DiscoveryError;
use etcd_dns::DnsError;
use etcd_go_syntax::Quoted;
use etcd_membership::{
    ChangeError, Cluster, ClusterVersion, MemberId, NewClusterError, UrlError, Urls, UrlsMap,
};

use crate::compare::CompareError;
use crate::peers::FetchError;

mod discovery;

/// The error of finding the cluster of a member without data. `Display` writes the message of the current
/// etcd.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum BootstrapError {
    /// `--initial-cluster` cannot be parsed.
    #[error("error setting up initial cluster: {cause}")]
    InitialCluster {
        /// The invalid URL.
        cause: UrlError,
    },
    /// The member is not in its own initial cluster.
    #[error("couldn't find local name {} in the initial cluster configuration", Quoted(name))]
    NameMissing {
        /// Name of the member.
        name: String,
        /// The initial cluster.
        map: UrlsMap,
    },
    /// `--initial-cluster` has URLs for the member that it does not advertise.
    #[error(
        "--initial-cluster has {} but missing from --initial-advertise-peer-urls={advertised} ({cause})",
        pairs(name, missing)
    )]
    NotAdvertised {
        /// Name of the member.
        name: String,
        /// The URLs that are only in the cluster.
        missing: Vec<String>,
        /// The URLs that the member advertises.
        advertised: Urls,
        /// The result of the comparison.
        cause: Box<CompareError>,
    },
    /// The member advertises URLs that are not in `--initial-cluster`.
    #[error(
        "--initial-advertise-peer-urls has {} but missing from --initial-cluster={}",
        missing.join(","),
        UrlsMap::single(name, advertised.clone())
    )]
    NotInCluster {
        /// Name of the member.
        name: String,
        /// The URLs that only the member advertises.
        missing: Vec<String>,
        /// The URLs that the member advertises.
        advertised: Urls,
    },
    /// Both sides have the same URLs, but a different number of them.
    #[error(
        "failed to resolve {advertised} to match --initial-cluster={} ({cause})",
        UrlsMap::single(name, advertised.clone())
    )]
    NotMatching {
        /// Name of the member.
        name: String,
        /// The URLs that the member advertises.
        advertised: Urls,
        /// The result of the comparison.
        cause: Box<CompareError>,
    },
    /// A URL occurs twice.
    #[error("initial cluster {map} has duplicate url")]
    DuplicateUrl {
        /// The initial cluster.
        map: UrlsMap,
    },
    /// A URL occurs twice in the registrations at a discovery service.
    #[error("discovery cluster {map} has duplicate url")]
    DuplicateDiscovered {
        /// The registered members.
        map: UrlsMap,
    },
    /// Discovery failed.
    #[error("failed to join discovery cluster ({cause})")]
    Discovery {
        /// Name of the member.
        name: String,
        /// The token, or its URL.
        token: String,
        /// The reason.
        cause: DiscoveryError,
    },
    /// The cluster was not found in DNS.
    #[error("error setting up initial cluster: {cause}")]
    Dns {
        /// The reason.
        cause: DnsError,
    },
    /// The ids of the members could not be computed.
    #[error("{cause}")]
    Ids {
        /// The reason.
        cause: NewClusterError,
    },
    /// The member has run before, but its data is lost.
    #[error("member {id} has already been bootstrapped")]
    AlreadyBootstrapped {
        /// Id of the member.
        id: MemberId,
    },
    /// A member cannot use discovery to join a running cluster.
    #[error("discovery URL should not be set when joining existing initial cluster")]
    DiscoveryWhileJoining,
    /// No member of the running cluster answered.
    #[error("cannot fetch cluster info from peer urls: {reason}")]
    Unreachable {
        /// The reason, with etcd's text.
        reason: String,
    },
    /// The running cluster has a different number of members.
    #[error("error validating peerURLs {cluster}: member count is unequal")]
    MemberCount {
        /// The running cluster.
        cluster: Box<Cluster>,
        /// Number of members in `--initial-cluster`.
        expected: usize,
    },
    /// A member of the running cluster is not in `--initial-cluster`.
    #[error(
        "error validating peerURLs {cluster}: PeerURLs: no match found for existing member ({id}, [{}]), last \
         resolver error ({cause})",
        peer_urls.join(" ")
    )]
    NoMatch {
        /// The running cluster.
        cluster: Box<Cluster>,
        /// Id of the member.
        id: MemberId,
        /// Peer URLs of the member.
        peer_urls: Vec<String>,
        /// The result of the last comparison.
        cause: Box<CompareError>,
    },
    /// This member cannot join a cluster of this version.
    #[error("incompatible with current running cluster")]
    Incompatible,
    /// The running cluster has members that cannot read what this one writes to the log.
    #[error(
        "the running cluster has members of etcd {}, and this server can only join etcd {} and later",
        version.short(),
        ClusterVersion::OLDEST.short()
    )]
    OldMembers {
        /// The version of the running cluster.
        version: ClusterVersion,
    },
    /// The running cluster has more learners than this member allows.
    #[error("{cause}")]
    Learners {
        /// The reason.
        cause: ChangeError,
    },
}

impl BootstrapError {
    pub(crate) fn unreachable(error: FetchError) -> Self {
        Self::Unreachable { reason: error.to_string() }
    }

    /// Returns the message of the current etcd, for the log and for the second line of output.
    pub fn etcd_text(&self) -> String {
        self.to_string()
    }

    /// Returns the first line for users on standard error. It has the text of etcd's clustering guide if the
    /// guide has one.
    pub fn guide_line(&self) -> String {
        match self {
            Self::NameMissing { name, .. } => {
                format!("etcd: {name} not listed in the initial cluster config")
            }
            Self::NotAdvertised { name, .. }
            | Self::NotInCluster { name, .. }
            | Self::NotMatching { name, .. } => {
                format!(
                    "etcd: error setting up initial cluster: {name} has different advertised URLs in the cluster and \
                     advertised peer URLs list"
                )
            }
            Self::Discovery { name, token, cause } => discovery::guide_line(name, token, cause)
                .unwrap_or_else(|| format!("etcd: {}", self.etcd_text())),
            other => format!("etcd: {other}"),
        }
    }

    /// Returns what the operator should change.
    pub fn hint(&self) -> String {
        match self {
            Self::InitialCluster { .. } => {
                "write --initial-cluster as name=http://address:port,name=http://address:port".to_owned()
            }
            Self::NameMissing { name, map } if map.is_empty() => {
                format!("set --initial-cluster; it must contain {name}")
            }
            Self::NameMissing { name, map } => {
                let names: Vec<&str> = map.names().collect();
                format!(
                    "add {name}=<its peer URL> to --initial-cluster, or set --name to one of: {}",
                    names.join(", ")
                )
            }
            Self::NotAdvertised { missing, .. } => {
                format!(
                    "add {} to --initial-advertise-peer-urls, or correct --initial-cluster",
                    missing.join(",")
                )
            }
            Self::NotInCluster { name, missing, .. } => {
                format!(
                    "add {} to --initial-cluster, or correct --initial-advertise-peer-urls",
                    pairs(name, missing)
                )
            }
            Self::NotMatching { .. } => {
                "make --initial-advertise-peer-urls and this member's part of --initial-cluster the same"
                    .to_owned()
            }
            Self::DuplicateUrl { .. } => "give each URL only once in --initial-cluster".to_owned(),
            Self::DuplicateDiscovered { .. } => {
                "give each member different --initial-advertise-peer-urls, and create a new token".to_owned()
            }
            Self::Discovery { token, cause, .. } => discovery::hint(token, cause),
            Self::Dns { cause } => discovery::dns_hint(cause),
            Self::Ids { .. } => "change --initial-cluster or --initial-cluster-token".to_owned(),
            Self::AlreadyBootstrapped { id } => format!(
                "check --data-dir; if the data is lost, remove member {id} from the cluster, add it again, and start \
                 it with --initial-cluster-state=existing"
            ),
            Self::DiscoveryWhileJoining => {
                "remove the --discovery flags, or set --initial-cluster-state=new".to_owned()
            }
            Self::Unreachable { .. } => {
                "check that the members of --initial-cluster are running and can be reached, or set \
                                         --initial-cluster-state=new to start a new cluster"
                    .to_owned()
            }
            Self::MemberCount { cluster, expected } => format!(
                "--initial-cluster has {expected} members and the running cluster has {}: add this member to the \
                 cluster first, and list all members",
                cluster.members().len()
            ),
            Self::NoMatch { peer_urls, .. } => {
                format!("add the member at {} to --initial-cluster", peer_urls.join(","))
            }
            Self::Incompatible => {
                "check the versions of the members: a member can join a cluster of its own version or of an \
                                   older one"
                    .to_owned()
            }
            Self::OldMembers { .. } => format!(
                "update all members to etcd {} first, and remove this member from the cluster until then",
                ClusterVersion::OLDEST.short()
            ),
            Self::Learners { .. } => {
                "set --max-learners to the same value as on the other members".to_owned()
            }
        }
    }
}

fn pairs(name: &str, urls: &[String]) -> String {
    let pairs: Vec<String> = urls.iter().map(|url| format!("{name}={url}")).collect();
    pairs.join(",")
}
