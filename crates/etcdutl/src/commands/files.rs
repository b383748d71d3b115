//! Commands that read or rewrite a single database.

use std::path::PathBuf;

use clap::Args;
use etcd_cli::{Failure, go, screen};
use etcd_membership::ClusterVersion;

use super::{failed, required, wrong_count};
use crate::lock_timeout::LockTimeout;
use crate::rewrite::{self, Migrated};
use crate::{hash, output, status};

pub(super) fn status(words: &[PathBuf], lock_timeout: LockTimeout, format: &str) -> Result<(), Failure> {
    let [file] = words else {
        return Err(Failure::arguments("snapshot status requires exactly one argument"));
    };
    output::check(format)?;
    output::print_status(&status::status(file, lock_timeout).map_err(failed)?, format)
}

/// The arguments of `etcdutl hashkv`.
#[derive(Debug, Args)]
#[command(override_usage = "etcdutl hashkv FILE [OPTIONS]")]
pub(super) struct HashKv {
    /// Newest revision to hash; 0 means the newest one in the file
    #[arg(long, default_value = "0", value_parser = integer, value_name = "REVISION")]
    rev: i64,
    #[arg(hide = true)]
    words: Vec<PathBuf>,
}

impl HashKv {
    pub(super) fn run(&self, lock_timeout: LockTimeout, format: &str) -> Result<(), Failure> {
        let [file] = self.words.as_slice() else { return Err(wrong_count(1, self.words.len())) };
        output::check(format)?;
        output::print_hash(&hash::hash_kv(file, self.rev, lock_timeout).map_err(failed)?, format)
    }
}

fn integer(text: &str) -> Result<i64, String> {
    go::parse_int(text, 0)
}

/// The arguments of `etcdutl defrag`.
#[derive(Debug, Args)]
pub(super) struct Defrag {
    /// Data directory of the member (required)
    #[arg(long, value_name = "DIRECTORY")]
    data_dir: Option<PathBuf>,
}

impl Defrag {
    pub(super) fn run(self, lock_timeout: LockTimeout) -> Result<(), Failure> {
        let data_dir = required(self.data_dir, "data-dir")?;
        let done = rewrite::defragment(&data_dir, lock_timeout);
        done.map_err(|error| {
            failed(error).context(&format!("Failed to defragment etcd data[{}]", data_dir.display()))
        })
    }
}

/// The arguments of `etcdutl migrate`.
#[derive(Debug, Args)]
pub(super) struct Migrate {
    /// Data directory of the member (required)
    #[arg(long, value_name = "DIRECTORY")]
    data_dir: Option<PathBuf>,
    /// Version of etcd that will use the data, 3.5 or later (required)
    #[arg(long, value_name = "X.Y")]
    target_version: Option<String>,
    /// Write the version even if it is unknown to this program
    #[arg(long)]
    force: bool,
}

impl Migrate {
    pub(super) fn run(self, lock_timeout: LockTimeout) -> Result<(), Failure> {
        let data_dir = required(self.data_dir, "data-dir")?;
        let target = parse_version(&required(self.target_version, "target-version")?)?;
        // Scripts wait for these texts, which are log lines in Go's etcdutl.
        let report =
            |text| screen::warn(format_args!("{text}\t{{\"storage-version\": \"{}\"}}", target.short()));
        match rewrite::migrate(&data_dir, target, self.force, lock_timeout).map_err(failed)? {
            Migrated::Done => screen::warn(format_args!("updated storage version to {}", target.short())),
            Migrated::Forced => report("forcefully set storage version"),
            Migrated::UpToDate => report("storage version up-to-date"),
            Migrated::NotVersioned => screen::warn(
                "nothing to do: the data directory belongs to this server, and its format does not depend on \
                 etcd's version. To convert it for Go's etcd, use `etcdutl convert --to=go`",
            ),
        }
        Ok(())
    }
}

/// Parses a version of Go's etcd, such as `3.6`.
pub(super) fn parse_version(text: &str) -> Result<ClusterVersion, Failure> {
    if text.matches('.').count() != 1 {
        let quoted = go::quote(text.as_bytes());
        return Err(Failure::arguments(format_args!(
            "wrong target version format, expected \"X.Y\", got {quoted}"
        )));
    }
    let numbers = text.split('.').try_for_each(|part| go::parse_int(part, 10).map(drop));
    let parsed = numbers.and_then(|()| text.parse::<ClusterVersion>().map_err(|error| error.to_string()));
    let version = parsed
        .map_err(|error| Failure::arguments(format_args!("failed to parse target version: {error}")))?;
    if version < rewrite::FIRST {
        let text = format!("target version \"{}\" not supported. Minimal \"3.5\"", version.short());
        return Err(Failure::arguments(text));
    }
    Ok(version)
}
