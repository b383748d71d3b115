//! `cargo xtask`: builds and runs the program that has the command. So no command waits for the libraries of another one.
#![expect(clippy::print_stderr, reason = "a command-line tool")]

use std::convert::Infallible;
use std::ffi::OsString;
use std::os::unix::process::CommandExt as _;
use std::process::{Command, ExitCode};

use anyhow::Context as _;
use xtask::cargo;

fn main() -> ExitCode {
    let arguments: Vec<OsString> = std::env::args_os().skip(1).collect();
    let Err(error) = run(&arguments);
    eprintln!("error: {error:#}");
    ExitCode::FAILURE
}

fn run(arguments: &[OsString]) -> anyhow::Result<Infallible> {
    let [program] = match arguments.first().and_then(|command| command.to_str()) {
        // It needs many libraries of the server. With the server's profile, they are compiled once.
        Some("cluster" | "certs") => cargo::build(["xtask-cluster"], "cluster", "")?,
        _ => [cargo::build_with_flags("xtask-tasks", "xtask-tasks", "dev", &[])?],
    };
    // It replaces this process, so that it gets all signals.
    let error = Command::new(&program).args(arguments).exec();
    Err(error).with_context(|| format!("cannot run {}", program.display()))
}
