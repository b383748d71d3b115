//! The options of the loads with much data.

use std::path::PathBuf;

use clap::{Args, ValueEnum, value_parser};

/// A group of rows that are measured with the same data.
#[derive(Debug, Clone, Copy, PartialEq, Eq, ValueEnum)]
pub(crate) enum Group {
    /// Three members replay a history: disk use, bytes written, CPU, memory, lists, compaction, defrag
    History,
    /// Values that do not compress: bytes written, updates under a watch, defrag
    Random,
    /// A new learner gets the database while clients write
    Learner,
    /// Bytes that an empty member writes for a few small puts
    Empty,
    /// A large member: bytes written for a few small puts, a start after kill -9, a small compaction
    Large,
    /// A very large member, once: start, memory, backup, learner, and puts during a compaction
    Scale,
    /// Hours of Kubernetes' updates and compactions, once: disk use over time
    Churn,
}

/// The options of members that get much data.
#[derive(Debug, Args)]
pub(crate) struct Servers {
    /// Additional argument for every member; may be given more than once
    #[arg(long, value_name = "ARGUMENT", allow_hyphen_values = true)]
    pub(crate) server_argument: Vec<String>,
    /// Directory for the data; it must be on a disk [default: the temporary directory]
    #[arg(long, value_name = "DIR")]
    pub(crate) directory: Option<PathBuf>,
    /// A member has finished its background work when it has written nothing for this many seconds
    #[arg(long, default_value_t = 3, value_parser = value_parser!(u64).range(1..=60))]
    pub(crate) quiet_seconds: u64,
}

/// Measures disk use, disk traffic, and the operations whose time grows with the data.
#[derive(Debug, Args)]
pub(crate) struct Storage {
    /// The loads to run
    #[arg(value_enum, value_name = "LOAD", default_values = ["history", "random", "learner", "empty", "large"])]
    pub(crate) groups: Vec<Group>,
    /// The server to start [default: $ETCD_BIN]
    #[arg(long, value_name = "PATH")]
    pub(crate) binary: Option<PathBuf>,
    /// Another etcd to compare with, in alternating rounds
    #[arg(long, value_name = "PATH")]
    pub(crate) against: Option<PathBuf>,
    /// Rounds for each server [default: 1, or 5 for a comparison]
    #[arg(long, value_parser = value_parser!(u64).range(1..=1000))]
    rounds: Option<u64>,
    /// Seconds of each measurement of small puts
    #[arg(long, default_value_t = 10, value_parser = value_parser!(u64).range(1..=3600))]
    pub(crate) seconds: u64,
    #[command(flatten)]
    pub(crate) servers: Servers,

    /// The history to replay, plain or compressed with zstd [default: a generated one]
    #[arg(long, value_name = "FILE", help_heading = "history")]
    pub(crate) history: Option<PathBuf>,
    /// Changes of the generated history
    #[arg(long, default_value_t = 32_000, conflicts_with = "history", help_heading = "history")]
    pub(crate) history_changes: usize,
    /// Keys with values of 14 KB
    #[arg(long, default_value_t = 100_000, value_parser = value_parser!(u64).range(1..), help_heading = "random")]
    pub(crate) random_keys: u64,
    /// Keys with values of 14 KB
    #[arg(long, default_value_t = 57_000, value_parser = value_parser!(u64).range(1..), help_heading = "learner")]
    pub(crate) learner_keys: u64,
    /// Keys with values of 10 KB
    #[arg(long, default_value_t = 500_000, value_parser = value_parser!(u64).range(1..), help_heading = "large")]
    pub(crate) large_keys: u64,

    /// Size of all values in MB, with the history
    #[arg(long, default_value_t = 30_000, value_parser = value_parser!(u64).range(1..=10_000_000), help_heading = "scale")]
    pub(crate) scale_megabytes: u64,
    /// Number of keys
    #[arg(long, default_value_t = 10_000_000, value_parser = value_parser!(u64).range(1..=1_000_000_000), help_heading = "scale")]
    pub(crate) scale_keys: u64,
    /// Percentage of the values that are history
    #[arg(long, default_value_t = 50, value_parser = value_parser!(u64).range(0..100), help_heading = "scale")]
    pub(crate) scale_history: u64,
    /// Write values that do not compress, instead of objects like those of Kubernetes
    #[arg(long, help_heading = "scale")]
    pub(crate) scale_random: bool,

    /// Number of compactions; each stands for five minutes
    #[arg(long, default_value_t = 72, value_parser = value_parser!(u64).range(1..), help_heading = "churn")]
    pub(crate) churn_compactions: u64,
    /// Changes between two compactions
    #[arg(long, default_value_t = 13_000, help_heading = "churn")]
    pub(crate) churn_changes: usize,
    /// The etcdutl that restores a backup of the server [default: the one in its directory]
    #[arg(long, value_name = "PATH", help_heading = "churn")]
    pub(crate) etcdutl: Option<PathBuf>,
    /// The etcdutl for the server of --against [default: the one in its directory]
    #[arg(long, value_name = "PATH", requires = "against", help_heading = "churn")]
    pub(crate) against_etcdutl: Option<PathBuf>,
}

impl Storage {
    pub(crate) fn rounds(&self) -> u64 {
        self.rounds.unwrap_or_else(|| if self.against.is_some() { 5 } else { 1 })
    }
}

/// Measures the repair of a corrupt database, and the cost of a scrub.
#[derive(Debug, Args)]
pub(crate) struct Repair {
    /// Size of all values in MB; they do not compress
    #[arg(long, default_value_t = 1000, value_parser = value_parser!(u64).range(1..=1_000_000))]
    pub(crate) megabytes: u64,
    /// The server to start [default: $ETCD_BIN]
    #[arg(long, value_name = "PATH")]
    pub(crate) binary: Option<PathBuf>,
    /// Rounds; each has a new cluster
    #[arg(long, default_value_t = 3, value_parser = value_parser!(u64).range(1..=1000))]
    pub(crate) rounds: u64,
    /// Seconds of each measurement of small puts
    #[arg(long, default_value_t = 30, value_parser = value_parser!(u64).range(1..=3600))]
    pub(crate) seconds: u64,
    #[command(flatten)]
    pub(crate) servers: Servers,
}
