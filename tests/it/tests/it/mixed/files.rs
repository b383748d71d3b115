//! Backups and data directories that go from one kind of server to the other.

use std::path::Path;
use std::process::Command;

use etcd_it::{Ctl, etcdutl, hash_kv, peer_etcd, runtime, server};
use etcd_testkit::Signal;

use crate::load::put_many;
use crate::single_member::SingleMember;

pub(super) fn run(program: &Path, arguments: &[&str]) -> String {
    let output = Command::new(program).args(arguments).output().unwrap();
    assert!(output.status.success(), "{arguments:?}: {}", String::from_utf8_lossy(&output.stderr));
    String::from_utf8(output.stdout).unwrap()
}

/// Makes a new member of a backup.
pub(super) fn restore(tool: &Path, lone: &SingleMember, backup: &str, data_dir: &str, more: &[&str]) {
    let (name, peer_url) = (&lone.spec.name, lone.spec.peer_url());
    let initial = format!("{name}={peer_url}");
    let place = ["snapshot", "restore", backup, "--data-dir", data_dir, "--name", name];
    let cluster = ["--initial-cluster", &initial, "--initial-advertise-peer-urls", &peer_url];
    let _restored = run(tool, &[&place[..], &cluster, more].concat());
}

/// Writes keys with small and large values and some history.
fn fill(lone: &SingleMember, ctl: &Ctl) {
    let urls = [lone.spec.client_url()];
    for (prefix, count, size) in
        [("empty", 20, 0), ("small", 300, 100), ("page", 50, 4096), ("large", 5, 1_500_000)]
    {
        put_many(&runtime(), &urls, prefix, count, size);
    }
    assert_eq!(ctl.ok(&["del", "small/1", "small/2"]), "111\n");
    assert_eq!(ctl.ok(&["compaction", "--physical", "100"]), "compacted revision 100\n");
}

#[test]
fn a_backup_goes_from_each_kind_to_the_other() {
    let Some(go) = peer_etcd() else { return };
    let (runtime, ours, gos_tool) = (runtime(), server(), go.with_file_name("etcdutl"));
    for (from, to, tool) in [(&go, &ours, etcdutl()), (&ours, &go, gos_tool.clone())] {
        let lone = SingleMember::new();
        let running = lone.start_program(from);
        let url = lone.spec.client_url();
        let ctl = Ctl::with_program(go.with_file_name("etcdctl"), &[&url]);
        fill(&lone, &ctl);
        let backup = lone.scratch.text("backup.db");
        let _saved = ctl.ok(&["snapshot", "save", &backup]);
        let hash = runtime.block_on(hash_kv(url.clone(), 0)).unwrap();
        drop(running);
        // Both tools check all pages, and find the same sum.
        let sums = [&gos_tool, &etcdutl()].map(|tool| {
            let status = run(tool, &["snapshot", "status", &backup]);
            status.split(',').next().unwrap_or_default().to_owned()
        });
        assert_eq!(sums[0], sums[1]);

        let plain = lone.scratch.text("plain");
        restore(&tool, &lone, &backup, &plain, &[]);
        let running = lone.start_program_with(to, &["--data-dir", &plain]);
        assert_eq!(runtime.block_on(hash_kv(url.clone(), 0)).unwrap(), hash);
        drop(running);

        let raised = lone.scratch.text("raised");
        restore(&tool, &lone, &backup, &raised, &["--bump-revision=1000000", "--mark-compacted"]);
        let running = lone.start_program_with(to, &["--data-dir", &raised]);
        let ctl = Ctl::with_program(go.with_file_name("etcdctl"), &[&url]);
        assert_eq!(ctl.ok(&["get", "page/7", "--print-value-only"]).trim_end().len(), 4096);
        let hash = runtime.block_on(hash_kv(url.clone(), 0)).unwrap();
        assert!(hash.revision > 1_000_000, "{hash:?}");
        running.signal(Signal::TERM);
        let _ended = running.wait();

        // Convert back. A cluster that was restored here has version 3.7, so lower it.
        let kind: &[&str] = if *from == go { &["--to=go", "--target-version=3.5"] } else { &["--to=rust"] };
        let _converted = run(&etcdutl(), &[&["convert", "--data-dir", &raised], kind].concat());
        let _running = lone.start_program_with(from, &["--data-dir", &raised]);
        assert_eq!(runtime.block_on(hash_kv(url, 0)).unwrap(), hash);
    }
}

#[test]
fn a_database_that_was_copied_from_a_running_go_etcd_is_restored() {
    let Some(go) = peer_etcd() else { return };
    let (runtime, lone) = (runtime(), SingleMember::new());
    let running = lone.start_program(&go);
    let url = lone.spec.client_url();
    let ctl = Ctl::with_program(go.with_file_name("etcdctl"), &[&url]);
    fill(&lone, &ctl);
    let hash = runtime.block_on(hash_kv(url.clone(), 0)).unwrap();
    // A backup commits the last writes to the file. The pause keeps the file unchanged during the copy.
    let _saved = ctl.ok(&["snapshot", "save", &lone.scratch.text("unused.db")]);
    running.signal(Signal::STOP);
    let database = lone.scratch.join("copy.db");
    std::fs::copy(lone.spec.data_dir.join("member/snap/db"), &database).unwrap();
    drop(running);
    let _smaller =
        run(&go.with_file_name("etcdutl"), &["defrag", "--data-dir", lone.spec.data_dir.to_str().unwrap()]);
    for (name, database) in
        [("copied", database), ("defragmented", lone.spec.data_dir.join("member/snap/db"))]
    {
        let restored = lone.scratch.text(name);
        restore(&etcdutl(), &lone, database.to_str().unwrap(), &restored, &["--skip-hash-check"]);
        let _smaller = run(&etcdutl(), &["defrag", "--data-dir", &restored]);
        let _running = lone.start_program_with(&server(), &["--data-dir", &restored]);
        assert_eq!(runtime.block_on(hash_kv(url.clone(), 0)).unwrap(), hash, "{name}");
    }
}
