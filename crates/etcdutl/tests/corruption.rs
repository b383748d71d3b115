//! Tests of `verify` and `salvage`, with members that the real state machine has written.
#![allow(clippy::unwrap_used, reason = "a test fails by panicking, in its helpers too")]

use std::collections::BTreeMap;
use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::sync::Arc;

use etcd_apply::{
    ClusterState, Envelope, Machine, MembershipChange, Observer, Outcome, Reconfigure, Request,
};
use etcd_membership::{Cluster, ClusterId};
use etcd_proto::authpb::User;
use etcd_proto::etcdserverpb::compare::{CompareTarget, TargetUnion};
use etcd_proto::etcdserverpb::{Compare, PutRequest, RangeRequest, RequestOp, TxnRequest, request_op};
use etcd_proto::prost::Message as _;
use etcd_proto::raftpb::{ConfChange, ConfState, Entry, HardState};
use etcd_storage::{Batch, Bucket, Compression, Storage};
use etcd_wal::{FsDisk, Metadata, Wal};
use serde_json::{Value, json};

const DATABASE: &str = "member/snap/db";
const LOG: &str = "member/wal/0000000000000000-0000000000000000.wal";

fn put(key: &str, value: &str) -> Request {
    Request::Put(PutRequest {
        key: key.to_owned().into(),
        value: value.to_owned().into(),
        ..PutRequest::default()
    })
}

/// Returns a transaction that writes `target` if `key` has no empty value.
fn put_if_set(key: &str, target: &str) -> Request {
    let Request::Put(put) = put(target, "set") else { unreachable!() };
    let compare = Compare {
        key: key.to_owned().into(),
        target: CompareTarget::Value.into(),
        result: etcd_proto::etcdserverpb::compare::CompareResult::NotEqual.into(),
        target_union: Some(TargetUnion::Value("".into())),
        ..Compare::default()
    };
    let success = vec![RequestOp { request: Some(request_op::Request::RequestPut(put)) }];
    Request::Txn(TxnRequest { compare: vec![compare], success, failure: Vec::new() })
}

/// Returns a value that is stored in a segment.
fn large(text: &str) -> String {
    format!("{text:1000}")
}

struct NoRaft;

impl Reconfigure for NoRaft {
    fn apply_conf_change(&mut self, _change: ConfChange) -> Result<ConfState, String> {
        unreachable!()
    }
}

impl Observer for NoRaft {
    fn applied(&mut self, _id: u64, _outcome: Outcome) {}

    fn membership_changed(&mut self, _change: MembershipChange) {}
}

fn open(path: &Path) -> (Storage, Machine) {
    let mut options = etcd_storage::Options::new(path);
    (options.compression, options.no_sync) = (Compression::None, true);
    let storage = Storage::open(options).unwrap();
    let cluster = ClusterState::new(Cluster::new(ClusterId::new(1), []));
    (storage.clone(), Machine::open(storage, cluster, etcd_apply::Options::default()).unwrap())
}

/// A stopped member in the directory `data`.
struct Member(tempfile::TempDir);

impl Member {
    /// The log has all requests, and the database the first `applied` ones. The last one is not known to be committed.
    fn new(requests: &[Request], applied: usize) -> Self {
        let member = Self(tempfile::tempdir().unwrap());
        fs::create_dir_all(member.path("member/snap")).unwrap();
        let options = etcd_wal::Options { segment_bytes: 1 << 16, ..etcd_wal::Options::default() };
        let mut wal =
            Wal::create(Arc::new(FsDisk), &member.path("member/wal"), Metadata::default(), options).unwrap();
        let (storage, mut machine) = open(&member.path(DATABASE));
        for (index, request) in (1..).zip(requests) {
            let data = Envelope { id: 0, who: None, request: request.clone() }.encode();
            let entry = Entry { term: 1, index, data, ..Entry::default() };
            if index <= applied as u64 {
                machine.apply(&entry, &mut NoRaft, &mut NoRaft).unwrap();
            }
            wal.append(&[entry], Some(&HardState { term: 1, vote: 1, commit: index - 1 }), true).unwrap();
        }
        storage.close().unwrap();
        member
    }

    fn path(&self, name: &str) -> PathBuf {
        self.0.path().join("data").join(name)
    }

    fn files(&self) -> BTreeMap<PathBuf, Vec<u8>> {
        let directories = ["member/snap", "member/snap/values", "member/wal"].map(|name| self.path(name));
        let paths = directories.iter().flat_map(|directory| etcd_files::list(directory, &[""]).unwrap());
        paths.filter(|path| path.is_file()).map(|path| (path.clone(), fs::read(path).unwrap())).collect()
    }

    /// Flips a bit in each copy of `text`, in the files whose path contains `name`.
    fn damage(&self, name: &str, text: &str) {
        let mut count = 0;
        for (path, mut bytes) in
            self.files().into_iter().filter(|(path, _)| path.to_str().unwrap().contains(name))
        {
            while let Some(at) = bytes.windows(text.len()).position(|bytes| bytes == text.as_bytes()) {
                bytes[at] ^= 1;
                count += 1;
            }
            fs::write(path, bytes).unwrap();
        }
        assert!(count > 0, "{name} lacks {text}");
    }

    /// Returns the exit code and all output. Checks that no file of the member has changed.
    fn run(&self, arguments: &[&str]) -> (i32, String) {
        let before = self.files();
        let mut command = Command::new(env!("CARGO_BIN_EXE_etcdutl"));
        let output = command.current_dir(self.0.path()).args(arguments).output().unwrap();
        assert!(self.files() == before, "{arguments:?} has changed a file");
        (output.status.code().unwrap(), String::from_utf8([output.stdout, output.stderr].concat()).unwrap())
    }

    fn json(&self, arguments: &[&str]) -> (i32, Value) {
        let (code, text) = self.run(&[arguments, &["-w", "json"]].concat());
        (code, serde_json::from_str(&text).expect(&text))
    }

    /// Returns the losses, each as its kind and its keys, and the member that is restored from the backup.
    fn salvage(&self, more: &[&str]) -> (Vec<String>, Machine) {
        let (code, result) = self.json(&[&["salvage", "data", "--output=saved"], more].concat());
        let describe = |loss: &Value| {
            let keys =
                loss["keys"].as_array().unwrap().iter().map(|key| format!(" {}", key.as_str().unwrap()));
            loss["kind"].as_str().unwrap().to_owned() + &keys.collect::<String>()
        };
        let mut losses: Vec<String> = result["losses"].as_array().unwrap().iter().map(describe).collect();
        losses.dedup();
        assert_eq!(code, if losses.is_empty() { 0 } else { 2 }, "{result}");
        let (code, text) = self.run(&["snapshot", "restore", "saved", "--data-dir=restored"]);
        assert_eq!(code, 0, "{text}");
        assert!(!self.0.path().join("saved.unfinished").exists());
        (losses, open(&self.0.path().join("restored").join(DATABASE)).1)
    }
}

/// Returns all keys as `key=value`, at a revision or with 0 at the newest one.
fn pairs(machine: &Machine, revision: i64) -> Option<Vec<String>> {
    let all = RangeRequest { key: "\0".into(), range_end: "\0".into(), revision, ..RangeRequest::default() };
    let found = machine.store().range(&all).ok()?.0.kvs;
    Some(
        found
            .iter()
            .map(|pair| format!("{}={}", pair.key.escape_ascii(), pair.value.trim_ascii().escape_ascii()))
            .collect(),
    )
}

#[test]
fn a_whole_member_is_saved_with_its_history_and_its_log() {
    let member =
        Member::new(&[put("a", "old"), put("a", &large("new")), put_if_set("a", "b"), put("c", "last")], 2);
    let expected = "No corruption was found. The database is at entry 2, and the log at entry 4.\n";
    assert_eq!(member.run(&["verify", "data"]), (0, expected.to_owned()));
    let (losses, restored) = member.salvage(&[]);
    assert_eq!(losses, [""; 0]);
    assert_eq!(pairs(&restored, 0).unwrap(), ["a=new", "b=set", "c=last"]);
    assert_eq!(pairs(&restored, 2).unwrap(), ["a=old"]);
    assert_eq!(member.run(&["salvage", "data", "--output=saved"]), (1, "Error: saved exists\n".to_owned()));
}

#[test]
fn verify_names_the_file_and_the_row() {
    let requests =
        [put("small", "first value"), put("large", &large("second value")), put("c", "third value")];
    for (file, text, expected) in [
        (DATABASE, "first value", json!(["database", "key", "small", 2])),
        ("member/snap/values/", "second value", json!(["database", "key", "large", 3])),
        (LOG, "first value", json!(["log", null, null, null])),
    ] {
        let member = Member::new(&requests, 3);
        member.damage(file, text);
        let (code, report) = member.json(&["verify", "data"]);
        let problem = &report["problems"][0];
        let place = json!([problem["part"], problem["bucket"], problem["key"], problem["revision"]]);
        assert_eq!((code, place), (1, expected), "{report}");
        assert!(problem["file"].as_str().unwrap().contains(file), "{report}");
        assert!(member.run(&["verify", "data"]).1.contains(file));
    }
}

#[test]
fn verify_notices_missing_files_and_a_running_member() {
    let member = Member::new(&[put("a", "1")], 1);
    let check = |arguments: &[&str], words: &str| {
        let (code, text) = member.run(&[&["verify"], arguments].concat());
        assert!(code == 1 && text.contains(words), "{text}");
    };
    check(&["other"], "other is not the data directory of a member");
    check(&["data", "--wal-dir=other"], "corrupt log: other has no log");
    let running = open(&member.path(DATABASE));
    check(&["data", "--timeout=1ms"], "is in use by another program");
    drop(running);
    fs::write(member.path(DATABASE), "").unwrap();
    check(&["data"], "corrupt database: data/member/snap/db");
    assert_eq!(member.run(&["salvage", "data", "--output=saved"]).0, 1);
    fs::remove_file(member.path(DATABASE)).unwrap();
    check(&["data"], "corrupt database: data/member/snap/db is missing");
}

#[test]
fn a_member_of_gos_etcd_is_checked_but_not_salvaged() {
    let (member, go) = (Member::new(&[], 0), concat!(env!("CARGO_MANIFEST_DIR"), "/tests/fixtures/etcd-3.7"));
    let (code, text) = member.run(&["verify", go]);
    assert!(code == 0 && text.contains("only its structure was checked"), "{text}");
    let (code, text) = member.run(&["salvage", go, "--output=saved"]);
    assert!(code == 1 && text.contains("belongs to Go's etcd"), "{text}");
}

#[test]
fn a_key_whose_newest_value_is_lost_does_not_get_an_older_one() {
    let lost = large("lost value");
    let in_database = [put("a", "old"), put("a", &lost), put("b", &lost), put("b", "new"), put("c", &lost)];
    let in_log = [put("c", "again"), put_if_set("c2", "x"), put_if_set("a", "d"), put("b", "later")];
    let member = Member::new(&[&in_database[..], &in_log].concat(), in_database.len());
    member.damage("values/", "lost value");
    let (losses, restored) = member.salvage(&[]);
    assert_eq!(losses, ["entry d", "entry b", "key a", "history"]);
    assert_eq!(pairs(&restored, 0).unwrap(), ["b=new", "c=again"]);
    assert_eq!((restored.store().revision(), pairs(&restored, 3)), (7, None));
}

#[test]
fn a_row_whose_key_is_not_certain_puts_the_older_keys_in_doubt() {
    let requests = [
        put("a", "old"),
        put("b", "1"),
        put("a", "lost value"),
        put("c", "2"),
        put("d", "3"),
        put_if_set("b", "e"),
    ];
    let member = Member::new(&requests, 4);
    member.damage(DATABASE, "lost value");
    let (losses, restored) = member.salvage(&[]);
    assert_eq!(losses, ["row", "entry e", "key a", "unknownKeys", "history"]);
    assert_eq!(pairs(&restored, 0).unwrap(), ["b=1", "c=2", "d=3"]);
    let (_, text) = member.run(&["salvage", "data", "--output=again"]);
    assert!(
        text.contains("each of the 2 keys with a mod_revision up to 5 may have an older value"),
        "{text}"
    );
}

#[test]
fn only_committed_entries_before_the_damage_of_a_log_are_applied() {
    let requests = [put("a", "1"), put("b", "2"), put("c", "3"), put("d", "lost value"), put("e", "5")];
    let member = Member::new(&requests, 1);
    member.damage(LOG, "lost value");
    let (losses, restored) = member.salvage(&[]);
    assert_eq!(losses, ["entry c", "log"]);
    assert_eq!(pairs(&restored, 0).unwrap(), ["a=1", "b=2"]);
}

#[test]
fn authentication_is_only_dropped_on_request() {
    let with_users = || {
        let member = Member::new(&[put("a", "1")], 1);
        let (storage, mut batch) = (open(&member.path(DATABASE)).0, Batch::new(1));
        batch.put(Bucket::AUTH, "authEnabled", vec![1]);
        for name in ["root", "other"] {
            let user =
                User { name: name.into(), password: format!("hash of {name}").into(), ..User::default() };
            batch.put(Bucket::AUTH_USERS, name, user.encode_to_vec());
        }
        storage.write(batch).unwrap();
        storage.close().unwrap();
        member
    };
    let member = with_users();
    member.damage(DATABASE, "hash of other");
    let (losses, restored) = member.salvage(&[]);
    let accounts = restored.auth().get();
    assert_eq!(losses, ["row"]);
    assert!(accounts.is_enabled() && accounts.user("root").is_some() && accounts.user("other").is_none());

    for text in ["hash of root", "authEnabled"] {
        let member = with_users();
        member.damage(DATABASE, text);
        let (code, printed) = member.run(&["salvage", "data", "--output=saved"]);
        assert!(code == 1 && printed.contains("--without-auth"), "{printed}");
        let (losses, restored) = member.salvage(&["--without-auth"]);
        assert_eq!(losses, ["row", "auth"]);
        assert!(!restored.auth().is_enabled() && pairs(&restored, 0).unwrap() == ["a=1"]);
    }
}
