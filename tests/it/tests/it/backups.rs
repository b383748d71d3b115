//! Backups, and data directories that move between this server and Go's etcd.

use std::path::Path;
use std::process::Command;

use etcd_it::{Ctl, cluster, debian_etcd, etcdutl, is_go_3_4, prepare, runtime, start};
use etcd_testkit::{Signal, initial_cluster};

use crate::single_member::SingleMember;

/// Runs `etcdutl`, and returns its standard output.
fn utl(arguments: &[&str]) -> String {
    let output = Command::new(etcdutl()).args(arguments).output().unwrap();
    assert!(output.status.success(), "etcdutl {arguments:?}: {}", String::from_utf8_lossy(&output.stderr));
    String::from_utf8(output.stdout).unwrap()
}

fn text(path: &Path) -> &str {
    path.to_str().unwrap()
}

#[test]
fn a_backup_is_restored_by_the_tools_of_go_etcd() {
    let lone = SingleMember::new();
    let server = lone.start();
    let Some(ctl) = Ctl::new(&[lone.spec.client_url()]) else { return };
    let Some(go) = debian_etcd() else { return };
    for (key, value) in [("a", "1"), ("b", "2"), ("c", "3")] {
        assert_eq!(ctl.ok(&["put", key, value]), "OK\n");
    }
    assert_eq!(ctl.ok(&["del", "b"]), "1\n");
    let file = lone.scratch.join("saved.db");
    let _saved = ctl.ok(&["snapshot", "save", text(&file)]);
    let status = ctl.json(&["snapshot", "status", text(&file)]);
    assert_eq!(status["revision"], 5);
    let ours: serde_json::Value =
        serde_json::from_str(&utl(&["snapshot", "status", text(&file), "-wjson"])).unwrap();
    assert_eq!((&ours["hash"], &ours["totalKey"]), (&status["hash"], &2.into()));
    drop(server);

    let restored = lone.scratch.join("restored");
    let peer = lone.spec.peer_url();
    let arguments = [
        &format!("--data-dir={}", restored.display()),
        &format!("--name={}", lone.spec.name),
        &format!("--initial-cluster={}={peer}", lone.spec.name),
        &format!("--initial-advertise-peer-urls={peer}"),
    ];
    let arguments: Vec<_> = ["snapshot", "restore", text(&file)]
        .into_iter()
        .chain(arguments.iter().map(|argument| argument.as_str()))
        .collect();
    let _restored = ctl.ok(&arguments);
    let _server = lone.start_program_with(&go, &["--data-dir", text(&restored)]);
    assert_eq!(ctl.ok(&["get", "", "--from-key"]), "a\n1\nc\n3\n");
    assert_eq!(ctl.ok(&["put", "d", "4"]), "OK\n");
    assert_eq!(ctl.ok(&["compaction", "--physical", "6"]), "compacted revision 6\n");
}

#[test]
fn a_cluster_is_restored_from_a_backup_of_one_member() {
    if is_go_3_4() {
        eprintln!("NOT TESTED: etcdutl restores members of this server");
        return;
    }
    let source = start(cluster(1));
    let Some(ctl) = Ctl::new(&source.client_urls()) else { return };
    let lease = ctl.ok(&["lease", "grant", "1000"]);
    let lease = lease.split(' ').nth(1).unwrap();
    assert_eq!(ctl.ok(&["put", "kept", "1", "--lease", lease]), "OK\n");
    assert_eq!(ctl.ok(&["put", "kept", "2", "--lease", lease]), "OK\n");
    assert_eq!(ctl.ok(&["role", "add", "reader"]), "Role reader created\n");
    let directory = tempfile::tempdir().unwrap();
    let file = directory.path().join("saved.db");
    let _saved = ctl.ok(&["snapshot", "save", text(&file)]);
    drop(source);

    let mut restored = prepare(cluster(3));
    let specs: Vec<_> = restored.members().iter().map(|member| member.spec().clone()).collect();
    let members = initial_cluster(&specs);
    for (index, spec) in specs.iter().enumerate() {
        let peer = spec.peer_url();
        let member = ["--name", &spec.name, "--initial-advertise-peer-urls", &peer];
        let place = ["--initial-cluster", &members, "--data-dir", text(&spec.data_dir)];
        let bump = ["--bump-revision=1000", "--mark-compacted"];
        let _restored = utl(&[&["snapshot", "restore", text(&file)], &member[..], &place, &bump].concat());
        restored.start(index).unwrap();
    }
    restored.wait_for_leader().unwrap();
    let (revision, _) = restored.equal_hashes(&runtime());
    assert_eq!(revision, 1003, "two writes, and the revision bump");
    let ctl = Ctl::new(&restored.client_urls()).unwrap();
    assert_eq!(ctl.ok(&["get", "kept"]), "kept\n2\n");
    assert!(ctl.error(&["get", "kept", "--rev=2"]).ends_with("mvcc: required revision has been compacted"));
    assert!(ctl.ok(&["lease", "timetolive", lease, "--keys"]).contains("kept"));
    assert_eq!(ctl.ok(&["role", "list"]), "reader\n");
    assert_eq!(ctl.ok(&["put", "new", "1"]), "OK\n");
}

#[test]
fn a_member_of_go_etcd_goes_on_as_one_of_ours() {
    let Some(go) = debian_etcd().filter(|_| !is_go_3_4()) else { return };
    let lone = SingleMember::new();
    let server = lone.start_program(&go);
    let Some(ctl) = Ctl::new(&[lone.spec.client_url()]) else { return };
    for number in 0..50 {
        assert_eq!(ctl.ok(&["put", &format!("k{}", number % 20), "1"]), "OK\n");
    }
    assert_eq!(ctl.ok(&["compaction", "30"]), "compacted revision 30\n");
    let hash = |ctl: &Ctl| ctl.json(&["endpoint", "hashkv"])[0]["HashKV"]["hash"].clone();
    let before = hash(&ctl);
    let members = ctl.json(&["member", "list"])["members"].clone();
    // Its database is behind its log.
    drop(server);

    let data_dir = ["--data-dir", text(&lone.spec.data_dir)];
    let _converted = utl(&[&["convert", "--to=rust"], &data_dir[..]].concat());
    let server = lone.start();
    assert_eq!(hash(&ctl), before);
    assert_eq!(ctl.json(&["member", "list"])["members"], members);
    assert_eq!(ctl.ok(&["put", "ours", "1"]), "OK\n");
    let before = hash(&ctl);
    // Stop gracefully, so that the database has all entries.
    server.signal(Signal::TERM);
    let _ended = server.wait();

    // etcd 3.4 does not start from it any more, but its tool reads the database.
    let _converted = utl(&[&["convert", "--to=go"], &data_dir[..]].concat());
    let database = lone.spec.data_dir.join("member/snap/db");
    assert_eq!(ctl.json(&["snapshot", "status", text(&database)])["revision"], 52);
    let _converted = utl(&[&["convert", "--to=rust"], &data_dir[..]].concat());
    let _server = lone.start();
    assert_eq!(hash(&ctl), before);
}
