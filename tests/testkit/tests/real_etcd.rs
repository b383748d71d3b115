//! Tests the testkit with a real etcd: `ETCD_BIN`, or the one that Debian installs.

use std::path::PathBuf;

use etcd_testkit::{Cluster, ClusterError, Usage, last_lines};

/// Returns the server to test. Without one, the tests are skipped, but CI must have one.
fn etcd() -> Option<PathBuf> {
    etcd_testkit::server_binary().ok().or_else(|| etcd_testkit::foreign("etcd"))
}

#[test]
fn a_killed_leader_is_replaced_and_can_restart() {
    let Some(binary) = etcd() else { return };
    let mut cluster = Cluster::builder(binary).members(3).start().unwrap();
    let first = cluster.wait_for_leader().unwrap();
    let usage = Usage::read(cluster.member(first).pid().unwrap()).unwrap();
    assert!(usage.resident_bytes > 1 << 20, "{usage:?}");

    cluster.kill(first).unwrap();
    assert!(matches!(cluster.kill(first), Err(ClusterError::NotRunning { .. })));
    let second = cluster.wait_for_leader().unwrap();
    assert_ne!(first, second);

    cluster.start(first).unwrap();
    assert!(matches!(cluster.start(first), Err(ClusterError::Running { .. })));
    cluster.wait_for_health(first).unwrap();
    let members = cluster.member(first).probe().members().unwrap();
    let mut names: Vec<_> = members.iter().map(|member| member.name.as_str()).collect();
    names.sort_unstable();
    assert_eq!(names, ["infra0", "infra1", "infra2"]);
}

#[test]
fn a_paused_member_catches_up_and_a_stopped_one_exits() {
    let Some(binary) = etcd() else { return };
    let mut cluster = Cluster::builder(binary).members(3).start().unwrap();
    let leader = cluster.wait_for_leader().unwrap();
    cluster.pause(leader).unwrap();
    assert_ne!(cluster.wait_for_leader().unwrap(), leader);
    cluster.resume(leader).unwrap();
    cluster.wait_for_health(leader).unwrap();

    let leader = cluster.wait_for_leader().unwrap();
    let version = cluster.member(leader).probe().version().unwrap();
    assert!(version.server.starts_with("3."), "{version:?}");
    let status = cluster.stop(leader).unwrap();
    // After its clean-up, Go's etcd ends with the signal that it received. A normal exit is correct too.
    assert_ne!(std::os::unix::process::ExitStatusExt::signal(&status), Some(9), "{status}");
    cluster.wipe(leader).unwrap();
}

#[test]
fn a_member_that_cannot_start_fails_the_wait_with_its_log() {
    let Some(binary) = etcd() else { return };
    let parent = tempfile::tempdir().unwrap();
    let builder = Cluster::builder(binary).argument("--election-timeout=1").parent_directory(parent.path());
    let error = builder.start().unwrap_err().to_string();
    assert!(error.contains("infra0 exited unexpectedly"), "{error}");
    assert!(error.contains("--- infra0 ("), "{error}");
    assert!(error.contains("election-timeout"), "{error}");

    let kept: Vec<_> = std::fs::read_dir(parent.path()).unwrap().collect();
    assert_eq!(kept.len(), 1, "the directory of a failed cluster is kept");
    let log = kept[0].as_ref().unwrap().path().join("infra0.log");
    assert!(!last_lines(&log, 1).is_empty());
}
