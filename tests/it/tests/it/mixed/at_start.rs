//! This server is started on the data directory of Go's etcd.

use std::collections::BTreeMap;
use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;

use etcd_it::{Ctl, Server, debian_etcd, etcdutl, foreign, hash_kv, peer_etcd, runtime, server};
use etcd_testkit::Signal;

use super::files::{restore, run};
use crate::load::put_many;
use crate::single_member::SingleMember;

fn ctl(lone: &SingleMember) -> Ctl {
    Ctl::ours(&[lone.spec.client_url()])
}

fn stop(server: Server) {
    server.signal(Signal::TERM);
    let _ended = server.wait();
}

/// Returns the content of all files below a directory.
fn tree(directory: &Path) -> BTreeMap<PathBuf, Vec<u8>> {
    let paths = fs::read_dir(directory).unwrap().map(|entry| entry.unwrap().path());
    let below = |path: PathBuf| {
        if path.is_dir() { tree(&path) } else { [(path.clone(), fs::read(path).unwrap())].into() }
    };
    paths.flat_map(below).collect()
}

/// Returns the exit code and both outputs of `etcd config check`.
fn config_check(lone: &SingleMember, more: &[&str]) -> (Option<i32>, String) {
    let arguments = [vec!["config".to_owned(), "check".to_owned()], lone.with(more)].concat();
    let ended = Server::start(&lone.scratch, arguments).wait();
    (ended.code, ended.stdout + &ended.stderr)
}

/// Checks that a start and `etcd config check` refuse the member with this text, and change nothing.
#[track_caller]
fn check_refusal(lone: &SingleMember, more: &[&str], text: &str) {
    let before = tree(&lone.spec.data_dir);
    let ended = Server::start(&lone.scratch, lone.with(more)).wait();
    let line = ended.human_lines().concat();
    assert!(ended.code == Some(1) && line.contains(text), "{ended:?}");
    let (code, output) = config_check(lone, more);
    assert!(code == Some(1) && output.contains(&line), "{output}");
    assert!(before == tree(&lone.spec.data_dir));
}

#[test]
fn a_killed_member_is_converted_and_its_original_cannot_be_started() {
    let Some(go) = peer_etcd() else { return };
    let (lone, runtime) = (SingleMember::new(), runtime());
    let (url, data_dir, wal) = (lone.spec.client_url(), &lone.spec.data_dir, lone.scratch.text("wal"));
    let flags = ["--wal-dir", &wal, "--snapshot-count=20"];
    let running = lone.start_program_with(&go, &flags);
    put_many(&runtime, std::slice::from_ref(&url), "k", 70, 100);
    let hash = || runtime.block_on(hash_kv(url.clone(), 0)).unwrap();
    let before = hash();
    // Meanwhile, the files do not change.
    running.signal(Signal::STOP);
    let (code, output) = config_check(&lone, &flags);
    assert!(code == Some(0) && output.contains("A start will convert it"), "{output}");
    assert!(output.contains("Go's etcd is running with this directory"), "{output}");
    let other = SingleMember::new();
    let place = ["--data-dir", data_dir.to_str().unwrap(), "--wal-dir", &wal];
    let ended = Server::start(&other.scratch, other.with(&place)).wait();
    assert!(ended.human_lines().concat().contains("is in use by another program"), "{ended:?}");
    drop(running);
    check_refusal(&lone, &["--wal-dir", &wal, "--convert-data-dir=false"], "it is one of Go's etcd");
    check_refusal(&lone, &[], "there is a database, but no log");

    let running = lone.start_with(&flags);
    assert_eq!(hash(), before);
    let way_back = format!("etcdutl convert --to=go --data-dir={} --wal-dir={wal}", data_dir.display());
    assert!(running.output().contains(&way_back), "{}", running.output());
    assert_eq!(ctl(&lone).ok(&["put", "later", "1"]), "OK\n");
    let before = hash();
    drop(running);

    let kept = fs::read_dir(data_dir).unwrap().map(|entry| entry.unwrap().path());
    let kept = kept.filter(|path| !path.ends_with("member")).collect::<Vec<_>>();
    assert_eq!(kept.len(), 1);
    fs::create_dir(&other.spec.data_dir).unwrap();
    fs::rename(&kept[0], other.spec.data_dir.join("member")).unwrap();
    check_refusal(&other, &[], "must not be started");
    let ended = Server::start_program(&go, &other.scratch, other.arguments(), &[]).wait();
    assert!(ended.code == Some(1) && ended.stderr.contains("do-not-start.wal: is a directory"), "{ended:?}");

    let _converted = run(&etcdutl(), &way_back.split(' ').skip(1).collect::<Vec<_>>());
    let _running = lone.start_program_with(&go, &flags);
    assert_eq!(hash(), before);
}

#[test]
fn a_member_that_gos_etcdutl_has_restored_is_converted() {
    let (Some(go), Some(old)) = (peer_etcd(), debian_etcd()) else { return };
    let lone = SingleMember::new();
    let running = lone.start_program(&old);
    let (ctl, backup) = (ctl(&lone), lone.scratch.text("backup.db"));
    assert_eq!(ctl.ok(&["put", "a", "1"]), "OK\n");
    let _saved = ctl.ok(&["snapshot", "save", &backup]);
    stop(running);
    check_refusal(&lone, &[], "etcd 3.4 or older");

    let restored = lone.scratch.text("restored");
    restore(&go.with_file_name("etcdutl"), &lone, &backup, &restored, &["--initial-cluster-token=new"]);
    let _running = lone.start_with(&["--data-dir", &restored]);
    assert_eq!(ctl.ok(&["get", "a"]), "a\n1\n");
    assert_eq!(ctl.ok(&["put", "b", "2"]), "OK\n");
}

#[test]
fn a_member_with_v2_keys_is_refused_until_they_are_deleted() {
    let Some(go) = peer_etcd() else { return };
    let lone = SingleMember::new();
    let ctl = Ctl::with_program(go.with_file_name("etcdctl"), &[lone.spec.client_url()]);
    let running = lone.start_program_with(&go, &["--enable-v2", "--snapshot-count=5"]);
    let _set = ctl.v2().ok(&["set", "/old/key", "1"]);
    // Afterwards, the key is only in the `.snap` file.
    put_many(&runtime(), &[lone.spec.client_url()], "k", 20, 1);
    stop(running);
    check_refusal(&lone, &[], "keys of the v2 API, such as \"/old\"");

    let running = lone.start_program_with(&go, &["--enable-v2"]);
    let _removed = ctl.v2().ok(&["rm", "--recursive", "/old"]);
    stop(running);
    let _running = lone.start();
}

/// Each directory is a file system of its own, in a mount namespace.
#[test]
fn mount_points_are_converted_if_they_have_enough_space() {
    let (Some(go), Some(unshare)) = (peer_etcd(), foreign("unshare")) else { return };
    if !Command::new(&unshare).args(["--mount", "true"]).status().unwrap().success() {
        etcd_it::skip("mount namespaces cannot be created");
        return;
    }
    let lone = SingleMember::new();
    let running = lone.start_program(&go);
    assert_eq!(ctl(&lone).ok(&["put", "a", "1"]), "OK\n");
    stop(running);
    fs::rename(&lone.spec.data_dir, lone.scratch.join("original")).unwrap();
    let start = |root: &str, snap: &str| {
        let script = format!(
            r#"disk() {{ mkdir -p $1; mount -t tmpfs -o size=$2 tmpfs $1; }}
            disk data {root}; disk data/member 1M; disk data/member/snap {snap}; disk data/member/wal 300M
            cp -r original/member data
            exec "$0" "$@""#
        );
        let words = ["--mount", "sh", "-ec", &script, server().to_str().unwrap()].map(str::to_owned);
        Server::start_program(&unshare, &lone.scratch, [words.to_vec(), lone.arguments()].concat(), &[])
    };
    for (root, snap, full) in [("10M", "100M", "/data, but"), ("100M", "10M", "/data/member/snap, but")] {
        let ended = start(root, snap).wait();
        let line = ended.human_lines().concat();
        assert!(line.contains("the conversion needs ") && line.contains(full), "{ended:?}");
    }
    let mut running = start("100M", "100M");
    lone.wait_for_health(&mut running);
    assert_eq!(ctl(&lone).ok(&["get", "a"]), "a\n1\n");
}
