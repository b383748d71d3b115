//! The data of every earlier version of this server still opens.
//!
//! `tests/it/old-data/` has a directory for each version. Those files are never changed. A release adds its own:
//! `ETCD_IT_WRITE_OLD_DATA=0.2.0 cargo xtask test -p etcd-it -- old_data`.

use std::fs::{self, File};
use std::path::{Path, PathBuf};
use std::process::Command;

use etcd_it::{Ctl, Server, is_go_3_4};
use etcd_proto::raftpb::SnapshotMetadata;
use etcd_storage::{Options, Storage};
use etcd_testkit::Signal;
use flate2::Compression;
use flate2::read::GzDecoder;
use flate2::write::GzEncoder;

use crate::single_member::SingleMember;
use crate::v2::http::send;

/// The data directory of a member that was killed. Its last write is only in the log.
const DIRECTORY: &str = "data.tar.gz";
/// Its database, as it is sent to another member.
const SNAPSHOT: &str = "peer-snapshot.gz";
/// The result of [`describe`] before the member was killed.
const EXPECTED: &str = "expected.txt";

const DATABASE: &str = "member/snap/db";

pub(crate) fn versions() -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("old-data")
}

fn as_user(member: &SingleMember, user: &str) -> Ctl {
    Ctl::ours(&[member.spec.client_url()]).with_options(&[format!("--user={user}")])
}

/// Returns the data of the member as its clients see it.
fn describe(member: &SingleMember) -> String {
    let (root, ann) = (as_user(member, "root:root-password"), as_user(member, "ann:ann-password"));
    let hash = &root.json(&["endpoint", "hashkv"])[0]["HashKV"];
    let lease = root.ok(&["lease", "list"]).lines().last().unwrap().to_owned();
    let attached = root.json(&["lease", "timetolive", "--keys", &lease]);
    [
        format!("hash {} at {}", hash["hash"], hash["header"]["revision"]),
        format!("compacted at {}", hash["compact_revision"]),
        format!("lease {lease} of {} s with {}", attached["granted-ttl"], attached["keys"]),
        root.ok(&["role", "get", "reader"]),
        ann.ok(&["get", "--prefix", "app/"]),
        ann.ok(&["get", "app/a", "--rev=3"]),
        ann.error(&["get", "large"]).lines().last().unwrap().to_owned(),
    ]
    .join("\n")
}

fn tar(directory: &Path, arguments: &[&str], archive: &Path, names: &[&str]) {
    let mut tar = Command::new("tar");
    tar.current_dir(directory).args(arguments).args(["--gzip", "--file"]).arg(archive).args(names);
    assert!(tar.status().unwrap().success());
}

fn write(version: &Path) {
    fs::create_dir(version).expect("a version without data");
    let member = SingleMember::new();
    let server = member.start();
    let ctl = Ctl::ours(&[member.spec.client_url()]);
    let lease = ctl.ok(&["lease", "grant", "100000"]).split(' ').nth(1).unwrap().to_owned();
    let large = "0123456789".repeat(2000);
    let v2 = send("PUT", &format!("{}/v2/keys/old/key", member.spec.client_url()), Some("value=v2"));
    assert_eq!(v2.json()["action"], "set");
    let script = format!(
        "put app/a 1, put app/a 2, put app/a 3, put app/deleted x, del app/deleted, compaction --physical 3, \
         put app/leased x --lease={lease}, put large {large}, role add reader, \
         role grant-permission reader read app/ --prefix, user add ann:ann-password, user grant-role ann reader, \
         user add root:root-password, role add root, user grant-role root root, auth enable"
    );
    for line in script.split(", ") {
        let _output = ctl.ok(&line.split(' ').collect::<Vec<_>>());
    }
    end(server, Signal::TERM);
    let storage = Storage::open(Options::new(member.spec.data_dir.join(DATABASE))).unwrap();
    let mut file = GzEncoder::new(File::create(version.join(SNAPSHOT)).unwrap(), Compression::best());
    storage.snapshot().unwrap().write_to(&mut file).unwrap();
    file.finish().unwrap();
    storage.close().unwrap();

    let server = member.start_with(&["--backend-batch-interval=1h"]);
    assert_eq!(as_user(&member, "root:root-password").ok(&["put", "app/last", "x"]), "OK\n");
    fs::write(version.join(EXPECTED), describe(&member)).unwrap();
    end(server, Signal::KILL);
    let options = ["--create", "--sparse", "--owner=0", "--group=0", "--numeric-owner"];
    tar(&member.spec.data_dir, &options, &version.join(DIRECTORY), &["member"]);
}

fn end(server: Server, signal: Signal) {
    server.signal(signal);
    let _ended = server.wait();
}

/// Returns a stopped member with the data directory of a version.
pub(crate) fn unpack(version: &Path) -> SingleMember {
    let member = SingleMember::new();
    fs::create_dir(&member.spec.data_dir).unwrap();
    tar(&member.spec.data_dir, &["--extract"], &version.join(DIRECTORY), &[]);
    member
}

/// Starts the member, and compares its data with that of the version.
pub(crate) fn check(member: &SingleMember, version: &Path) {
    let _server = member.start();
    let expected = fs::read_to_string(version.join(EXPECTED)).unwrap();
    assert_eq!(describe(member), expected, "{}", version.display());
    // The v2 API is closed while authentication is enabled.
    assert_eq!(as_user(member, "root:root-password").ok(&["auth", "disable"]), "Authentication Disabled\n");
    let v2 = send("GET", &format!("{}/v2/keys/old/key", member.spec.client_url()), None);
    assert_eq!(v2.json()["node"]["value"], "v2");
}

#[test]
fn the_directories_and_peer_snapshots_of_all_versions_open() {
    if is_go_3_4() {
        eprintln!("NOT TESTED: the data is that of this server");
        return;
    }
    if let Some(name) = std::env::var_os("ETCD_IT_WRITE_OLD_DATA") {
        write(&versions().join(name));
    }
    let versions: Vec<_> = fs::read_dir(versions()).unwrap().map(|entry| entry.unwrap().path()).collect();
    assert!(!versions.is_empty());
    for (version, is_received) in versions.iter().flat_map(|version| [(version, false), (version, true)]) {
        let member = unpack(version);
        if is_received {
            let database = member.spec.data_dir.join(DATABASE);
            fs::remove_file(&database).unwrap();
            let mut sent = GzDecoder::new(File::open(version.join(SNAPSHOT)).unwrap());
            // Only a database of Go's etcd needs the metadata.
            etcd_snapshot::receive(
                &database,
                &SnapshotMetadata::default(),
                etcd_storage::Compression::Zstd,
                &mut sent,
            )
            .unwrap();
        }
        check(&member, version);
    }
}
