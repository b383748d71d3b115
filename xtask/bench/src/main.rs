//! A load client for etcd: puts, reads, transactions, watchers and leases. Measures throughput, latency and
//! the CPU time and memory of the server.
//!
//! It measures one cluster, or two in alternating rounds (`--against`), so that other load on the machine
//! affects both. `etcd-testkit` starts the clusters on loopback, unless `--endpoints` names a running one.
#![expect(clippy::print_stdout, clippy::print_stderr, reason = "a command-line tool")]

mod autopilot;
mod beside;
mod catch_up;
mod compare;
mod connection;
mod echo;
mod failover;
mod handshakes;
mod keys;
mod lag;
mod list;
mod load;
mod measures;
mod memory;
mod options;
mod pacer;
mod pauses;
mod progress;
mod report;
mod round;
mod statistics;
mod storage;
mod suite;
mod target;
mod watch;
mod worker;

use std::process::ExitCode;

use clap::Parser as _;

use crate::options::{Cli, Command};

fn main() -> ExitCode {
    let outcome = match Cli::parse().command {
        Command::Handshakes(options) => handshakes::run(&options),
        Command::List(options) => list::run(&options),
        Command::CatchUp(options) => catch_up::run(&options),
        Command::Failover(options) => failover::run(&options),
        Command::Autopilot(options) => autopilot::run(&options),
        Command::Memory(options) => memory::run(&options),
        Command::Storage(options) => storage::run(&options),
        Command::Repair(options) => storage::repair::run(&options),
        Command::Suite(options) => suite::run(&options),
        Command::Put(options) => compare::run(&options.into_put()),
        Command::Range(options) => compare::run(&options.into_range()),
        Command::Txn(options) => compare::run(&options.into_txn()),
        Command::Mixed(options) => compare::run(&options.into_mixed()),
        Command::Watch(options) => compare::run(&options.into_watch()),
        Command::Lag(options) => compare::run(&options.into_lag()),
        Command::Beside(options) => compare::run(&options.into_beside()),
        Command::LeaseKeepalive(options) => compare::run(&options.into_keep_alive()),
    };
    match outcome {
        Ok(()) => ExitCode::SUCCESS,
        Err(error) => {
            eprintln!("error: {error:#}");
            ExitCode::FAILURE
        }
    }
}
