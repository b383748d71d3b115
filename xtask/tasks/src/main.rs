//! The commands of `cargo xtask` that need no local cluster, and the list of all commands.
#![expect(clippy::print_stdout, clippy::print_stderr, reason = "a command-line tool")]

mod bench;
mod ci;
mod dist;
mod manifests;
mod metadata;
mod peers;
mod skipped;
mod steps;
mod test;
mod tidy;

use std::process::ExitCode;

use clap::{Parser, Subcommand};
use xtask::{cargo, paths, table};

/// Commands for developers: local clusters, tests, checks, code generation, benchmarks.
#[derive(Debug, Parser)]
#[command(name = "cargo xtask", bin_name = "cargo xtask", max_term_width = 100)]
struct Cli {
    #[command(subcommand)]
    command: Command,
}

#[derive(Debug, Subcommand)]
enum Command {
    /// Run a cluster of real members on this machine
    Cluster,
    /// Create CAs and certificates for members on real hosts
    Certs,
    /// Fetch a newer etcd from Debian into target/, for tests of mixed clusters
    Peers,
    /// Run all tests
    Test(test::Options),
    /// Run all checks that a change must pass before it is merged
    Ci(ci::Options),
    /// Check imports between crates, file headers, versions, manifests and sleeps in tests
    Tidy,
    /// Generate the Rust code of etcd-proto
    Codegen {
        /// Only check that the committed code is up to date
        #[arg(long)]
        check: bool,
    },
    /// Generate docs/flags.md and docs/metrics.md
    Reference,
    /// Generate deploy/kubernetes from the chart; needs Helm
    Manifests,
    /// Build the release archive and the Debian packages
    Dist(dist::Options),
    /// Measure the performance of a cluster, or compare it with another etcd
    Bench(bench::Options),
}

fn main() -> ExitCode {
    let outcome = match Cli::parse().command {
        // They are only here for the help: `cargo xtask` passes them to `xtask-cluster`.
        Command::Cluster | Command::Certs => Err(anyhow::anyhow!("run this command with `cargo xtask`")),
        Command::Peers => peers::run(),
        Command::Test(options) => test::run(&options),
        Command::Ci(options) => ci::run(&options),
        Command::Tidy => tidy::run(),
        Command::Codegen { check } => steps::check(ci::codegen(check)).map(|()| ExitCode::SUCCESS),
        Command::Reference => test::write_reference(),
        Command::Manifests => manifests::run(),
        Command::Dist(options) => dist::run(&options),
        Command::Bench(options) => bench::run(&options),
    };
    match outcome {
        Ok(code) => code,
        Err(error) => {
            eprintln!("error: {error:#}");
            ExitCode::FAILURE
        }
    }
}
