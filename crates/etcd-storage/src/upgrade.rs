//! Converts a database of the first format, which has no checksums and no segments.
//!
//! The rows are copied to a new database, which replaces the old one with a single rename. Until then, the previous
//! version of the program can still use the old one.

use std::fs;
use std::ops::{Bound, ControlFlow};
use std::time::Instant;

use etcd_failpoints::{Failpoint, reach};
use tracing::info;

use crate::database::FORMAT;
use crate::disk::Disk;
use crate::error::Cause;
use crate::files::{self, sync_parent};
use crate::{Bucket, Builder, OpenError, Options};

/// Replaces the file of `old` by one of the current format.
pub(crate) fn upgrade(old: &Disk, options: &Options) -> Result<(), OpenError> {
    let (path, started) = (&options.path, Instant::now());
    let new = files::with_suffix(path, ".upgrading");
    files::remove(&new).map_err(OpenError::file(&new))?;
    let view = old.view()?;
    // Enough for values that do not compress.
    let bytes = view.manifest.bytes + view.manifest.bytes / 4;
    files::space_after(&new, files::free_space(&new).map_err(OpenError::file(&new))?, bytes)?;
    info!(path = %path.display(), from = old.format, to = FORMAT, bytes, "upgrading the format of the database");
    let copy = || -> Result<(), Cause> {
        let mut builder = Builder::with_options(&Options { path: new.clone(), ..options.clone() })?;
        for bucket in Bucket::ALL {
            let _ = view.scan(bucket, (Bound::Unbounded, Bound::Unbounded), |row| {
                builder.push(bucket, row.key(), row.head())?;
                Ok::<_, Cause>(ControlFlow::Continue(()))
            })?;
        }
        builder.finish(view.manifest.consistent_index)?;
        Ok(())
    };
    copy().map_err(|source| OpenError::Upgrade { path: path.clone(), source })?;
    reach(Failpoint::UpgradeBeforeRename);
    fs::rename(&new, path).and_then(|()| sync_parent(path)).map_err(OpenError::file(path))?;
    info!(took_ms = started.elapsed().as_millis(), "upgraded the format of the database");
    Ok(())
}
