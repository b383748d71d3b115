//! `etcdutl convert`

use std::path::PathBuf;

use anyhow::{Result, bail};
use clap::Args;
use etcd_cli::{Failure, Suggested, go, screen};
use etcd_convert::{Conversion, Findings, Kind, Location, LockTimeout};

use super::files::parse_version;
use super::{failed, required};
use crate::database;

/// The arguments of `etcdutl convert`.
#[derive(Debug, Args)]
pub(super) struct Arguments {
    /// Server to convert to (required)
    #[arg(long, value_parser = Suggested(&["go", "rust"]), value_name = "SERVER")]
    to: Option<String>,
    /// Data directory of the member (required)
    #[arg(long, value_name = "DIRECTORY")]
    data_dir: Option<PathBuf>,
    /// WAL directory, if it is not in the data directory
    #[arg(long, value_name = "DIRECTORY")]
    wal_dir: Option<PathBuf>,
    /// Lower the cluster version, so that this version of Go's etcd can start: 3.5, 3.6 or 3.7
    #[arg(long, value_name = "X.Y")]
    target_version: Option<String>,
}

impl Arguments {
    pub(super) fn run(self, lock_timeout: LockTimeout) -> Result<(), Failure> {
        let to = match required(self.to, "to")?.as_str() {
            "go" => Kind::Go,
            "rust" => Kind::Rust,
            other => {
                let quoted = go::quote(other.as_bytes());
                return Err(Failure::arguments(format_args!(
                    "--to must be \"go\" or \"rust\", not {quoted}"
                )));
            }
        };
        let data_dir = required(self.data_dir, "data-dir")?;
        let mut conversion = Conversion::new(Location::new(&data_dir, self.wal_dir.as_deref()), to);
        conversion.version = self.target_version.as_deref().map(parse_version).transpose()?;
        conversion.force = true;
        conversion.lock_timeout = lock_timeout;
        conversion.reporter = Some(database::show_progress);
        convert(&conversion).map_err(failed)
    }
}

fn convert(conversion: &Conversion) -> Result<()> {
    let (location, to) = (&conversion.location, conversion.to);
    let data_dir = location.root.display();
    let Some(prepared) = conversion.prepare()? else {
        // An init container also runs before the first start, and before every later one.
        match location.kind()? {
            Some(_) => screen::warn(format_args!("nothing to do: {data_dir} already has the type \"{to}\"")),
            None if location.database.try_exists()? => {
                bail!("{} is not a database of either server", location.database.display())
            }
            None => screen::warn(format_args!("nothing to do: {data_dir} has no database")),
        }
        return Ok(());
    };
    let Findings { index, version, loses_v2_keys, is_too_old, .. } = prepared.findings().clone();
    let kept = prepared.run()?;
    screen::warn(format_args!("converted {data_dir} as of entry {index}"));
    if loses_v2_keys {
        screen::warn("warning: the keys of the v2 API are not converted");
    }
    if is_too_old {
        screen::warn(
            "warning: this was a member of etcd 3.4 or older; it cannot run with other such members",
        );
    }
    if let (Kind::Go, Some(version)) = (to, version) {
        let version = version.short();
        screen::warn(format_args!(
            "etcd {version} and later can start with this data; for an older version use --target-version"
        ));
    }
    screen::warn(format_args!("the old data is in {}", kept.display()));
    screen::warn("never start it once the member has run; to go back, convert the current data again");
    Ok(())
}
