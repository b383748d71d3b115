//! `etcdutl usage`: which prefixes hold the keys, the bytes and the history.

use std::ffi::OsString;
use std::os::unix::ffi::OsStrExt as _;
use std::path::{Path, PathBuf};

use clap::Args;
use etcd_cli::{Code, Failure, Progress, go, screen, table};
use etcd_convert::{Location, LockTimeout};
use etcd_mvcc::UsageCounter;
use etcd_proto::etcdserverpb::{PrefixUsage, UsageRequest, UsageResponse};
use etcd_snapshot::{CopyError, Rows as _};
use etcd_storage::Bucket;
use serde_json::{Value, json};

use super::{failed, wrong_count};
use crate::database;

/// The arguments of `etcdutl usage`.
#[derive(Debug, Args)]
#[command(override_usage = "etcdutl usage DIRECTORY|FILE [OPTIONS]")]
pub(super) struct Arguments {
    /// Only count the keys with this prefix
    #[arg(long)]
    prefix: Option<OsString>,
    /// Number of levels, separated by `/`, that a prefix has after --prefix
    #[arg(long, default_value_t = 2)]
    depth: u32,
    /// Number of prefixes to print
    #[arg(long, default_value_t = 20, value_parser = clap::value_parser!(u32).range(1..=1000))]
    top: u32,
    #[arg(hide = true)]
    words: Vec<PathBuf>,
}

impl Arguments {
    pub(super) fn run(self, lock_timeout: LockTimeout, format: &str) -> Result<(), Failure> {
        let [path] = self.words.as_slice() else { return Err(wrong_count(1, self.words.len())) };
        let show = match format {
            "simple" | "table" => as_table,
            "json" => as_json,
            _ => {
                return Err(Failure::new(Code::BadFeature, "the output formats of usage are table and json"));
            }
        };
        let prefix = self.prefix.unwrap_or_default().as_bytes().to_vec().into();
        let request = UsageRequest { prefix, depth: self.depth, limit: self.top };
        let usage = count(path, &request, lock_timeout).map_err(failed)?;
        if usage.depth < self.depth {
            screen::warn(format_args!(
                "there are too many prefixes, so the depth is {}; use --prefix to see more levels",
                usage.depth
            ));
        }
        screen::print(show(&usage).as_bytes())
    }
}

fn count(path: &Path, request: &UsageRequest, lock_timeout: LockTimeout) -> anyhow::Result<UsageResponse> {
    let file = if path.is_dir() { Location::new(path, None).database } else { path.to_owned() };
    let database = database::open(&file, lock_timeout)?;
    let mut counter = UsageCounter::new(request);
    match database.snapshot() {
        Some(snapshot) => Progress::during("reading the database", || counter.add_snapshot(snapshot))?,
        None => database.read(Bucket::KEY.name(), &mut |key, row| {
            counter.add_row(key, row).map_err(|error| CopyError::Visit(error.into()))
        })?,
    }
    Ok(counter.finish())
}

fn as_table(usage: &UsageResponse) -> String {
    let total = usage.total.clone().unwrap_or_default();
    let size = |one: &PrefixUsage| one.bytes + one.history_bytes;
    let row = |name: String, one: &PrefixUsage| {
        vec![
            name,
            one.keys.to_string(),
            go::size(one.bytes),
            one.history_revisions.to_string(),
            go::size(one.history_bytes),
            format!("{:.1}%", size(one) as f64 * 100.0 / size(&total).max(1) as f64),
        ]
    };
    let mut rows: Vec<_> = usage.prefixes.iter().map(|one| row(go::quote(&one.prefix), one)).collect();
    rows.push(row(format!("total of {}", usage.count), &total));
    table::draw(&["PREFIX", "KEYS", "SIZE", "OLD REVISIONS", "HISTORY", "SHARE"], &rows)
}

/// Bytes of a prefix that are not UTF-8 are replaced.
fn as_json(usage: &UsageResponse) -> String {
    let object = |one: &PrefixUsage| {
        json!({
            "prefix": String::from_utf8_lossy(&one.prefix),
            "keys": one.keys,
            "bytes": one.bytes,
            "historyRevisions": one.history_revisions,
            "historyBytes": one.history_bytes,
        })
    };
    let all = json!({
        "revision": usage.header.unwrap_or_default().revision,
        "depth": usage.depth,
        "count": usage.count,
        "total": usage.total.as_ref().map(object),
        "prefixes": usage.prefixes.iter().map(object).collect::<Value>(),
    });
    format!("{all}\n")
}
