//! Commands that read or rewrite a single database.

use std::path::PathBuf;

use clap::Args;
use etcd_cli::{Failure, go, screen};
use etcd_convert::LockTimeout;
use etcd_membership::ClusterVersion;

use super::{failed, required, wrong_count};
use crate::rewrite::{self, Migrated};
use crate::{hash, log_line, output, status};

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
        let (path, [before, after]) = rewrite::defragment(&data_dir, lock_timeout).map_err(|error| {
            failed(error).context(&format!("Failed to defragment etcd data[{}]", data_dir.display()))
        })?;
        let fields = [
            ("path", path.display().to_string().into()),
            ("current-db-size-bytes-diff", (after.cast_signed() - before.cast_signed()).into()),
            ("current-db-size-bytes", after.into()),
            ("current-db-size", go::size(after).into()),
        ];
        log_line::print("finished defragmenting directory", &fields);
        Ok(())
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
        let short = [("storage-version", target.short().into())];
        match rewrite::migrate(&data_dir, target, self.force, lock_timeout).map_err(failed)? {
            Migrated::Done => {
                let version = target.to_string().into();
                log_line::print("updated storage version", &[("new-storage-version", version)]);
            }
            Migrated::Forced => log_line::print("forcefully set storage version", &short),
            Migrated::UpToDate => log_line::print("storage version up-to-date", &short),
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
    if version < etcd_convert::FIRST {
        let text = format!("target version \"{}\" not supported. Minimal \"3.5\"", version.short());
        return Err(Failure::arguments(text));
    }
    Ok(version)
}
