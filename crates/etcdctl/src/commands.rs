//! The commands, one in each file. A file has the options (`Arguments`) and the code (`run`) of its command.

pub(crate) mod alarm;
pub(crate) mod auth;
pub(crate) mod check;
pub(crate) mod compaction;
pub(crate) mod completion;
pub(crate) mod console;
pub(crate) mod defrag;
pub(crate) mod del;
pub(crate) mod downgrade;
pub(crate) mod elect;
pub(crate) mod endpoint;
pub(crate) mod explain;
pub(crate) mod get;
pub(crate) mod lease;
pub(crate) mod lock;
pub(crate) mod make_mirror;
pub(crate) mod member;
pub(crate) mod move_leader;
pub(crate) mod options;
pub(crate) mod put;
pub(crate) mod role;
pub(crate) mod snapshot;
pub(crate) mod txn;
pub(crate) mod user;
pub(crate) mod watch;

mod etcdutl;
mod signals;
mod waiting;

use std::ffi::OsStr;
use std::os::unix::ffi::OsStrExt as _;

use bytes::Bytes;
use etcd_cli::{Failure, go, screen};
use futures_util::future::LocalBoxFuture;

use crate::cli::{Cli, Command};
use crate::context::Context;

/// The version of etcdctl that the commands and outputs correspond to.
const VERSION: &str = "3.7.1";

/// Runs a command.
pub(crate) async fn run(cli: Cli) -> Result<(), Failure> {
    etcd_cli::Progress::set_format(&cli.global.write_out);
    let context = Context { global: cli.global };
    // Boxed, because otherwise the future would be as large as the largest one of them.
    let command: LocalBoxFuture<'_, Result<(), Failure>> = match cli.command {
        Command::Put(arguments) => Box::pin(put::run(&context, arguments)),
        Command::Get(arguments) => Box::pin(get::run(&context, arguments)),
        Command::Del(arguments) => Box::pin(del::run(&context, arguments)),
        Command::Txn(arguments) => Box::pin(txn::run(&context, arguments)),
        Command::Compaction(arguments) => Box::pin(compaction::run(&context, arguments)),
        Command::Watch(arguments) => Box::pin(watch::run(&context, arguments)),
        Command::Lease(arguments) => Box::pin(lease::run(&context, arguments)),
        Command::Member(arguments) => Box::pin(member::run(&context, arguments)),
        Command::Endpoint(arguments) => Box::pin(endpoint::run(&context, arguments)),
        Command::Explain(arguments) => Box::pin(explain::run(&context, arguments)),
        Command::Console(arguments) => Box::pin(console::run(&context, arguments)),
        Command::Alarm(arguments) => Box::pin(alarm::run(&context, arguments)),
        Command::Defrag(arguments) => Box::pin(defrag::run(&context, arguments)),
        Command::Snapshot(arguments) => Box::pin(snapshot::run(&context, arguments)),
        Command::MoveLeader(arguments) => Box::pin(move_leader::run(&context, arguments)),
        Command::Downgrade(arguments) => Box::pin(downgrade::run(&context, arguments)),
        Command::Lock(arguments) => Box::pin(lock::run(&context, arguments)),
        Command::Elect(arguments) => Box::pin(elect::run(&context, arguments)),
        Command::Auth(arguments) => Box::pin(auth::run(&context, arguments)),
        Command::User(arguments) => Box::pin(user::run(&context, arguments)),
        Command::Role(arguments) => Box::pin(role::run(&context, arguments)),
        Command::MakeMirror(arguments) => Box::pin(make_mirror::run(&context, arguments)),
        Command::Check(arguments) => Box::pin(check::run(&context, arguments)),
        Command::Completion(arguments) => return completion::run(&arguments),
        Command::Version => {
            return screen::print_line(format_args!("etcdctl version: {VERSION}\nAPI version: 3.7"));
        }
        Command::Options => return options::run(),
    };
    command.await
}

/// Converts an argument to bytes. Keys and values can be any bytes.
fn bytes(word: &OsStr) -> Bytes {
    Bytes::copy_from_slice(word.as_bytes())
}

/// Returns the only argument of a command. `otherwise` is the error if the number is different.
fn one<'a>(arguments: &'a [String], otherwise: &str) -> Result<&'a str, Failure> {
    match arguments {
        [argument] => Ok(argument),
        _ => Err(Failure::arguments(otherwise)),
    }
}

/// Checks that there are no arguments. `otherwise` is the error.
fn none(arguments: &[String], otherwise: &str) -> Result<(), Failure> {
    if arguments.is_empty() { Ok(()) } else { Err(Failure::arguments(otherwise)) }
}

/// Parses a hexadecimal lease id.
fn lease_id(text: &str) -> Result<i64, Failure> {
    go::parse_int(text, 16)
        .map_err(|reason| Failure::arguments(format!("bad lease ID arg ({reason}), expecting ID in Hex")))
}
