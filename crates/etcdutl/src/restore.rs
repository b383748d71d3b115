//! Creates a new member from a backup.

use std::path::Path;
use std::sync::Arc;

use anyhow::{Context as _, Result, bail};
use etcd_apply::records::{self, Record};
use etcd_bootstrap::InitialCluster;
use etcd_consensus::bootstrap;
use etcd_convert::Database;
use etcd_membership::Timeline;
use etcd_mvcc::{bump_rows, parse_row_key};
use etcd_proto::raftpb::ConfState;
use etcd_proto::walpb;
use etcd_snapshot::{Content, Rows as _};
use etcd_storage::Bucket;
use etcd_wal::{FsDisk, Metadata, Options, Wal};

use crate::data_dir::{DataDir, Staged};

/// The term of the first entries in a restored log.
const TERM: u64 = 1;

/// The location of a restored member.
pub(crate) struct Target<'a> {
    pub(crate) cluster: &'a InitialCluster,
    pub(crate) data_dir: &'a Path,
    /// The WAL directory, if it is not in the data directory.
    pub(crate) wal_dir: Option<&'a Path>,
}

/// Writes a member of a new cluster with the keys, leases and users of a backup. The newest revision is
/// increased by `bump`.
///
/// All members of the cluster must be restored from the same backup, with this program or with Go's etcdutl.
///
/// # Source
/// etcd `etcdutl/snapshot/v3_snapshot.go` Restore.
pub(crate) fn restore(backup: Database, bump: u64, target: &Target<'_>) -> Result<()> {
    let data_dir = DataDir::lock_empty(target.data_dir)?;
    if let Some(path) = target.wal_dir
        && path.try_exists()?
    {
        bail!("wal-dir \"{}\" exists", path.display());
    }
    let staged = data_dir.stage(target.wal_dir)?;
    let (index, conf_state) = write_log(&staged, target.cluster)?;
    let compression = backup.compression();
    let timeline = Timeline::starting_from(etcd_snapshot::restored_origin(&backup, bump)?);
    etcd_snapshot::write_timeline(&staged.paths.snap, timeline).context("cannot write the timeline")?;
    let mut content = etcd_snapshot::restored(backup)?;
    for member in &target.cluster.members {
        content.put(records::member(member));
    }
    content.put(records::conf_state(&conf_state));
    content.put(records::term(TERM));
    if bump > 0 {
        bump_revision(&mut content, bump)?;
    }
    content.write_database(&staged.paths.database, index, compression)?;
    staged.install()
}

/// Creates a log whose first entries add the members, as in a new cluster, and marks these entries as
/// applied.
fn write_log(staged: &Staged, cluster: &InitialCluster) -> Result<(u64, ConfState)> {
    let metadata = Metadata { node_id: cluster.local_id.get(), cluster_id: cluster.cluster_id.get() };
    let mut wal = Wal::create(Arc::new(FsDisk), &staged.paths.wal, metadata, Options::default())?;
    let first =
        bootstrap(cluster.members.iter().map(|member| (member.id.get(), records::member(member).value)));
    let index = first.hard_state.commit;
    wal.append(&first.entries, Some(&first.hard_state), true)?;
    let conf_state = Some(first.conf_state.clone());
    wal.save_mark(&walpb::Snapshot { index, term: TERM, conf_state })?;
    Ok((index, first.conf_state))
}

fn bump_revision(content: &mut Content, by: u64) -> Result<()> {
    let mut newest = 0;
    content.read(Bucket::KEY.name(), &mut |key, _| {
        newest = newest.max(parse_row_key(key).map_or(0, |(revision, _)| revision));
        Ok(())
    })?;
    let rows = bump_rows(newest, by).context("--bump-revision leaves no revisions for new keys")?;
    for (bucket, key, value) in rows {
        content.put(Record { bucket, key, value });
    }
    Ok(())
}
