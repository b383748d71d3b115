//! The errors of a start, with hints for the operator.

use std::path::PathBuf;

use etcd_bootstrap::BootstrapError;
use etcd_convert::ConvertError;
use etcd_membership::MemberId;
use etcd_repair::RepairError;
use etcd_replica::TokenError;
use etcd_telemetry::traces::TracesError;
use etcd_telemetry::with_causes;

use crate::disk::conversion;
use crate::disk::data_dir::DataDirError;
use crate::disk::log::LogOpenError;
use crate::listeners::ListenError;
use crate::process::{DescriptorLimit, MemoryLock};
use crate::tls::TlsError;

/// A member cannot start.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum StartError {
    /// The initial cluster is not valid, or this member cannot join it.
    #[error("{}", .0.etcd_text())]
    Bootstrap(#[from] BootstrapError),
    /// The value of `--cluster-size` is not valid.
    #[error("--cluster-size={value}")]
    ClusterSize {
        /// The value.
        value: u64,
        /// The reason.
        source: etcd_autopilot::SizeError,
    },
    /// `--cluster-size-file` cannot be used.
    #[error(transparent)]
    ClusterSizeFile(#[from] etcd_newcomer::SizeFileError),
    /// The autopilot cannot search for the cluster.
    #[error(transparent)]
    Search(#[from] etcd_newcomer::SearchError),
    /// A small file of the data directory cannot be used.
    #[error(transparent)]
    File(#[from] etcd_files::FileError),
    /// The name server for DNS discovery cannot be used.
    #[error("error setting up initial cluster: {0}")]
    NameServer(#[from] etcd_net::ResolverError),
    /// Only one of the two options is set.
    #[error("--discovery-cert and --discovery-key must both be set")]
    HalfDiscoveryPair,
    /// The certificates for the discovery service cannot be used.
    #[error("cannot set up TLS for the discovery service")]
    DiscoveryTls(#[source] etcd_tls::LoadError),
    /// The URL of a port requires TLS, but there is no certificate.
    #[error(transparent)]
    Listeners(#[from] etcd_config::Failure),
    /// The certificates cannot be used.
    #[error(transparent)]
    Tls(#[from] TlsError),
    /// A port cannot be opened.
    #[error(transparent)]
    Listen(#[from] ListenError),
    /// The data directory cannot be used.
    #[error(transparent)]
    DataDir(#[from] DataDirError),
    /// The data directory is one of Go's etcd that cannot be converted, or an outdated one.
    #[error("cannot start with data directory {path}")]
    Convert {
        /// The data directory.
        path: PathBuf,
        /// The reason.
        source: ConvertError,
    },
    /// The data directory is one of Go's etcd, and the conversion is turned off.
    #[error("cannot open the database: {path} is not a readable database: it is one of Go's etcd")]
    NotConverted {
        /// The database.
        path: PathBuf,
    },
    /// `--auth-token` cannot be used.
    #[error(transparent)]
    Token(#[from] TokenError),
    /// The limit of open files is too low.
    #[error(transparent)]
    Descriptors(#[from] DescriptorLimit),
    /// `--force-new-cluster` was set for a member that was removed from its cluster.
    #[error(
        "--force-new-cluster: member {member_id} was removed from its cluster, and a removed id cannot come back"
    )]
    ForceRemoved {
        /// The id of this member.
        member_id: MemberId,
    },
    /// The memory of the process cannot be locked.
    #[error(transparent)]
    MemoryLock(#[from] MemoryLock),
    /// The database cannot be opened.
    #[error("cannot open the database")]
    Storage(#[from] etcd_storage::OpenError),
    /// A received database cannot replace the current one.
    #[error("cannot put a received database in place")]
    Replace(#[from] etcd_storage::ReplaceError),
    /// The database does not contain the valid state of a member.
    #[error("cannot read the member's state from the database")]
    Machine(#[from] etcd_apply::OpenError),
    /// The log cannot be used.
    #[error(transparent)]
    Log(#[from] LogOpenError),
    /// The data is corrupt, and the member cannot repair itself.
    #[error(transparent)]
    Repair(#[from] RepairError),
    /// The member has asked for a database, but its cluster has removed it.
    #[error("the member has been permanently removed from the cluster")]
    Removed,
    /// Raft or another replicated part cannot start.
    #[error(transparent)]
    Engine(#[from] etcd_replica::StartError),
    /// Traces cannot be sent.
    #[error(transparent)]
    Traces(#[from] TracesError),
    /// The threads for client connections cannot be started.
    #[error("cannot start the client port's threads")]
    Workers(#[from] etcd_http::StartError),
}

impl StartError {
    /// Returns the lines to print on standard error. The first line begins with `etcd: ` and describes the error. The
    /// others say how to fix it.
    pub fn lines(&self) -> Vec<String> {
        match self {
            Self::Bootstrap(error) => bootstrap_lines(error),
            Self::Repair(RepairError::NeedsOperator { reason, hint }) => {
                let hint = hint
                    .iter()
                    .map(|line| if line.starts_with(' ') { line.clone() } else { format!("hint: {line}") });
                std::iter::once(format!("etcd: {reason}")).chain(hint).collect()
            }
            other => {
                let line = format!("etcd: {}", with_causes(other));
                std::iter::once(line).chain(other.hint().map(|hint| format!("hint: {hint}"))).collect()
            }
        }
    }

    fn hint(&self) -> Option<String> {
        Some(match self {
            Self::Tls(error) => error.hint(),
            Self::Listeners(_) => {
                "set --cert-file and --key-file (--peer-cert-file and --peer-key-file for peer URLs), \
                                   or --auto-tls (--peer-auto-tls), or listen on http URLs"
                    .to_owned()
            }
            Self::Listen(ListenError::Tcp(etcd_net::ListenError::Bind { .. })) => {
                "another process uses this address, or it is not an address of this host; \
                 see --listen-client-urls and --listen-peer-urls"
                    .to_owned()
            }
            Self::Storage(etcd_storage::OpenError::Locked { .. })
            | Self::Repair(RepairError::Lock(ConvertError::Locked { .. }))
            | Self::Search(etcd_newcomer::SearchError::Lock(ConvertError::Locked { .. }))
            | Self::Log(LogOpenError::Open(etcd_wal::OpenError::Locked { .. })) => {
                "another etcd process uses this --data-dir; stop it, or choose another directory".to_owned()
            }
            Self::MemoryLock(_) => {
                "raise the limit of locked memory: LimitMEMLOCK=infinity in a systemd unit, or `ulimit -l unlimited`".to_owned()
            }
            Self::ForceRemoved { .. } => {
                "restore a snapshot into a new data directory instead".to_owned()
            }
            Self::Convert { source, .. } => conversion::hint(source)?.to_owned(),
            Self::NotConverted { .. } => {
                "remove --convert-data-dir=false, or convert it with `etcdutl convert --to=rust --data-dir=...`".to_owned()
            }
            Self::NameServer(_) => "correct --discovery-srv-nameserver, such as 10.0.1.53:53".to_owned(),
            Self::Traces(_) => "use the form host:port, such as localhost:4317".to_owned(),
            Self::DiscoveryTls(_) => {
                "set --discovery-cacert, --discovery-cert and --discovery-key to PEM files".to_owned()
            }
            _ => return None,
        })
    }
}

fn bootstrap_lines(error: &BootstrapError) -> Vec<String> {
    let mut lines = vec![error.guide_line()];
    if lines[0] != format!("etcd: {}", error.etcd_text()) {
        lines.push(error.etcd_text());
    }
    lines.push(format!("hint: {}", error.hint()));
    lines
}
