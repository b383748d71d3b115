//! `cargo xtask cluster`: runs a cluster of real members on this machine, in the background.

mod autopilot;
mod bootstrap;
mod control;
mod down;
mod launch;
mod logs;
mod names;
mod ports;
mod progress;
mod state;
mod up;
mod view;

use std::path::PathBuf;
use std::process::ExitCode;

use clap::{Args, Subcommand};

use self::state::Directory;

const PORTS: &str = "\
Member number i (from 0) is called infra<i>. Its client port is the base port + 10 i, and its peer port
is one more: infra0 has 2379 and 2380, infra1 has 2389 and 2390. Everything listens on 127.0.0.1.";

/// Run a cluster of real members on this machine.
#[derive(Debug, Args)]
#[command(after_help = PORTS)]
pub(crate) struct Arguments {
    /// Directory for state, data and logs [default: .cluster in the workspace]
    #[arg(long, global = true, value_name = "DIR")]
    data: Option<PathBuf>,
    #[command(subcommand)]
    action: Action,
}

#[derive(Debug, Subcommand)]
enum Action {
    /// Build the server, start all members that are not running, and wait for a leader
    Up(up::Options),
    /// Show the state of every member; exits with 1 unless all members run and have a leader
    Status,
    /// Show the logs of members
    Logs(logs::Options),
    /// Kill members with SIGKILL, like a crash
    Kill(Members),
    /// Stop members with SIGTERM, and wait until they have ended
    Stop(Members),
    /// Start members that are not running
    Start(Members),
    /// Pause members with SIGSTOP: their connections stay open, but they do not respond
    Pause(Members),
    /// Resume paused members with SIGCONT
    Resume(Members),
    /// Kill a member, remove its data, start it again, and wait until it has its vote back
    Wipe {
        /// The name of a member, or `leader`
        member: String,
    },
    /// Change the number of members, and wait until all of them vote
    Resize {
        /// The new number; it must be odd
        #[arg(value_parser = clap::value_parser!(u16).range(1..=99))]
        size: u16,
    },
    /// Stop all members; keeps data and logs unless --purge is given
    Down(down::Options),
}

#[derive(Debug, Args)]
struct Members {
    /// Names of members, `leader`, or `all`
    #[arg(required = true, value_name = "MEMBER")]
    members: Vec<String>,
}

pub(crate) fn run(arguments: Arguments) -> anyhow::Result<ExitCode> {
    let directory = Directory::new(arguments.data);
    match arguments.action {
        Action::Up(options) => up::run(&directory, &options),
        Action::Status => view::status(&directory),
        Action::Logs(options) => logs::run(&directory, &options),
        Action::Kill(named) => control::kill(&directory, &named.members),
        Action::Stop(named) => control::stop(&directory, &named.members),
        Action::Start(named) => control::start(&directory, &named.members),
        Action::Pause(named) => control::pause(&directory, &named.members),
        Action::Resume(named) => control::resume(&directory, &named.members),
        Action::Wipe { member } => autopilot::wipe(&directory, member),
        Action::Resize { size } => autopilot::resize(&directory, size),
        Action::Down(options) => down::run(&directory, &options),
    }
}
