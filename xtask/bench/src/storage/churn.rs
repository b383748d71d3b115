//! Hours of the updates and compactions of Kubernetes, with short pauses. The disk use should level off.

use std::fs::File;
use std::path::{Path, PathBuf};
use std::process::Command;

use anyhow::{Context as _, ensure};

use super::members::Members;
use super::{Bench, MB, disk, objects};

/// The time that one compaction stands for.
const MINUTES: u64 = 5;
/// The maximum number of rows for the disk use over time.
const SAMPLES: u64 = 12;

/// Measures each server once.
pub(super) async fn run(bench: &mut Bench<'_>) -> anyhow::Result<()> {
    let options = bench.options;
    let tools = [&options.etcdutl, &options.against_etcdutl].into_iter().zip(&bench.binaries);
    let tools: Vec<_> =
        tools.map(|(given, server)| etcdutl(given.as_deref(), server)).collect::<Result<_, _>>()?;
    bench.table.begin("churn");
    for (side, etcdutl) in tools.iter().enumerate() {
        let member = bench.start(side, 1).await?;
        let mut add = |measure: &str, digits, value| bench.table.add(side, measure, digits, value);
        let mut history = objects::history();
        let mut largest = 0.0;
        for period in 1..=options.churn_compactions {
            // Kubernetes keeps the history of the last period.
            let revision = member.revision().await?;
            member.replay(&history.by_ref().take(options.churn_changes).collect::<Vec<_>>()).await?;
            largest = member.database_bytes()?.max(largest);
            member.compact(revision).await?;
            // A member returns space when it is calm, as it is for most of a real period.
            member.settle().await?;
            if period % options.churn_compactions.div_ceil(SAMPLES) == 0 {
                add(
                    &format!("database on disk in minute {}, MB", period * MINUTES),
                    1,
                    member.database_bytes()? / MB,
                );
            }
        }
        let (last, restored) = (member.database_bytes()?, restored_bytes(&member, etcdutl).await? as f64);
        add("largest database on disk before a compaction, MB", 1, largest / MB);
        add("database on disk at the end, MB", 1, last / MB);
        add("the same data, freshly restored, MB", 1, restored / MB);
        add("at the end, relative to the restored member", 2, last / restored);
    }
    Ok(())
}

fn etcdutl(given: Option<&Path>, server: &Path) -> anyhow::Result<PathBuf> {
    let path = given.map_or_else(|| server.with_file_name("etcdutl"), Path::to_owned);
    ensure!(path.is_file(), "there is no {}: set --etcdutl or --against-etcdutl", path.display());
    Ok(path)
}

/// Restores a backup of the member, and returns the size of the new database on the disk.
async fn restored_bytes(member: &Members, etcdutl: &Path) -> anyhow::Result<u64> {
    let directory = member.scratch()?;
    let (backup, data_dir) = (directory.path().join("backup"), directory.path().join("restored"));
    member.back_up(File::create(&backup)?).await?;
    let mut restore = Command::new(etcdutl);
    restore.args(["snapshot", "restore"]).arg(backup).arg("--data-dir").arg(&data_dir);
    let output = restore.output().with_context(|| format!("cannot start {}", etcdutl.display()))?;
    ensure!(output.status.success(), "the restore failed: {}", String::from_utf8_lossy(&output.stderr));
    Ok(disk::database_bytes(&data_dir)?)
}
