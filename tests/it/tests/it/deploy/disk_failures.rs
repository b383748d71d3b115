//! The failures for the alerts about corruption, repairs and full disks.

use std::fs;
use std::process::Command;

use etcd_it::{Ctl, DEADLINE, Server, TestCluster, cluster, start};
use etcd_testkit::wait_until;

use super::failures::specs;
use super::prometheus::{Alert, Fired};
use crate::load::give_up_puts;
use crate::single_member::SingleMember;

const SCRUB_OFTEN: &str = "--scrub-interval=100ms";

/// Starts two members. Each knows the other one, and has completed a scrub.
fn scrubbing_pair() -> TestCluster {
    let mut cluster = start(cluster(2).argument(SCRUB_OFTEN));
    cluster.expect_corruption();
    cluster.wait_for_names();
    cluster.wait_for_metric(1, "etcd_scrub_completed_total", |count| count > 0.0);
    cluster
}

/// Deletes the database of the second member, whose scrubber notices this.
fn lose_database(cluster: &TestCluster) {
    fs::remove_file(cluster.member(1).spec().data_dir.join("member/snap/db")).unwrap();
}

fn repair(cluster: &TestCluster, count: f64) {
    lose_database(cluster);
    cluster.wait_for_metric(1, "etcd_recovery_repairs_total", |repairs| repairs == count);
}

/// Waits until `etcdctl explain` prints `words` about the second member, which is its only endpoint.
fn wait_for_explanation(cluster: &TestCluster, words: &str) {
    let ctl = Ctl::ours(&cluster.client_urls()[1..]).with_options(&["--command-timeout=1s".to_owned()]);
    let explained = wait_until("an explanation", DEADLINE, || {
        let text = String::from_utf8(ctl.output(&["explain"], "").stdout).unwrap();
        if text.contains(words) { Ok(()) } else { Err(text) }
    });
    explained.unwrap();
}

pub(super) fn a_member_is_repaired(alert: Alert) -> Fired {
    let cluster = scrubbing_pair();
    let quiet = alert.wait_until_quiet(specs(&cluster), || {});
    repair(&cluster, 1.0);
    quiet.fires(Some(1), || {})
}

pub(super) fn no_peer_has_a_copy(alert: Alert) -> Fired {
    let mut cluster = scrubbing_pair();
    cluster.kill(0).unwrap();
    let quiet = alert.wait_until_quiet(specs(&cluster), || {});
    lose_database(&cluster);
    let fired = quiet.fires(Some(1), || {});
    wait_for_explanation(&cluster, "needs a copy from a peer: no peer sends a database");
    fired
}

pub(super) fn a_member_is_repaired_twice(alert: Alert) -> Fired {
    let cluster = scrubbing_pair();
    repair(&cluster, 1.0);
    let quiet = alert.wait_until_quiet(specs(&cluster), || {});
    repair(&cluster, 2.0);
    quiet.fires(Some(1), || {})
}

/// Opening a pipe without a reader blocks, like a disk that does not respond.
pub(super) fn a_scrub_hangs(alert: Alert) -> Fired {
    let mut cluster = start(cluster(1).argument(SCRUB_OFTEN));
    let quiet = alert.wait_until_quiet(specs(&cluster), || {});
    let next_file = cluster.member(0).spec().data_dir.join("member/snap/scrubbed.unfinished");
    let created = wait_until("the name to be free", DEADLINE, || {
        let output = Command::new("mkfifo").arg(&next_file).output().unwrap();
        if output.status.success() { Ok(()) } else { Err(format!("{output:?}")) }
    });
    created.unwrap();
    let fired = quiet.fires(Some(0), || {});
    cluster.kill(0).unwrap();
    fired
}

pub(super) fn the_disk_is_full(alert: Alert) -> Fired {
    let cluster = start(cluster(1));
    let quiet = alert.wait_until_quiet(specs(&cluster), || {});
    cluster.member(0).failpoints().set("walBeforeSync", r#"1*return("no space left")"#).unwrap();
    give_up_puts(&cluster.client_urls()[0], 1);
    quiet.fires(Some(0), || {})
}

pub(super) fn a_copy_is_started(alert: Alert) -> Fired {
    let (mut cluster, copy) = (start(cluster(2)), SingleMember::new());
    cluster.wait_for_names();
    cluster.stop(1).unwrap();
    let directories = [&cluster.member(1).spec().data_dir, &copy.spec.data_dir];
    assert!(Command::new("cp").arg("-a").args(directories).status().unwrap().success());
    cluster.start(1).unwrap();
    cluster.wait_for_health(1).unwrap();
    let quiet = alert.wait_until_quiet(specs(&cluster), || {});
    let _copy = Server::start(&copy.scratch, copy.arguments());
    quiet.fires(Some(1), || {})
}
