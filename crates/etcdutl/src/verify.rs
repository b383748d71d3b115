//! Reads all files of a stopped member, and changes none.

use std::any::Any;
use std::path::Path;

use anyhow::{Result, bail};
use etcd_cli::{Progress, chain};
use etcd_convert::{Kind, Location, LockTimeout};
use etcd_snapshot::CopyError;
use etcd_storage::{Bucket, Corruption, Failure, Salvage, Snapshot};
use etcd_wal::{FsDisk, OpenError};
use serde::Serialize;

use crate::database;
use crate::lost_row::LostRow;

/// The maximum number of problems in a report. A lost segment has thousands of values.
const MAX_LISTED: usize = 1000;

/// The result of `verify`.
#[derive(Debug, Default, Serialize)]
#[serde(rename_all = "camelCase")]
pub(crate) struct Report {
    /// The index of the last entry in the database, if that can be opened.
    pub(crate) applied_index: Option<u64>,
    /// The index of the last entry in the log, if that is whole.
    pub(crate) last_index: Option<u64>,
    /// Whether the log ends with a write that a crash has interrupted. That is no corruption.
    pub(crate) has_torn_tail: bool,
    /// Whether the rows have checksums. Those of Go's etcd have none.
    pub(crate) has_checksums: bool,
    /// The number of all problems.
    pub(crate) count: usize,
    /// The first problems.
    pub(crate) problems: Vec<Problem>,
}

/// A corrupt place.
#[derive(Debug, Default, Serialize)]
pub(crate) struct Problem {
    /// `database` or `log`.
    pub(crate) part: &'static str,
    /// The file, or the directory of the log. Bytes that are not UTF-8 are replaced, here and in `key`.
    file: String,
    bucket: Option<&'static str>,
    key: Option<String>,
    revision: Option<i64>,
    /// One line with all of the above.
    pub(crate) text: String,
}

/// Checks the database, its large values and all segments of the log.
///
/// # Errors
/// If the member is running, or a file cannot be read for another reason than corruption.
pub(crate) fn verify(location: &Location, lock_timeout: LockTimeout) -> Result<Report> {
    let mut report = Report::default();
    // The lock of the database keeps a server away from the log, too.
    let _lock = if !etcd_files::exists(&location.database)? {
        if !etcd_wal::exists(&FsDisk, &location.wal)? {
            bail!("{} is not the data directory of a member", location.root.display());
        }
        report.add(Problem::of_file("database", &location.database, "is missing"));
        Box::new(())
    } else if location.kind()? == Some(Kind::Go) {
        check_go(&location.database, lock_timeout, &mut report)?
    } else {
        Progress::during("checking the database", || check(&location.database, lock_timeout, &mut report))?
    };
    Progress::during("checking the log", || check_log(location, &mut report))?;
    Ok(report)
}

/// Returns the lock of the database.
fn check(path: &Path, lock_timeout: LockTimeout, report: &mut Report) -> Result<Box<dyn Any>> {
    report.has_checksums = true;
    let checked = database::unlocked(path, lock_timeout, Snapshot::open).and_then(|snapshot| {
        report.applied_index = Some(snapshot.consistent_index());
        snapshot.verify().map_err(CopyError::from)?;
        Ok(snapshot)
    });
    let first = match checked {
        Ok(snapshot) => return Ok(Box::new(snapshot)),
        Err(error) => match Failure::of(&error) {
            Failure::Corrupt(corruption) => corruption,
            Failure::DiskFull(_) | Failure::Other(_) => return Err(error.into()),
        },
    };
    // The first check stops at the first problem, and may only know its page. This one names all rows.
    let salvage = match database::unlocked(path, lock_timeout, Salvage::open) {
        Err(error) if Failure::of(&error).is_corruption() => {
            report.add((&first).into());
            return Ok(Box::new(()));
        }
        opened => opened?,
    };
    salvage.damage().iter().for_each(|corruption| report.add(corruption.into()));
    for bucket in Bucket::ALL {
        salvage.scan(bucket, |found| {
            LostRow::of(bucket, &found).into_iter().for_each(|row| report.add((&row).into()));
            anyhow::Ok(())
        })?;
    }
    if report.count == 0 {
        report.add((&first).into());
    }
    Ok(Box::new(salvage))
}

fn check_go(path: &Path, lock_timeout: LockTimeout, report: &mut Report) -> Result<Box<dyn Any>> {
    let database = database::open(path, lock_timeout)?;
    match database.bolt().map(|file| Progress::during("checking all pages", || file.verify())) {
        Some(Err(error)) => report.add(Problem::of_file("database", path, &chain(&error))),
        _ => report.applied_index = Some(database.applied()?),
    }
    Ok(Box::new(database))
}

fn check_log(location: &Location, report: &mut Report) -> Result<()> {
    let verified = etcd_wal::verify(&FsDisk, &location.wal, report.applied_index.unwrap_or(u64::MAX));
    let problem = match verified {
        Ok(log) => {
            (report.last_index, report.has_torn_tail) = (Some(log.last_index), log.torn);
            return Ok(());
        }
        // A first start creates the database before the log.
        Err(OpenError::NotFound { .. }) if report.applied_index == Some(0) => return Ok(()),
        Err(OpenError::NotFound { dir }) => Problem::of_file(
            "log",
            &dir,
            "has no log; if the member has one elsewhere, name it with --wal-dir",
        ),
        Err(OpenError::NoMark { .. }) => {
            Problem::of_file("database", &location.database, "is older than the beginning of the log")
        }
        Err(error) if error.is_corruption() => {
            let file = match &error {
                OpenError::Damaged { path, .. } | OpenError::TooLarge { path, .. } => path,
                _ => &location.wal,
            };
            Problem::new("log", file, chain(&error))
        }
        Err(error) => return Err(error.into()),
    };
    report.add(problem);
    Ok(())
}

impl Report {
    fn add(&mut self, problem: Problem) {
        self.count += 1;
        if self.problems.len() < MAX_LISTED {
            self.problems.push(problem);
        }
    }
}

impl Problem {
    fn new(part: &'static str, file: &Path, text: String) -> Self {
        Self { part, file: file.display().to_string(), text, ..Self::default() }
    }

    fn of_file(part: &'static str, file: &Path, what: &str) -> Self {
        Self::new(part, file, format!("{} {what}", file.display()))
    }
}

impl From<&Corruption> for Problem {
    fn from(corruption: &Corruption) -> Self {
        Self::new("database", corruption.path(), corruption.to_string())
    }
}

impl From<&LostRow> for Problem {
    fn from(row: &LostRow) -> Self {
        Self {
            bucket: Some(row.bucket.name()),
            key: row.key.as_deref().map(|key| String::from_utf8_lossy(key).into_owned()),
            revision: row.revision,
            ..Self::new("database", row.corruption.path(), row.to_string())
        }
    }
}
