//! Decides whether the data directory of Go's etcd is converted at a start. `etcd-convert` does it.

use etcd_convert::{Conversion, ConvertError, Kind, Location};
use tracing::{info, warn};

use crate::process;
use crate::settings::Settings;
use crate::start_error::StartError;

/// Converts a member of Go's etcd. Does nothing for other directories.
///
/// # Errors
/// If the member must not or cannot be converted. Go's etcd can still start with it.
pub(crate) fn run(settings: &Settings) -> Result<(), StartError> {
    let failed = |source| failure(settings, source);
    if is_needed(settings)? {
        process::extend_start_timeout();
    }
    // This also completes a conversion that was interrupted after it had replaced the database.
    let Some(prepared) = conversion(settings).prepare().map_err(failed)? else { return Ok(()) };
    let (data_dir, findings) = (settings.paths.root.display(), prepared.findings());
    info!(%data_dir, index = findings.index, space_bytes = findings.space, "converting the data directory of Go's etcd");
    let kept = prepared.run().map_err(failed)?;
    warn!(
        %data_dir,
        original = %kept.display(),
        way_back = way_back(&settings.paths),
        "converted the data directory of Go's etcd; to go back, stop the member and run `etcdutl convert --to=go`; \
         never start the kept original once the member has run"
    );
    Ok(())
}

/// Describes what [`run`] would do, without changing anything. Returns `None` if it would do nothing.
///
/// # Errors
/// Those of [`run`], except that Go's etcd may still be running.
pub(crate) fn describe(settings: &Settings) -> Result<Option<String>, StartError> {
    if !is_needed(settings)? {
        return Ok(None);
    }
    let conversion = conversion(settings);
    let is_running = conversion.is_running().map_err(|source| failure(settings, source))?;
    let root = settings.paths.root.display();
    let findings = match conversion.preview() {
        Ok(findings) => findings,
        // The server has changed the files while they were read.
        Err(error) if is_running && !error.is_refusal() => {
            return Ok(Some(format!(
                "warning: Go's etcd is running with {root}, so its conversion could not be checked ({error}); \
                 stop it and check again\n"
            )));
        }
        Err(source) => return Err(failure(settings, source)),
    };
    let mut text = format!(
        "{root} is a data directory of Go's etcd. A start will convert it, which needs up to {} MiB, and keep the \
         original in {root}/member.go-<time>.\nThe way back is `{}`.\n",
        findings.space.div_ceil(1 << 20),
        way_back(&settings.paths)
    );
    if is_running {
        text += "warning: Go's etcd is running with this directory; a start refuses it while it is in use\n";
    }
    Ok(Some(text))
}

/// Returns what the operator can do about a refusal.
pub(crate) const fn hint(error: &ConvertError) -> Option<&'static str> {
    Some(match error {
        ConvertError::Locked { .. } => "nothing was changed; another process uses this --data-dir",
        ConvertError::V2Keys { .. } => {
            "nothing was changed; with Go's etcd, copy the keys that you need to the v3 API and delete them, \
             or drop them all with `etcdutl convert --to=rust`"
        }
        ConvertError::TooOld => {
            "nothing was changed; first upgrade all members to Go's etcd 3.5.26 or later; \
             the only member of a cluster can also be converted with `etcdutl convert --to=rust`"
        }
        ConvertError::NoSpace { .. } => "nothing was changed; free some space, or start Go's etcd again",
        ConvertError::Outdated { .. } => {
            "start the member with its current data; to go back to Go's etcd, use `etcdutl convert --to=go`"
        }
        _ => return None,
    })
}

/// Returns whether the member is one of Go's etcd.
fn is_needed(settings: &Settings) -> Result<bool, StartError> {
    let is_of_go = settings.paths.kind().map_err(|source| failure(settings, source))? == Some(Kind::Go);
    if is_of_go && !settings.disk.convert {
        return Err(StartError::NotConverted { path: settings.paths.database.clone() });
    }
    Ok(is_of_go)
}

fn conversion(settings: &Settings) -> Conversion {
    let mut conversion = Conversion::new(Location::clone(&settings.paths), Kind::Rust);
    conversion.compression = settings.disk.compression;
    conversion
}

fn failure(settings: &Settings, source: ConvertError) -> StartError {
    StartError::Convert { path: settings.paths.root.clone(), source }
}

fn way_back(location: &Location) -> String {
    let command = format!("etcdutl convert --to=go --data-dir={}", location.root.display());
    if !location.has_wal_dir() {
        return command;
    }
    format!("{command} --wal-dir={}", location.wal.display())
}
