use std::os::unix::fs::symlink;
use std::time::Duration;

use clap::{CommandFactory as _, FromArgMatches as _};
use etcd_cli::with_go_syntax;
use etcd_membership::{Member, MemberId};
use etcd_proto::membershippb::ClusterVersionSetRequest;
use etcd_storage::{Batch, Storage};
use tempfile::TempDir;

use super::*;
use crate::commands::Cli;

/// A stopped member of this server in a cluster of version 3.6.
struct Stopped {
    root: TempDir,
}

impl Stopped {
    fn new() -> Self {
        let stopped = Self { root: tempfile::tempdir().unwrap() };
        let (backup, data_dir) = (stopped.root.path().join("backup"), stopped.data_dir());
        Storage::open(etcd_storage::Options::new(&backup)).unwrap().close().unwrap();
        let arguments = ["etcdutl", "snapshot", "restore", "--skip-hash-check", "--data-dir"].map(Path::new);
        let arguments = arguments.into_iter().chain([data_dir.as_path(), &backup]);
        let matches = with_go_syntax(Cli::command()).try_get_matches_from(arguments).unwrap();
        Cli::from_arg_matches(&matches).unwrap().run().unwrap();

        let database = stopped.data_dir().join("member/snap/db");
        let storage = Storage::open(etcd_storage::Options::new(database)).unwrap();
        let mut batch = Batch::new(storage.durable_mark());
        batch.put(Bucket::CLUSTER, CLUSTER_VERSION_KEY, "3.6.0");
        storage.write(batch).unwrap();
        storage.close().unwrap();
        stopped
    }

    fn data_dir(&self) -> PathBuf {
        self.root.path().join("data")
    }

    /// Converts the member for Go's etcd. Returns the version that it needs.
    fn convert(&self, target: Option<ClusterVersion>) -> Result<String, String> {
        let converted = convert(&Conversion {
            data_dir: &self.data_dir(),
            wal_dir: None,
            to: Kind::Go,
            version: target,
            lock_timeout: LockTimeout(Duration::from_secs(10)),
        });
        converted.map(|converted| converted.version.unwrap().short()).map_err(|error| error.to_string())
    }
}

#[test]
fn the_cluster_version_can_only_be_lowered() {
    let stopped = Stopped::new();
    for (target, text) in [
        ((3, 4), "--target-version must be from 3.5 to 3.7, not 3.4"),
        ((3, 9), "--target-version must be from 3.5 to 3.7, not 3.9"),
        ((3, 7), "--target-version can only lower the cluster version, which is 3.6"),
    ] {
        let target = ClusterVersion::new(target.0, target.1);
        assert_eq!(stopped.convert(Some(target)), Err(text.to_owned()));
    }
    assert_eq!(stopped.convert(Some(FIRST)), Ok("3.5".to_owned()));
    assert_eq!(Stopped::new().convert(None), Ok("3.6".to_owned()));
}

#[test]
fn a_later_entry_with_a_higher_version_is_not_ignored() {
    let stopped = Stopped::new();
    let dir = stopped.data_dir().join("member/wal");
    let (mut wal, log) = Wal::open(Arc::new(FsDisk), &dir, Options::default(), u64::MAX).unwrap();
    let request = Request::ClusterVersionSet(ClusterVersionSetRequest { ver: "3.7.0".to_owned() });
    let data = Envelope { id: 1, who: None, request }.encode();
    let index = log.mark.index + 1;
    wal.append(&[Entry { index, term: 1, data, ..Entry::default() }], None, true).unwrap();
    drop(wal);
    let error = stopped.convert(Some(FIRST)).unwrap_err();
    let start =
        format!("log entry {index}, which is not applied yet, sets the cluster version to 3.7; start ");
    assert!(error.starts_with(&start), "{error}");
    assert_eq!(stopped.convert(None), Ok("3.7".to_owned()));
}

#[test]
fn members_that_differ_from_the_log_are_found() {
    let stopped = Stopped::new();
    let member = stopped.data_dir().join("member");
    let (_wal, mut log) =
        Wal::open(Arc::new(FsDisk), &member.join("wal"), Options::default(), u64::MAX).unwrap();
    let database = Database::open(&member.join("snap/db"), LockTimeout(Duration::from_secs(10))).unwrap();
    let stored = etcd_snapshot::cluster(&database).unwrap();
    let first = stored.members().next().unwrap();
    let index = log.mark.index + 1;
    let id = MemberId::new(7);
    let second = |is_learner| Member { id, is_learner, ..first.clone() };
    let [learner, voter] = &[true, false].map(|is_learner| Change::Add(second(is_learner)));
    let (promote, remove) = (&Change::Promote(id), &Change::Remove(id));
    // The changes of the second member, and whether the database has it as a learner.
    for (changes, is_learner, is_valid) in [
        (&[learner][..], Some(true), true),
        (&[learner, promote], Some(false), true),
        (&[learner, voter], Some(true), true),
        (&[voter, remove], None, true),
        (&[voter], None, true),
        (&[learner, promote], Some(true), false),
        (&[voter, remove], Some(false), false),
        (&[], Some(false), false),
    ] {
        let entry = |change: &&Change| {
            let (kind, context) = change.encode();
            let change =
                ConfChange { r#type: kind as i32, node_id: id.get(), context: context.into(), id: 0 };
            Entry {
                r#type: EntryType::EntryConfChange as i32,
                term: 1,
                index,
                data: change.encode_to_vec().into(),
            }
        };
        log.entries = changes.iter().map(entry).collect();
        let mut members = vec![first.clone()];
        members.extend(is_learner.map(second));
        let cluster = Cluster::new(stored.id(), members);
        let logged = logged_members(&log, index, &cluster).unwrap().unwrap();
        assert_eq!(
            etcd_snapshot::check_members(&cluster, &logged).is_ok(),
            is_valid,
            "{changes:?}, {is_learner:?}"
        );
    }
}

#[test]
fn the_log_stays_where_symbolic_links_point() {
    let stopped = Stopped::new();
    let data_dir = stopped.data_dir();
    let (usual, link, disk) = (data_dir.join("member/wal"), data_dir.join("link"), data_dir.join("disk"));
    let run = |to, wal_dir| {
        let lock_timeout = LockTimeout(Duration::from_secs(10));
        convert(&Conversion { data_dir: &data_dir, wal_dir, to, version: None, lock_timeout }).map(drop)
    };
    symlink(&usual, &link).unwrap();
    run(Kind::Go, Some(&link)).unwrap();

    std::fs::rename(&usual, &disk).unwrap();
    symlink(&disk, &usual).unwrap();
    assert!(run(Kind::Rust, None).unwrap_err().to_string().ends_with("name its target with --wal-dir"));
    run(Kind::Rust, Some(&disk)).unwrap();
    assert_eq!(usual.read_link().unwrap(), disk);
    assert!(usual.is_dir());
}
