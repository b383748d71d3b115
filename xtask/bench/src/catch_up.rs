//! Measures writes at the leader while a member gets the whole database as a snapshot.

use std::path::Path;

use anyhow::{Context as _, anyhow, ensure};
use etcd_testkit::Cluster;
use tokio::sync::oneshot;

use crate::compare;
use crate::connection::Client;
use crate::list::{fill, show, write_while};
use crate::options::CatchUp;

/// The member that gets the database.
const LATE: usize = 2;
/// Flags to keep only a few log entries, so that this member needs a snapshot. Go's etcd only knows the old name of the
/// second one.
const SHORT_LOGS: [&str; 2] = ["--snapshot-count=1000", "--experimental-snapshot-catchup-entries=100"];
/// Puts alone are measured this many times. In some of them, the members still remove the logs of the filled keys.
const PERIODS: usize = 5;
/// A member that gets its database slowly is not an error.
const DEADLINE: std::time::Duration = std::time::Duration::from_secs(1800);

/// Starts two of three members and fills them. Then writes at a constant rate: first alone, then while the third member
/// is started and caught up.
pub(crate) fn run(options: &CatchUp) -> anyhow::Result<()> {
    let binary = compare::binary(options.binary.as_deref())?;
    let mut builder = Cluster::builder(binary).members(3).deadline(DEADLINE);
    builder = builder.argument("--quota-backend-bytes=8589934592");
    for argument in SHORT_LOGS.into_iter().map(str::to_owned).chain(options.server_argument.clone()) {
        builder = builder.argument(argument);
    }
    if let Some(member) = &options.member {
        builder = builder.binary_of(LATE, member);
    }
    let mut cluster = builder.prepare()?;
    let directory =
        options.member_directory.as_deref().map(|parent| elsewhere(&cluster, parent)).transpose()?;
    (0..LATE).try_for_each(|index| cluster.start(index))?;
    let leader = cluster.wait_for_leader()?;
    let address = format!("127.0.0.1:{}", cluster.member(leader).spec().client_port);
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build()?;
    runtime.block_on(fill(&address, options.pairs, options.val_size))?;
    println!("{} keys with values of {} B", options.pairs, options.val_size);

    let alone = runtime.block_on(async {
        let client = Client::connect(&address, false).await?;
        let mut periods = Vec::new();
        for _period in 0..PERIODS {
            periods.push(write_while(&client, options.rate, tokio::time::sleep(options.time())).await?.0);
        }
        periods.iter().for_each(|puts| show("alone", puts));
        periods.sort_by(|one, other| one.latency_ms[2].total_cmp(&other.latency_ms[2]));
        anyhow::Ok(periods.swap_remove(PERIODS / 2))
    })?;
    let during = std::thread::scope(|scope| {
        let (done, is_done) = oneshot::channel();
        let cluster = &mut cluster;
        let late = scope.spawn(move || {
            let caught_up = cluster.start(LATE).and_then(|()| cluster.wait_for_health(LATE));
            // The writer has ended if this fails.
            let _sent = done.send(());
            caught_up
        });
        let during = runtime.block_on(async {
            let client = Client::connect(&address, false).await?;
            write_while(&client, options.rate, is_done).await
        });
        late.join().map_err(|_| anyhow!("the thread that starts the member panicked"))??;
        during
    })?;
    show("while the member is caught up", &during.0);
    let metrics = cluster.member(LATE).probe().metrics()?;
    let snapshots = metrics.sum("etcd_network_snapshot_receive_success");
    ensure!(snapshots >= 1.0, "the member was caught up without a snapshot");
    println!("the member was healthy after {:.1} s", during.0.seconds);
    println!(
        "p99 of puts meanwhile, relative to the median of puts alone: {:.2} ×",
        during.0.latency_ms[2] / alone.latency_ms[2]
    );
    drop((cluster, directory));
    Ok(())
}

/// Puts the data of the late member into a new directory in `parent`. Removed when the result is dropped.
fn elsewhere(cluster: &Cluster, parent: &Path) -> anyhow::Result<tempfile::TempDir> {
    let directory = tempfile::Builder::new().prefix("etcd-bench-").tempdir_in(parent);
    let directory = directory.with_context(|| format!("cannot use {}", parent.display()))?;
    std::os::unix::fs::symlink(directory.path(), &cluster.member(LATE).spec().data_dir)?;
    Ok(directory)
}
