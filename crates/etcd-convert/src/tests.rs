use std::collections::BTreeMap;
use std::fs::{self, File};
use std::os::unix::fs::symlink;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use etcd_apply::records::{self, CLUSTER_VERSION_KEY, Record, TERM_KEY};
use etcd_apply::{Envelope, Request};
use etcd_membership::{Change, Cluster, ClusterId, Member, MemberId};
use etcd_proto::membershippb::ClusterVersionSetRequest;
use etcd_proto::prost::Message as _;
use etcd_proto::raftpb::{ConfChange, ConfState, Entry, EntryType, HardState};
use etcd_proto::{etcdserverpb, walpb};
use etcd_snapshot::{CONSISTENT_INDEX, Content, CopyError, Rows, Visit};
use etcd_storage::Bucket;
use etcd_wal::{FsDisk, Metadata, Options, Wal};
use tempfile::TempDir;

use super::*;
use crate::conversion::STEPS;
use crate::state::{Log, logged_members};

/// The last applied entry of the member in these tests, and its hard state.
const APPLIED: u64 = 5;
const HARD_STATE: HardState = HardState { term: 3, vote: 1, commit: APPLIED };

/// Small segments, because every test writes some.
fn options() -> Options {
    Options { segment_bytes: 4096, ..Options::default() }
}

/// A stopped member of Go's etcd in a cluster of version 3.6.
struct Stopped {
    root: TempDir,
    location: Location,
}

struct NoRows;

impl Rows for NoRows {
    fn buckets(&self) -> Result<Vec<String>, CopyError> {
        Ok(Vec::new())
    }

    fn read(&self, _: &str, _: &mut Visit<'_>) -> Result<(), CopyError> {
        Ok(())
    }
}

fn member(id: u64) -> Member {
    let (peer_urls, name) = (vec![format!("http://{id}")], format!("infra{id}"));
    Member { id: MemberId::new(id), peer_urls, is_learner: false, name, client_urls: Vec::new() }
}

fn version(text: &'static str) -> Record {
    Record { bucket: Bucket::CLUSTER, key: CLUSTER_VERSION_KEY.into(), value: text.into() }
}

impl Stopped {
    fn new() -> Self {
        Self::with(HARD_STATE, |_| {})
    }

    fn with(hard_state: HardState, change: impl FnOnce(&mut Content)) -> Self {
        let root = tempfile::tempdir().unwrap();
        let location = Location::new(&root.path().join("data"), None);
        let mut wal = Wal::create(Arc::new(FsDisk), &location.wal, Metadata::default(), options()).unwrap();
        let conf_state = Some(ConfState { voters: vec![1], ..ConfState::default() });
        // Entries that fill more than one segment.
        for index in 1..=APPLIED {
            let entry = Entry { index, term: 1, data: vec![0xff; 1500].into(), ..Entry::default() };
            wal.append(&[entry], Some(&HardState { commit: index, ..hard_state }), true).unwrap();
        }
        wal.save_mark(&walpb::Snapshot { index: APPLIED - 1, term: 1, conf_state }).unwrap();

        let mut content = Content::new(NoRows);
        content.put_number(CONSISTENT_INDEX, APPLIED);
        let lease = Record { bucket: Bucket::LEASE, key: "id".into(), value: "lease".into() };
        for record in [records::term(1), records::member(&member(1)), version("3.6.0"), lease] {
            content.put(record);
        }
        change(&mut content);
        fs::create_dir(&location.snap).unwrap();
        Kind::Go.write(content, APPLIED, etcd_storage::Compression::None, &location.database).unwrap();
        Self { root, location }
    }

    fn conversion(&self, to: Kind) -> Conversion {
        Conversion::new(self.location.clone(), to)
    }

    /// Returns the directory of the original.
    fn convert(&self, to: Kind) -> PathBuf {
        self.conversion(to).prepare().unwrap().unwrap().run().unwrap()
    }

    /// Converts the member with a target version. Returns the version that Go's etcd needs.
    fn lower(&self, to: Kind, target: Option<ClusterVersion>) -> Result<String, String> {
        let prepared = Conversion { version: target, ..self.conversion(to) }.prepare();
        let Some(prepared) = prepared.map_err(|error| error.to_string())? else { return Ok(String::new()) };
        let version = prepared.findings().version.unwrap().short();
        prepared.run().unwrap();
        Ok(version)
    }

    fn append(&self, data: Vec<u8>, is_committed: bool) {
        let (mut wal, log) = Wal::open(Arc::new(FsDisk), &self.location.wal, options(), u64::MAX).unwrap();
        let index = log.entries.last().map_or(log.mark.index, |entry| entry.index) + 1;
        let entry = Entry { index, term: HARD_STATE.term, data: data.into(), ..Entry::default() };
        wal.append(&[entry], is_committed.then_some(&HardState { commit: index, ..HARD_STATE }), true)
            .unwrap();
    }

    /// Checks that the conversion is refused, and that no file changes. Returns the error.
    #[track_caller]
    fn rejection(&self) -> ConvertError {
        let before = tree(self.root.path());
        let error = self.conversion(Kind::Rust).prepare().err().expect("it is refused");
        assert!(before == tree(self.root.path()), "{error}");
        error
    }

    /// Checks that a server of this type finds the rows and the vote.
    #[track_caller]
    fn check(&self, kind: Kind) {
        let database = Database::open(&self.location.database, LockTimeout::AT_ONCE).unwrap();
        assert_eq!((database.kind(), database.applied().unwrap()), (kind, APPLIED));
        assert_eq!(database.get(Bucket::LEASE, b"id").unwrap().unwrap(), b"lease");
        assert_eq!(etcd_wal::read_only(&FsDisk, &self.location.wal, APPLIED).unwrap().hard_state, HARD_STATE);
    }

    /// Returns the entries of the data directory, without the times in their names.
    fn names(&self) -> Vec<String> {
        let paths = etcd_files::list(&self.location.root, &[""]).unwrap();
        let name = |path: &PathBuf| path.file_name().unwrap().to_str().unwrap().to_owned();
        paths.iter().map(|path| name(path).split('-').next().unwrap().to_owned()).collect()
    }
}

/// Returns the content of all files below a directory, by their relative paths.
fn tree(root: &Path) -> BTreeMap<PathBuf, Vec<u8>> {
    let mut found = BTreeMap::new();
    for path in etcd_files::list(root, &[""]).unwrap() {
        let name = PathBuf::from(path.file_name().unwrap());
        if path.is_dir() {
            found.extend(tree(&path).into_iter().map(|(below, bytes)| (name.join(below), bytes)));
        } else {
            found.insert(name, fs::read(path).unwrap());
        }
    }
    found
}

#[test]
fn the_original_is_kept_unchanged_and_cannot_be_started() {
    let stopped = Stopped::new();
    let member = stopped.location.root.join("member");
    let before = tree(&member);
    assert!(stopped.location.segments().unwrap().len() > 1);
    let kept = stopped.convert(Kind::Rust);
    stopped.check(Kind::Rust);
    assert!(is_kept(kept.file_name().unwrap()));
    assert!(stopped.conversion(Kind::Rust).prepare().unwrap().is_none());

    stopped.append(vec![1], false);
    let mut original = tree(&kept);
    assert!(original.remove(&Path::new("wal").join(SEAL).join("README")).is_some());
    assert!(original == before);

    let is_refused = |location: Location| matches!(location.kind(), Err(ConvertError::Outdated { .. }));
    assert!(is_refused(Location::new(&kept, None)));
    assert!(is_refused(Location::new(&stopped.location.root, Some(&kept.join("wal")))));
    fs::remove_dir_all(&member).unwrap();
    fs::rename(&kept, &member).unwrap();
    assert!(matches!(stopped.rejection(), ConvertError::Outdated { .. }));
}

#[test]
fn a_conversion_can_end_after_each_step() {
    for (from, to) in [(Kind::Go, Kind::Rust), (Kind::Rust, Kind::Go)] {
        for steps in 0..=STEPS.len() + 1 {
            let stopped = Stopped::new();
            if from == Kind::Rust {
                fs::remove_dir_all(stopped.convert(from)).unwrap();
            }
            let mut prepared = stopped.conversion(to).prepare().unwrap().unwrap();
            STEPS.into_iter().take(steps).for_each(|step| prepared.take(step).unwrap());
            let is_replaced = steps > STEPS.len();
            if is_replaced {
                prepared.replace_database().unwrap();
            }
            drop(prepared);
            stopped.check(if is_replaced { to } else { from });

            let again = stopped.conversion(to).prepare().unwrap().map(|prepared| prepared.run().unwrap());
            assert_eq!(again.is_none(), is_replaced);
            stopped.check(to);
            assert_eq!(stopped.names(), ["member".to_owned(), format!("member.{from}")], "{steps} steps");
            let files = etcd_files::list(&stopped.location.snap, &[""]).unwrap();
            assert_eq!(files.len(), if to == Kind::Go { 2 } else { 1 }, "{files:?}");
        }
    }
}

#[test]
fn the_group_keeps_its_access_if_root_converts() {
    use std::os::unix::fs::PermissionsExt as _;
    for mode in [0o600, 0o660] {
        let stopped = Stopped::new();
        let database = &stopped.location.database;
        fs::set_permissions(database, fs::Permissions::from_mode(mode)).unwrap();
        stopped.convert(Kind::Rust);
        // Another user is the owner of its new files.
        let expected = if rustix::process::geteuid().is_root() { mode } else { 0o600 };
        assert_eq!(database.metadata().unwrap().permissions().mode() & 0o777, expected);
    }
}

#[test]
fn there_is_nothing_to_convert_without_a_database() {
    let root = tempfile::tempdir().unwrap();
    for path in [root.path(), &root.path().join("missing")] {
        assert!(Conversion::new(Location::new(path, None), Kind::Rust).prepare().unwrap().is_none());
    }
    assert!(tree(root.path()).is_empty());
}

#[test]
fn only_a_database_without_entries_needs_no_log() {
    let stopped = Stopped::new();
    fs::remove_dir_all(&stopped.location.wal).unwrap();
    assert!(matches!(stopped.rejection(), ConvertError::NoLog { .. }));
    Kind::Go
        .write(Content::new(NoRows), 0, etcd_storage::Compression::None, &stopped.location.database)
        .unwrap();
    stopped.convert(Kind::Rust);
    assert_eq!(stopped.location.kind().unwrap(), Some(Kind::Rust));
}

#[test]
fn a_database_that_was_being_installed_is_the_one_to_convert() {
    let stopped = Stopped::new();
    let old = Stopped::with(HARD_STATE, |content| content.put_number(CONSISTENT_INDEX, 2));
    assert!(matches!(old.rejection(), ConvertError::Gap { applied: 2 }));
    let received = old.location.snap.join(format!("{:016x}.snap.db", APPLIED - 1));
    fs::copy(&stopped.location.database, received).unwrap();
    old.convert(Kind::Rust);
    old.check(Kind::Rust);
}

#[test]
fn old_outdated_and_locked_members_are_refused() {
    let rejection = |change: fn(&mut Content)| Stopped::with(HARD_STATE, change).rejection();
    assert!(matches!(rejection(|content| content.delete(Bucket::META, TERM_KEY)), ConvertError::TooOld));
    assert!(matches!(rejection(|content| content.put(version("3.4.0"))), ConvertError::TooOld));
    assert!(matches!(rejection(|content| content.put(version("3.8.0"))), ConvertError::TooNew(_)));
    let error = rejection(|content| content.put(records::member(&member(2))));
    assert!(matches!(error, ConvertError::Copy(CopyError::StaleMember { .. })), "{error}");

    let stopped = Stopped::new();
    for path in [&stopped.location.database, &stopped.location.root] {
        let file = File::open(path).unwrap();
        file.lock().unwrap();
        assert!(matches!(stopped.rejection(), ConvertError::Locked { .. }));
    }
}

#[test]
fn a_new_cluster_is_not_too_old() {
    Stopped::with(HARD_STATE, |content| content.put(version("3.0.0"))).convert(Kind::Rust);
    let restored =
        Stopped::with(HardState { term: 1, ..HARD_STATE }, |content| content.put(version("3.4.0")));
    restored.convert(Kind::Rust);
    let database = Database::open(&restored.location.database, LockTimeout::AT_ONCE).unwrap();
    assert_eq!(etcd_snapshot::cluster(&database).unwrap().version(), None);
}

#[test]
fn v2_keys_count_until_they_are_certainly_deleted() {
    // Method, path, and `r` for a recursive request, `d` for one with `dir`, `c` for one with a condition, `u` for an uncommitted one.
    for (requests, key) in [
        (&["PUT /0/version"][..], None),
        (&["PUT /1/a"], Some("/a")),
        (&["POST /1"], Some("/")),
        (&["PUT /1/a u"], Some("/a")),
        (&["PUT /1/a", "DELETE /1/a"], None),
        (&["PUT /1/a", "DELETE /1/a u"], Some("/a")),
        (&["PUT /1/a", "DELETE /1/a c"], Some("/a")),
        (&["PUT /1/a/b", "DELETE /1/a"], Some("/a")),
        (&["PUT /1/a/b", "DELETE /1/a/b r"], Some("/a")),
        (&["PUT /1/a/b", "DELETE /1/a r"], None),
        (&["PUT /1/a/b", "DELETE /1/a d"], Some("/a")),
        (&["PUT /1/a/b", "DELETE /1/a/b", "DELETE /1/a d"], None),
        (&["PUT /1/a/b", "PUT /1/a-c", "DELETE /1/a r"], Some("/a-c")),
        (&["POST /1/a", "DELETE /1/a d"], Some("/a")),
    ] {
        let stopped = Stopped::new();
        for request in requests {
            let words: Vec<&str> = request.split(' ').collect();
            let request = etcdserverpb::Request {
                method: words[0].to_owned(),
                path: words[1].to_owned(),
                recursive: words.contains(&"r"),
                dir: words.contains(&"d"),
                prev_index: words.contains(&"c").into(),
                ..Default::default()
            };
            stopped.append(request.encode_to_vec(), !words.contains(&"u"));
        }
        let found = match stopped.conversion(Kind::Rust).preview() {
            Err(ConvertError::V2Keys { key }) => Some(key),
            other => other.map(|_| None).unwrap(),
        };
        assert_eq!(found.as_deref(), key, "{requests:?}");
    }
}

#[test]
fn the_cluster_version_can_only_be_lowered() {
    let stopped = Stopped::new();
    assert_eq!(stopped.lower(Kind::Go, Some(LAST)), Ok(String::new()));
    assert!(stopped.lower(Kind::Go, Some(FIRST)).unwrap_err().starts_with("the member is already converted"));
    assert_eq!(stopped.lower(Kind::Rust, None), Ok("3.6".to_owned()));
    for (target, text) in [
        ((3, 4), "--target-version must be from 3.5 to 3.7, not 3.4"),
        ((3, 9), "--target-version must be from 3.5 to 3.7, not 3.9"),
        ((3, 7), "--target-version can only lower the cluster version, which is 3.6"),
    ] {
        let target = ClusterVersion::new(target.0, target.1);
        assert_eq!(stopped.lower(Kind::Go, Some(target)), Err(text.to_owned()));
    }
    assert_eq!(stopped.lower(Kind::Go, Some(FIRST)), Ok("3.5".to_owned()));
}

#[test]
fn a_later_entry_with_a_higher_version_is_not_ignored() {
    let stopped = Stopped::new();
    stopped.convert(Kind::Rust);
    let request = Request::ClusterVersionSet(ClusterVersionSetRequest { ver: "3.7.0".to_owned() });
    stopped.append(Envelope { id: 1, who: None, request }.encode().to_vec(), false);
    let error = stopped.lower(Kind::Go, Some(FIRST)).unwrap_err();
    let start = "log entry 6, which is not applied yet, sets the cluster version to 3.7; start ";
    assert!(error.starts_with(start), "{error}");
    assert_eq!(stopped.lower(Kind::Go, None), Ok("3.7".to_owned()));
}

#[test]
fn every_directory_can_be_a_symbolic_link() {
    let stopped = Stopped::new();
    let Location { root, wal, snap, .. } = &stopped.location;
    let links = [wal, snap, &root.join("member"), root];
    for (number, link) in links.iter().enumerate() {
        let disk = stopped.root.path().join(format!("disk{number}"));
        fs::rename(link, &disk).unwrap();
        symlink(disk, link).unwrap();
    }
    for to in [Kind::Rust, Kind::Go] {
        stopped.convert(to);
        stopped.check(to);
        assert!(links.iter().all(|link| link.is_symlink()));
    }
}

#[test]
fn members_that_differ_from_the_log_are_found() {
    let mut log = Log::read(&Stopped::new().location).unwrap().unwrap();
    let (first, index) = (member(1), APPLIED);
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
        let cluster = Cluster::new(ClusterId::new(0), members);
        let logged = logged_members(&log, index, &cluster).unwrap().unwrap();
        assert_eq!(
            etcd_snapshot::check_members(&cluster, &logged).is_ok(),
            is_valid,
            "{changes:?}, {is_learner:?}"
        );
    }
}
