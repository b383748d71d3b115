//! The command line.

mod cluster;
mod run;
mod shape;
mod storage;

use std::path::PathBuf;
use std::time::Duration;

use clap::{Args, Parser, Subcommand, ValueEnum};

use self::shape::Shape;
use crate::load::{Kind, Load};

pub(crate) use self::cluster::{Autopilot, CatchUp, Event, Failover};
pub(crate) use self::run::{Run, Spread};
pub(crate) use self::storage::{Group, Repair, Servers, Storage};

/// Measure the performance of an etcd cluster, or compare it with another etcd.
///
/// Without --endpoints, a new cluster is started on loopback, with its data in a temporary directory.
#[derive(Debug, Parser)]
#[command(name = "cargo xtask bench", bin_name = "cargo xtask bench", max_term_width = 100)]
pub(crate) struct Cli {
    #[command(subcommand)]
    pub(crate) command: Command,
}

#[derive(Debug, Subcommand)]
pub(crate) enum Command {
    /// Write keys
    Put(Put),
    /// Read single keys, or several keys in each request
    Range(Range),
    /// Write several keys in one transaction
    Txn(Txn),
    /// Read and write single keys
    Mixed(Mixed),
    /// Write one key that has many watchers, and measure the events that they receive
    Watch(Watch),
    /// Measure the time from the response to a write until a follower has the write
    Lag(Lag),
    /// Write small values while other clients write large ones
    Beside(Beside),
    /// Renew leases on many streams
    LeaseKeepalive(LeaseKeepalive),
    /// Measure the memory of new clusters: idle, under load, and afterwards
    Memory(Memory),
    /// Measure full TLS handshakes with one member
    Handshakes(Handshakes),
    /// Measure how lists of a large key space affect writes and the memory of members
    List(List),
    /// Measure writes while a member gets the whole database as a snapshot
    CatchUp(CatchUp),
    /// Measure how long writes pause when the leader is killed, stopped, or hands over
    Failover(Failover),
    /// Measure how fast members with --cluster-size found a cluster, and replace a member that has lost its data
    Autopilot(Autopilot),
    /// Measure disk use, disk traffic, starts, compactions and new members with much data
    Storage(Storage),
    /// Measure how fast a member repairs its corrupt database, and how a scrub affects writes
    Repair(Repair),
    /// Run all loads of docs/benchmarks.md and print the tables as Markdown
    Suite(Suite),
}

#[derive(Debug, Args)]
pub(crate) struct Put {
    #[command(flatten)]
    shape: Shape,
    #[command(flatten)]
    run: Run,
}

#[derive(Debug, Args)]
pub(crate) struct Range {
    /// Number of adjacent keys that each request reads
    #[arg(long, default_value_t = 1, value_parser = clap::value_parser!(u64).range(1..=10_000))]
    keys: u64,
    /// Linearizable (l) or serializable (s) reads
    #[arg(long, value_enum, default_value_t = Consistency::L)]
    consistency: Consistency,
    #[command(flatten)]
    shape: Shape,
    #[command(flatten)]
    run: Run,
}

#[derive(Debug, Args)]
pub(crate) struct Txn {
    /// Puts in each transaction
    #[arg(long, default_value_t = 8, value_parser = clap::value_parser!(u64).range(1..=128))]
    operations: u64,
    #[command(flatten)]
    shape: Shape,
    #[command(flatten)]
    run: Run,
}

#[derive(Debug, Args)]
pub(crate) struct Mixed {
    /// Percentage of requests that read
    #[arg(long, default_value_t = 80, value_parser = clap::value_parser!(u64).range(0..=100))]
    reads: u64,
    /// Linearizable (l) or serializable (s) reads
    #[arg(long, value_enum, default_value_t = Consistency::L)]
    consistency: Consistency,
    #[command(flatten)]
    shape: Shape,
    #[command(flatten)]
    run: Run,
}

#[derive(Debug, Args)]
pub(crate) struct Watch {
    /// Watchers of the key; each connection has one watch stream
    #[arg(long, default_value_t = 1000, value_parser = clap::value_parser!(u64).range(1..=1_000_000))]
    watchers: u64,
    /// TCP connections that the watchers share
    #[arg(long, default_value_t = 100, value_parser = clap::value_parser!(u64).range(1..=10_000))]
    connections: u64,
    /// Open this number of watch streams on one connection, and write on it as well, like etcd's own load
    /// client; a put then ends when it is answered
    #[arg(long, conflicts_with = "connections", value_parser = clap::value_parser!(u64).range(1..=1000))]
    streams: Option<u64>,
    /// Maximum number of puts in flight; a put ends when every watcher has its event
    #[arg(long, default_value_t = 8, value_parser = clap::value_parser!(u64).range(1..=10_000))]
    puts_at_once: u64,
    /// Size of a value in bytes
    #[arg(long, default_value_t = 256, value_parser = clap::value_parser!(u64).range(8..=1_000_000))]
    val_size: u64,
    /// Puts in a round
    #[arg(long, default_value_t = 500, value_parser = clap::value_parser!(u64).range(1..))]
    total: u64,
    #[command(flatten)]
    run: Run,
}

#[derive(Debug, Args)]
pub(crate) struct Lag {
    /// Puts in a round
    #[arg(long, default_value_t = 2000, value_parser = clap::value_parser!(u64).range(1..))]
    total: u64,
    #[command(flatten)]
    run: Run,
}

#[derive(Debug, Args)]
pub(crate) struct Beside {
    /// Clients that write large values, each on its own connection
    #[arg(long, default_value_t = 4, value_parser = clap::value_parser!(u64).range(1..=1000))]
    clients: u64,
    /// Size of a large value in bytes
    #[arg(long, default_value_t = 1_000_000, value_parser = clap::value_parser!(u64).range(1..=1_500_000))]
    val_size: u64,
    /// Large values in a round
    #[arg(long, default_value_t = 200, value_parser = clap::value_parser!(u64).range(1..))]
    total: u64,
    /// Begin the small puts when the last large value is written
    #[arg(long)]
    afterwards: bool,
    /// Small puts per second
    #[arg(long, default_value_t = 100, value_parser = clap::value_parser!(u64).range(1..=10_000))]
    rate: u64,
    #[command(flatten)]
    run: Run,
}

#[derive(Debug, Args)]
pub(crate) struct Memory {
    /// Puts of the load, by 1000 clients
    #[arg(long, default_value_t = 100_000, value_parser = clap::value_parser!(u64).range(1..))]
    pub(crate) total: u64,
    /// Size of a value in bytes
    #[arg(long, default_value_t = 256, value_parser = clap::value_parser!(u64).range(0..=1_000_000))]
    pub(crate) val_size: u64,
    #[command(flatten)]
    pub(crate) run: Run,
}

#[derive(Debug, Args)]
pub(crate) struct LeaseKeepalive {
    /// Number of leases; each renewal picks one at random
    #[arg(long, default_value_t = 10_000, value_parser = clap::value_parser!(u64).range(1..=1_000_000))]
    leases: u64,
    /// Number of streams, each with one renewal in flight
    #[arg(long, default_value_t = 1000, value_parser = clap::value_parser!(u64).range(1..=100_000))]
    streams: u64,
    /// TCP connections that the streams share
    #[arg(long, default_value_t = 100, value_parser = clap::value_parser!(u64).range(1..=10_000))]
    connections: u64,
    /// Renewals in a round [default: 100000, unless --duration is given]
    #[arg(long, conflicts_with = "duration", value_parser = clap::value_parser!(u64).range(1..))]
    total: Option<u64>,
    /// Duration of a round in seconds
    #[arg(long, value_name = "SECONDS", value_parser = clap::value_parser!(u64).range(1..=86_400))]
    duration: Option<u64>,
    /// Renewals per second; latency is then measured from the scheduled time [default: as many as possible]
    #[arg(long, value_parser = clap::value_parser!(u64).range(1..))]
    rate: Option<u64>,
    #[command(flatten)]
    run: Run,
}

#[derive(Debug, Args)]
pub(crate) struct Suite {
    /// Requests of each load with 1000 clients and single keys; other loads send fewer
    #[arg(long, default_value_t = 100_000, value_parser = clap::value_parser!(u64).range(1..))]
    pub(crate) total: u64,
    #[command(flatten)]
    pub(crate) run: Run,
}

#[derive(Debug, Args)]
pub(crate) struct Handshakes {
    /// Number of handshakes
    #[arg(long, default_value_t = 5000, value_parser = clap::value_parser!(u64).range(1..))]
    pub(crate) total: u64,
    /// Number of handshakes at the same time
    #[arg(long, default_value_t = 8, value_parser = clap::value_parser!(u64).range(1..=1000))]
    pub(crate) clients: u64,
    /// The server to start [default: $ETCD_BIN]
    #[arg(long, value_name = "PATH")]
    pub(crate) binary: Option<PathBuf>,
}

#[derive(Debug, Args)]
pub(crate) struct List {
    /// Number of keys to list
    #[arg(long, default_value_t = 1_000_000, value_parser = clap::value_parser!(u64).range(1..=10_000_000))]
    pub(crate) pairs: u64,
    /// Size of a value in bytes
    #[arg(long, default_value_t = 1000, value_parser = clap::value_parser!(u64).range(0..=10_000))]
    pub(crate) val_size: u64,
    /// Puts per second
    #[arg(long, default_value_t = 200, value_parser = clap::value_parser!(u64).range(1..=10_000))]
    pub(crate) rate: u64,
    /// Duration of each half in seconds: puts alone, then puts during lists
    #[arg(long, default_value_t = 20, value_parser = clap::value_parser!(u64).range(1..=3600))]
    seconds: u64,
    /// The server to start [default: $ETCD_BIN]
    #[arg(long, value_name = "PATH")]
    pub(crate) binary: Option<PathBuf>,
}

impl List {
    pub(crate) fn time(&self) -> Duration {
        Duration::from_secs(self.seconds)
    }
}

/// The consistency of reads.
#[derive(Debug, Clone, Copy, PartialEq, Eq, ValueEnum)]
pub(crate) enum Consistency {
    /// Linearizable: a read returns the result of all earlier writes
    L,
    /// Serializable: a member returns its own state, which may be older
    S,
}

/// A load, and how to measure it.
#[derive(Debug, Clone)]
pub(crate) struct Job {
    pub(crate) load: Load,
    pub(crate) run: Run,
}

impl Put {
    pub(crate) fn into_put(self) -> Job {
        Job { load: self.shape.load(Kind::Put), run: self.run }
    }
}

impl Range {
    pub(crate) fn into_range(self) -> Job {
        let serializable = self.consistency == Consistency::S;
        Job { load: self.shape.load(Kind::Range { serializable, keys: self.keys }), run: self.run }
    }
}

impl Txn {
    pub(crate) fn into_txn(self) -> Job {
        Job { load: self.shape.load(Kind::Txn { operations: self.operations }), run: self.run }
    }
}

impl Mixed {
    pub(crate) fn into_mixed(self) -> Job {
        let serializable = self.consistency == Consistency::S;
        Job { load: self.shape.load(Kind::Mixed { reads: self.reads, serializable }), run: self.run }
    }
}

impl Watch {
    pub(crate) fn into_watch(self) -> Job {
        let load = Load {
            kind: Kind::Watch {
                watchers: self.watchers,
                streams: self.streams.map(|streams| streams.min(self.watchers)),
            },
            clients: self.puts_at_once,
            connections: if self.streams.is_some() { 1 } else { self.connections.min(self.watchers) },
            key_size: 8,
            value_size: self.val_size,
            key_space: 1,
            total: Some(self.total),
            duration: None,
            rate: None,
            warm_up: (self.total / 10).max(1),
        };
        Job { load, run: self.run }
    }
}

impl Lag {
    pub(crate) fn into_lag(self) -> Job {
        let load = Load {
            kind: Kind::Lag,
            clients: 1,
            connections: 1,
            key_size: 8,
            value_size: 24,
            key_space: 1,
            total: Some(self.total),
            duration: None,
            rate: None,
            warm_up: self.total / 10,
        };
        Job { load, run: self.run }
    }
}

impl Beside {
    pub(crate) fn into_beside(self) -> Job {
        let load = Load {
            kind: Kind::Beside { afterwards: self.afterwards },
            clients: self.clients,
            connections: self.clients,
            key_size: 8,
            value_size: self.val_size,
            key_space: 1,
            total: Some(self.total),
            duration: None,
            rate: Some(self.rate),
            warm_up: 0,
        };
        Job { load, run: self.run }
    }
}

impl LeaseKeepalive {
    pub(crate) fn into_keep_alive(self) -> Job {
        let shape = Shape {
            clients: self.streams,
            connections: self.connections,
            key_size: 8,
            val_size: 0,
            key_space: self.leases,
            total: self.total,
            duration: self.duration,
            rate: self.rate,
            warm_up: None,
        };
        Job { load: shape.load(Kind::KeepAlive), run: self.run }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn job(line: &str) -> Result<Job, String> {
        let cli = Cli::try_parse_from(["bench"].into_iter().chain(line.split_whitespace()));
        match cli.map_err(|error| error.to_string())?.command {
            Command::Put(put) => Ok(put.into_put()),
            Command::Range(range) => Ok(range.into_range()),
            Command::Txn(txn) => Ok(txn.into_txn()),
            Command::Mixed(mixed) => Ok(mixed.into_mixed()),
            Command::Watch(watch) => Ok(watch.into_watch()),
            Command::LeaseKeepalive(keep_alive) => Ok(keep_alive.into_keep_alive()),
            Command::Lag(lag) => Ok(lag.into_lag()),
            Command::Beside(beside) => Ok(beside.into_beside()),
            _ => Err("no load".into()),
        }
    }

    #[test]
    fn defaults_are_the_published_load() {
        let job = job("put").unwrap();
        assert_eq!((job.load.clients, job.load.connections, job.load.value_size), (1000, 100, 256));
        assert_eq!((job.load.total, job.load.warm_up, job.run.rounds()), (Some(100_000), 10_000, 1));
        assert!(job.run.threads() >= 1);
    }

    #[test]
    fn options_that_depend_on_others() {
        let put = job("put --clients 1 --duration 3 --against /usr/bin/etcd").unwrap();
        assert_eq!((put.load.connections, put.load.total, put.run.rounds()), (1, None, 5));
        assert_eq!(put.load.duration, Some(Duration::from_secs(3)));
        let range = job("range --consistency s --total 50").unwrap();
        assert_eq!((range.load.kind, range.load.warm_up), (Kind::Range { serializable: true, keys: 1 }, 5));
        assert_eq!(job("mixed --reads 0").unwrap().load.kind, Kind::Mixed { reads: 0, serializable: false });
    }

    #[test]
    fn watchers_limit_the_connections() {
        let watch = job("watch --watchers 7 --total 30").unwrap().load;
        let kind = Kind::Watch { watchers: 7, streams: None };
        assert_eq!((watch.kind, watch.connections, watch.warm_up), (kind, 7, 3));
        let shared = job("watch --watchers 7 --streams 10").unwrap().load;
        assert_eq!((shared.kind, shared.connections), (Kind::Watch { watchers: 7, streams: Some(7) }, 1));
    }

    #[test]
    fn each_stream_renews_leases() {
        let load = job("lease-keepalive --streams 7 --leases 30 --total 50").unwrap().load;
        assert_eq!((load.kind, load.clients, load.connections), (Kind::KeepAlive, 7, 7));
        assert_eq!((load.key_space, load.total, load.warm_up), (30, Some(50), 5));
    }

    #[test]
    fn invalid_options_are_refused() {
        for line in [
            "put --clients 0",
            "put --total 5 --duration 5",
            "put --endpoints a:1 --against b",
            "put --tls --against b",
            "mixed --reads 101",
            "watch --streams 3 --connections 3",
            "range --consistency x",
        ] {
            assert!(job(line).is_err(), "{line}");
        }
    }

    #[test]
    fn the_command_line_is_consistent() {
        use clap::CommandFactory as _;
        Cli::command().debug_assert();
    }
}
