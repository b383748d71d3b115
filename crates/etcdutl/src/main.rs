//! `etcdutl`: works on the files of this server and of Go's etcd while no server uses them.
//!
//! The commands, options, outputs and exit codes are those of etcdutl 3.7. Four commands are new: `convert`
//! converts a stopped member from Go's etcd to this server, or back, and `usage` shows what fills a database.
//! `verify` finds corruption, and `salvage` saves what is left of a corrupt member.
//!
//! New files and directories are written completely, synced, and then renamed. If a command is killed, the
//! old state or the complete result remains.

mod commands;
mod data_dir;
mod database;
mod digest;
mod hash;
mod log_line;
mod lost_row;
mod output;
mod restore;
mod rewrite;
mod salvage;
mod status;
mod verify;

use std::process::ExitCode;

use clap::CommandFactory as _;
use clap::FromArgMatches as _;
use etcd_cli::{CommandLineError, Failure, parse_words, screen, with_go_syntax};

use commands::Cli;

fn main() -> ExitCode {
    match run() {
        Ok(()) => ExitCode::SUCCESS,
        Err(failure) => ExitCode::from(screen::report(&failure)),
    }
}

fn run() -> Result<(), Failure> {
    let matches = parse_words(with_go_syntax(Cli::command()), &mut std::env::args_os().collect());
    let parsed = matches.and_then(|matches| Cli::from_arg_matches(&matches));
    match parsed.map_err(|error| CommandLineError::from_clap("etcdutl", &error)) {
        Ok(cli) => cli.run(),
        Err(CommandLineError::Help(text)) => screen::print(text.as_bytes()),
        Err(CommandLineError::Invalid(failure)) => Err(failure),
    }
}
