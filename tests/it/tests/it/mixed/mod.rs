//! Members of this server and of Go's etcd 3.5 in one cluster.

mod at_start;
mod cluster;
mod files;
mod refusals;
mod requests;
mod users;
mod writers;

use std::path::Path;
use std::process::Command;

use etcd_it::{Ctl, DEADLINE, etcdctl, etcdutl, peer_etcd, runtime, server};
use etcd_testkit::wait_until;

use crate::kill9::assert_nothing_lost;
use crate::load::put_many;
pub(crate) use cluster::Mixed;
pub(crate) use writers::Writers;

/// Returns flags to keep only a few log entries, so that new members need a snapshot. The name of the second flag has
/// changed in etcd 3.6.
fn short_logs(go: &Path, count: usize, catch_up: usize) -> Vec<String> {
    let version = Command::new(go).arg("--version").output().unwrap().stdout;
    let prefix = if version.starts_with(b"etcd Version: 3.5.") { "experimental-" } else { "" };
    vec![format!("--snapshot-count={count}"), format!("--{prefix}snapshot-catchup-entries={catch_up}")]
}

/// Runs `etcdutl convert` on a stopped member.
pub(crate) fn convert(cluster: &Mixed, index: usize, to: &str) {
    let data_dir = &cluster.spec(index).data_dir;
    let output =
        Command::new(etcdutl()).args(["convert", "--to", to, "--data-dir"]).arg(data_dir).output().unwrap();
    assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
}

#[test]
fn members_can_be_replaced_in_both_directions_under_load() {
    let Some(go) = peer_etcd() else { return };
    let (runtime, ours) = (runtime(), server());
    let mut cluster = Mixed::bootstrap(&[&go, &go, &go], &short_logs(&go, 500, 1000));
    let version = cluster.version();
    let writers = Writers::start(&runtime, cluster.urls());
    writers.wait_for_progress(2000);
    let mut old = 0;
    for program in [&ours, &go] {
        for round in 0..3 {
            let new = cluster.add(program);
            assert!(
                cluster.output(new).contains("applied snapshot"),
                "no snapshot:\n{}",
                cluster.output(new)
            );
            if round == 0 {
                // The database of this member came from the other kind of server.
                cluster.restart(new, program);
            }
            // As in `docs/migration.md`, so that the clients do not have to wait for an election.
            cluster.make_leader(new);
            cluster.remove(old);
            old += 1;
            writers.use_members(cluster.urls());
            writers.wait_for_progress(100);
            cluster.assert_equal_hashes(&runtime);
            assert_eq!(cluster.version(), version, "older members must be able to join again");
        }
    }
    let acknowledged = writers.stop(&runtime);
    cluster.assert_equal_hashes(&runtime);
    assert_nothing_lost(&runtime, &cluster.urls(), &acknowledged);
}

#[test]
fn members_can_be_converted_in_both_directions_under_load() {
    let Some(go) = peer_etcd() else { return };
    let (runtime, ours) = (runtime(), server());
    let mut cluster = Mixed::bootstrap(&[&go, &go, &go], &[]);
    let ctl = cluster.ctl();
    let lease = ctl.ok(&["lease", "grant", "10000"]);
    let lease = lease.split(' ').nth(1).unwrap();
    assert_eq!(ctl.ok(&["put", "leased", "1", "--lease", lease]), "OK\n");
    assert_eq!(ctl.ok(&["role", "add", "reader"]), "Role reader created\n");
    assert_eq!(ctl.ok(&["user", "add", "ann:secret"]), "User ann created\n");
    let _granted = ctl.ok(&["user", "grant-role", "ann", "reader"]);
    assert_eq!(ctl.ok(&["compaction", "2"]), "compacted revision 2\n");
    let members = ctl.ok(&["member", "list"]);
    let writers = Writers::start(&runtime, cluster.urls());
    for (to, program) in [("rust", &ours), ("go", &go)] {
        for index in 0..3 {
            writers.wait_for_progress(50);
            cluster.stop(index);
            writers.wait_for_progress(50);
            // This server converts the other members when it starts.
            if to == "go" || index == 0 {
                convert(&cluster, index, to);
            }
            cluster.start(index, program, "existing");
            cluster.wait_for_health(index);
            cluster.assert_equal_hashes(&runtime);
            let ctl = cluster.ctl_of(index);
            assert_eq!(ctl.ok(&["get", "leased"]), "leased\n1\n");
            assert!(ctl.ok(&["lease", "timetolive", lease, "--keys"]).contains("leased"));
            assert_eq!(ctl.ok(&["role", "list"]), "reader\n");
            assert_eq!(ctl.ok(&["user", "get", "ann"]), "User: ann\nRoles: reader\n");
            assert_eq!(ctl.ok(&["member", "list"]), members);
        }
    }
    let acknowledged = writers.stop(&runtime);
    cluster.assert_equal_hashes(&runtime);
    assert_nothing_lost(&runtime, &cluster.urls(), &acknowledged);
}

/// If this server counted more bytes for the same values, the alarm of one member would stop all writes.
#[test]
fn a_converted_member_reaches_the_quota_with_the_others() {
    let Some(go) = peer_etcd() else { return };
    let runtime = runtime();
    let mut cluster = Mixed::bootstrap(&[&go, &go, &go], &["--quota-backend-bytes=25000000".to_owned()]);
    put_many(&runtime, &cluster.urls(), "k", 2000, 9000);
    cluster.stop(0);
    convert(&cluster, 0, "rust");
    cluster.start(0, &server(), "existing");
    cluster.wait_for_health(0);
    let size = |index| {
        let status = cluster.ctl_of(index).json(&["endpoint", "status"]);
        status[0]["Status"]["dbSize"].as_u64().unwrap()
    };
    let (ours, other) = (size(0), size(1));
    assert!(ours < other + other / 10, "{ours} bytes, and {other} in Go's etcd");
    assert_eq!(cluster.ctl_of(0).ok(&["put", "a", "1"]), "OK\n");
    assert_eq!(cluster.ctl().ok(&["alarm", "list"]), "");
}

#[test]
fn a_member_that_was_killed_during_a_snapshot_can_join_later() {
    let Some(go) = peer_etcd() else { return };
    let runtime = runtime();
    let mut cluster = Mixed::bootstrap(&[&go, &go], &short_logs(&go, 500, 1000));
    put_many(&runtime, &cluster.urls(), "k", 2000, 5000);
    let new = cluster.add_to_member_list();
    let snap = cluster.spec(new).data_dir.join("member/snap");
    let receives = || {
        let mut files = std::fs::read_dir(&snap).into_iter().flatten().flatten();
        files.any(|file| file.file_name().to_string_lossy().ends_with(".snap.db"))
    };
    for _ in 0..4 {
        cluster.start(new, &server(), "existing");
        wait_until("a snapshot to arrive", DEADLINE, || {
            let is_there = receives() || matches!(cluster.probe(new).health(), Ok(true));
            if is_there { Ok(()) } else { Err("none yet".to_owned()) }
        })
        .unwrap();
        cluster.kill(new);
    }
    cluster.start(new, &server(), "existing");
    cluster.wait_for_health(new);
    cluster.assert_equal_hashes(&runtime);
}

/// A new member of another version may be unable to apply the old entries of a log.
#[test]
fn a_member_that_joins_after_the_version_was_increased_gets_a_snapshot() {
    let Some(go) = peer_etcd() else { return };
    let mut cluster = led_by_ours(&go);
    cluster.remove(0);
    let ctl = Ctl::with_program(etcdctl(), &[&cluster.spec(1).client_url()]);
    wait_until("the version to increase", DEADLINE, || {
        let _cancelled = ctl.run(&["downgrade", "cancel"]);
        let version = cluster.probe(1).version().map_err(|error| error.to_string())?.cluster;
        if version.starts_with("3.7") { Ok(()) } else { Err(version) }
    })
    .unwrap();
    let new = cluster.add(&server());
    assert!(cluster.output(new).contains("applied snapshot"), "no snapshot:\n{}", cluster.output(new));
    cluster.assert_equal_hashes(&runtime());
}

/// Starts a cluster with one member of Go's etcd and two of this server. One of the latter is the leader.
fn led_by_ours(go: &Path) -> Mixed {
    let ours = server();
    let cluster = Mixed::bootstrap(&[go, &ours, &ours], &[]);
    cluster.make_leader(1);
    cluster
}
