//! The options of measurements that stop or add members of their own clusters.

use std::path::PathBuf;
use std::time::Duration;

use clap::{Args, ValueEnum};

/// Measures writes while the leader sends its database to a member.
#[derive(Debug, Args)]
pub(crate) struct CatchUp {
    /// Number of keys of the database
    #[arg(long, default_value_t = 1_000_000, value_parser = clap::value_parser!(u64).range(10_000..=10_000_000))]
    pub(crate) pairs: u64,
    /// Size of a value in bytes
    #[arg(long, default_value_t = 1000, value_parser = clap::value_parser!(u64).range(0..=10_000))]
    pub(crate) val_size: u64,
    /// Puts per second
    #[arg(long, default_value_t = 200, value_parser = clap::value_parser!(u64).range(1..=10_000))]
    pub(crate) rate: u64,
    /// Seconds of puts alone, before the member is started
    #[arg(long, default_value_t = 10, value_parser = clap::value_parser!(u64).range(1..=3600))]
    seconds: u64,
    /// The server of the first two members, of which one is the leader [default: $ETCD_BIN]
    #[arg(long, value_name = "PATH")]
    pub(crate) binary: Option<PathBuf>,
    /// The server of the member that gets the database [default: as the others]
    #[arg(long, value_name = "PATH")]
    pub(crate) member: Option<PathBuf>,
    /// Directory for the data of this member, for example on another disk [default: beside the others]
    #[arg(long, value_name = "DIR")]
    pub(crate) member_directory: Option<PathBuf>,
    /// Additional argument for every member; may be given more than once
    #[arg(long, value_name = "ARGUMENT", allow_hyphen_values = true)]
    pub(crate) server_argument: Vec<String>,
}

impl CatchUp {
    pub(crate) fn time(&self) -> Duration {
        Duration::from_secs(self.seconds)
    }
}

/// The event that ends the leadership.
#[derive(Debug, Clone, Copy, PartialEq, Eq, ValueEnum)]
pub(crate) enum Event {
    /// It is killed with SIGKILL
    Kill,
    /// It is stopped with SIGTERM, and first transfers its leadership
    Stop,
    /// It gets the request to hand over its leadership, and goes on as a follower
    Move,
}

/// Measures how long writes pause when a cluster loses its leader.
#[derive(Debug, Args)]
pub(crate) struct Failover {
    /// The event that ends the leadership
    #[arg(value_enum)]
    pub(crate) event: Event,
    /// Puts per second, to all members in turn
    #[arg(long, default_value_t = 300, value_parser = clap::value_parser!(u64).range(1..=10_000))]
    pub(crate) rate: u64,
    /// Rounds for each cluster
    #[arg(long, default_value_t = 5, value_parser = clap::value_parser!(u64).range(1..=1000))]
    pub(crate) rounds: u64,
    /// The server to start [default: $ETCD_BIN]
    #[arg(long, value_name = "PATH")]
    pub(crate) binary: Option<PathBuf>,
    /// Another etcd to compare with, in alternating rounds
    #[arg(long, value_name = "PATH")]
    pub(crate) against: Option<PathBuf>,
}

/// Measures how fast members with `--cluster-size` found a cluster and replace a member.
#[derive(Debug, Args)]
pub(crate) struct Autopilot {
    /// Puts per second during a replacement, to all members in turn
    #[arg(long, default_value_t = 300, value_parser = clap::value_parser!(u64).range(1..=10_000))]
    pub(crate) rate: u64,
    /// Rounds; each has new clusters
    #[arg(long, default_value_t = 5, value_parser = clap::value_parser!(u64).range(1..=1000))]
    pub(crate) rounds: u64,
    /// The server to start [default: $ETCD_BIN]
    #[arg(long, value_name = "PATH")]
    pub(crate) binary: Option<PathBuf>,
}
