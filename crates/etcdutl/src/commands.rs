//! The command line.

mod convert;
mod corruption;
mod files;
mod restore;
mod usage;

use std::path::PathBuf;
use std::time::Duration;

use clap::{Parser, Subcommand};
use clap_complete::Shell;
use etcd_cli::{Code, Failure, Progress, Suggested, go, screen, with_go_syntax};
use etcd_convert::LockTimeout;

use crate::output::FORMATS;

/// The version of etcdutl that these commands correspond to.
const VERSION: &str = "3.7.1";

/// Works on etcd's files while no server uses them.
#[derive(Debug, Parser)]
#[command(name = "etcdutl", bin_name = "etcdutl", max_term_width = 100)]
pub(crate) struct Cli {
    /// Maximum time to wait for a file that another program has locked; 0 means no limit
    #[arg(long, global = true, default_value = "10s", value_parser = go::parse_duration, value_name = "TIME")]
    timeout: Duration,
    /// Output format
    #[arg(long, short, global = true, default_value = "simple", value_parser = Suggested(&FORMATS))]
    write_out: String,
    #[command(subcommand)]
    command: Command,
}

#[derive(Debug, Subcommand)]
enum Command {
    /// Check backups, and restore clusters from them
    #[command(subcommand)]
    Snapshot(Snapshot),
    /// Convert a stopped member from Go's etcd to this server, or back
    ///
    /// The member keeps its id, its URLs and its position in the log. After you start the other server in the
    /// same directory, it continues in its cluster. Convert the members of a cluster one after the other. The
    /// old data is kept in another directory until you delete it. Do not start a member with the old data
    /// after it has run with the new data. If there is nothing to convert, the command succeeds.
    Convert(convert::Arguments),
    /// Print the hash of the keys in a database file
    ///
    /// The file is a backup, or the database of a stopped member. Members with the same keys have the same
    /// hash. It is the hash that `etcdctl endpoint hashkv` prints.
    Hashkv(files::HashKv),
    /// Print which prefixes hold the keys, the bytes and the history
    ///
    /// Reads the data directory of a stopped member, or a backup. Sizes are those before compression. The
    /// history consists of older versions and deletions; a compaction removes it. For a running member, use
    /// `etcdctl console`.
    Usage(usage::Arguments),
    /// Check all files of a stopped member for corruption
    ///
    /// Reads the database, its large values and the log, and changes no file. Each problem is printed with its
    /// file and row. The exit code is 1 if there is one. A running member checks itself: see --scrub-interval of
    /// `etcd`.
    Verify(corruption::Verify),
    /// Save what is readable of a corrupt member to a backup, and list what is lost
    ///
    /// This is the last way out, if no other member and no recent backup has the data. The member must be stopped,
    /// and its files are not changed. A key whose newest value is lost is left out. Restore the file with
    /// `etcdutl snapshot restore`. The exit code is 0 if nothing is lost, 2 if the backup is incomplete, and 1 if
    /// there is none.
    Salvage(corruption::Salvage),
    /// Remove the unused space from the database of a stopped member
    ///
    /// For a running member, use `etcdctl defrag`.
    Defrag(files::Defrag),
    /// Convert the database of a stopped Go etcd to the format of another version
    Migrate(files::Migrate),
    /// Print the version
    Version,
    /// Print a completion script for a shell: bash, zsh, fish or powershell
    #[command(override_usage = "etcdutl completion SHELL")]
    Completion {
        #[arg(hide = true)]
        words: Vec<String>,
    },
}

#[derive(Debug, Subcommand)]
enum Snapshot {
    /// Create a member of a new cluster from a backup
    ///
    /// The member has the keys, leases and users of the backup. Restore every member from the same file, with
    /// the same --initial-cluster and --initial-cluster-token. Then start all of them. The file can be
    /// created with `etcdctl snapshot save` from this server or from Go's etcd. With --skip-hash-check it can
    /// also be `member/snap/db` of a stopped member.
    #[command(override_usage = "etcdutl snapshot restore FILE --data-dir DIRECTORY [OPTIONS]")]
    Restore(restore::Arguments),
    /// Check a backup or a database file, and print its hash, revision, number of keys and size
    #[command(override_usage = "etcdutl snapshot status FILE")]
    Status {
        #[arg(hide = true)]
        words: Vec<PathBuf>,
    },
}

impl Cli {
    pub(crate) fn run(self) -> Result<(), Failure> {
        let lock_timeout = LockTimeout(self.timeout);
        Progress::set_format(&self.write_out);
        match self.command {
            Command::Snapshot(Snapshot::Restore(arguments)) => arguments.run(lock_timeout),
            Command::Snapshot(Snapshot::Status { words }) => {
                files::status(&words, lock_timeout, &self.write_out)
            }
            Command::Convert(arguments) => arguments.run(lock_timeout),
            Command::Hashkv(arguments) => arguments.run(lock_timeout, &self.write_out),
            Command::Usage(arguments) => arguments.run(lock_timeout, &self.write_out),
            Command::Verify(arguments) => arguments.run(lock_timeout, &self.write_out),
            Command::Salvage(arguments) => arguments.run(lock_timeout, &self.write_out),
            Command::Defrag(arguments) => arguments.run(lock_timeout),
            Command::Migrate(arguments) => arguments.run(lock_timeout),
            Command::Version => {
                screen::print_line(format_args!("etcdutl version: {VERSION}\nAPI version: 3.7"))
            }
            Command::Completion { words } => complete(&words),
        }
    }
}

fn complete(words: &[String]) -> Result<(), Failure> {
    let shell = match words {
        [word] => match word.as_str() {
            "bash" => Shell::Bash,
            "zsh" => Shell::Zsh,
            "fish" => Shell::Fish,
            "powershell" => Shell::PowerShell,
            other => {
                return Err(Failure::new(
                    Code::Error,
                    format_args!("invalid argument {other:?} for \"etcdutl completion\""),
                ));
            }
        },
        _ => return Err(wrong_count(1, words.len())),
    };
    let mut script = Vec::new();
    let mut command = with_go_syntax(<Cli as clap::CommandFactory>::command());
    clap_complete::generate(shell, &mut command, "etcdutl", &mut script);
    screen::print(&script)
}

fn wrong_count(wanted: usize, found: usize) -> Failure {
    Failure::new(Code::Error, format_args!("accepts {wanted} arg(s), received {found}"))
}

/// Returns the value of a required option.
fn required<T>(value: Option<T>, name: &str) -> Result<T, Failure> {
    value.ok_or_else(|| Failure::new(Code::Error, format_args!("required flag(s) \"{name}\" not set")))
}

/// Converts an error to the result of a command.
fn failed(error: anyhow::Error) -> Failure {
    Failure::new(Code::Error, etcd_cli::chain(&*error))
}
