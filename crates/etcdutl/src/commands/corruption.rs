//! `etcdutl verify` and `etcdutl salvage`

use std::path::PathBuf;

use clap::Args;
use etcd_cli::{Code, Failure, screen};
use etcd_convert::{Location, LockTimeout};
use serde::Serialize;

use super::{failed, required, wrong_count};
use crate::salvage::{self, Salvaged};
use crate::verify::{self, Report};

/// The exit code of `salvage` if the backup lacks something. A script must not restore it unseen.
const HAS_LOSSES: u8 = 2;

/// The files of a stopped member.
#[derive(Debug, Args)]
struct Member {
    /// WAL directory of the member, if it is not in the data directory
    #[arg(long, value_name = "DIRECTORY")]
    wal_dir: Option<PathBuf>,
    #[arg(hide = true)]
    words: Vec<PathBuf>,
}

/// The arguments of `etcdutl verify`.
#[derive(Debug, Args)]
#[command(override_usage = "etcdutl verify DATA-DIR [OPTIONS]")]
pub(super) struct Verify {
    #[command(flatten)]
    member: Member,
}

/// The arguments of `etcdutl salvage`.
#[derive(Debug, Args)]
#[command(override_usage = "etcdutl salvage DATA-DIR --output FILE [OPTIONS]")]
pub(super) struct Salvage {
    /// New backup file; its disk needs room for two copies of the data (required)
    #[arg(long, value_name = "FILE")]
    output: Option<PathBuf>,
    /// Leave out all users and roles, so that the restored cluster is open to everybody
    #[arg(long)]
    without_auth: bool,
    #[command(flatten)]
    member: Member,
}

impl Member {
    fn location(&self) -> Result<Location, Failure> {
        let [data_dir] = self.words.as_slice() else { return Err(wrong_count(1, self.words.len())) };
        Ok(Location::new(data_dir, self.wal_dir.as_deref()))
    }
}

impl Verify {
    pub(super) fn run(self, lock_timeout: LockTimeout, format: &str) -> Result<(), Failure> {
        let (location, show) = (self.member.location()?, printer(format, report_as_text)?);
        let report = verify::verify(&location, lock_timeout).map_err(failed)?;
        screen::print_line(show(&report))?;
        if report.count == 0 { Ok(()) } else { Err(Failure::silent(Code::Error as u8)) }
    }
}

impl Salvage {
    pub(super) fn run(self, lock_timeout: LockTimeout, format: &str) -> Result<(), Failure> {
        let (location, show) = (self.member.location()?, printer(format, salvaged_as_text)?);
        let target = salvage::Target { path: required(self.output, "output")?, has_auth: !self.without_auth };
        let salvaged = salvage::salvage(&location, &target, lock_timeout).map_err(failed)?;
        screen::print_line(show(&salvaged))?;
        if salvaged.losses.is_empty() { Ok(()) } else { Err(Failure::silent(HAS_LOSSES)) }
    }
}

fn printer<T: Serialize>(format: &str, as_text: fn(&T) -> String) -> Result<fn(&T) -> String, Failure> {
    match format {
        "simple" => Ok(as_text),
        "json" => Ok(|result| {
            serde_json::to_string(result)
                .unwrap_or_else(|error| unreachable!("numbers and texts as JSON: {error}"))
        }),
        _ => Err(Failure::new(Code::BadFeature, "the output formats of this command are simple and json")),
    }
}

fn report_as_text(report: &Report) -> String {
    let mut lines: Vec<String> =
        report.problems.iter().map(|problem| format!("corrupt {}: {}", problem.part, problem.text)).collect();
    if report.count > report.problems.len() {
        lines.push(format!("and {} more", report.count - report.problems.len()));
    }
    if report.has_torn_tail {
        lines.push(
            "The log ends with an incomplete write, as after a crash. The next start removes it.".into(),
        );
    }
    if report.count > 0 {
        lines.push(
            "The member is corrupt. Keep its files, and see \"Corruption\" in docs/recovery.md.".into(),
        );
        return lines.join("\n");
    }
    if !report.has_checksums {
        lines.push(
            "The database belongs to Go's etcd. It has no checksums, so only its structure was checked."
                .into(),
        );
    }
    let [applied, last] = [report.applied_index, report.last_index].map(Option::unwrap_or_default);
    lines.push(format!(
        "No corruption was found. The database is at entry {applied}, and the log at entry {last}."
    ));
    lines.join("\n")
}

fn salvaged_as_text(salvaged: &Salvaged) -> String {
    let Salvaged { path, revision, keys, applied_entries, losses } = salvaged;
    let mut lines: Vec<String> = losses.iter().map(|loss| format!("lost: {}", loss.text)).collect();
    lines.push(format!(
        "Saved {keys} keys at revision {revision} to {path}, with {applied_entries} entries from the log."
    ));
    lines.push(match losses.len() {
        0 => "No loss was found.".into(),
        _ => "The backup is incomplete. Restore it with --bump-revision and --mark-compacted.".into(),
    });
    lines.join("\n")
}
