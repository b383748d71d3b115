//! Each alert fires in a real failure of real members, and not before.

use std::collections::BTreeSet;
use std::io::Write as _;
use std::net::TcpStream;
use std::path::Path;
use std::time::Duration;

use etcd_it::{
    Ctl, DEADLINE, Scratch, Server, TestCluster, cluster, has_failpoints, is_go_3_4, runtime, server, start,
};
use etcd_testkit::{Leaf, MemberSpec, wait_until};

use super::disk_failures::{
    a_copy_is_started, a_member_is_repaired, a_member_is_repaired_twice, a_scrub_hangs, no_peer_has_a_copy,
    the_disk_is_full,
};
use super::prometheus::{Alert, Fired, rules};
use crate::load::{connect, give_up_puts, put_many, urls_without, wait_for_snapshot};
use crate::single_member::SingleMember;
use crate::tls::material::secure_member;

/// Defines a test for each alert, and the list of these alerts.
macro_rules! tests {
    ($($alert:literal: $failure:ident,)+) => {
        const TESTED: &[&str] = &[$($alert),+];

        mod an_alert_fires_if {
            $(#[test]
            fn $failure() {
                super::run($alert, super::$failure);
            })+
        }
    };
}

tests! {
    "EtcdQuorumLost": the_quorum_is_lost,
    "EtcdNoLeader": a_member_is_cut_off,
    "EtcdMemberDown": a_member_is_killed,
    "EtcdClusterBelowSize": members_of_a_larger_size_do_not_start,
    "EtcdLeaderChangesOften": the_leader_changes,
    "EtcdAlarmRaised": the_database_is_full,
    "EtcdDatabaseNearlyFull": the_database_is_nearly_full,
    "EtcdCorruptionFound": a_member_is_repaired,
    "EtcdRepairWaits": no_peer_has_a_copy,
    "EtcdRepairedOften": a_member_is_repaired_twice,
    "EtcdScrubOverdue": a_scrub_hangs,
    "EtcdDiskFull": the_disk_is_full,
    "EtcdDuplicateMemberId": a_copy_is_started,
    "EtcdLogSyncSlow": the_disk_is_slow,
    "EtcdPeerSlow": the_network_is_slow,
    "EtcdProposalsFail": writes_time_out,
    "EtcdMemberLags": a_member_lags,
    "EtcdFileDescriptorsLow": clients_leave_connections_open,
    "EtcdCertificateEndsSoon": a_certificate_ends_soon,
    "EtcdNoBackup": only_members_get_snapshots,
}

/// The alerts whose failures are made with a failpoint.
const NEED_FAILPOINTS: [&str; 2] = ["EtcdLogSyncSlow", "EtcdDiskFull"];

const QUOTA: i64 = 4 << 20;

#[test]
fn every_alert_has_a_failure() {
    let rules = rules();
    let alerts: BTreeSet<_> = rules.iter().filter_map(|rule| rule["alert"].as_str()).collect();
    assert_eq!(alerts, TESTED.iter().copied().collect());
}

fn run(name: &str, failure: fn(Alert) -> Fired) {
    if is_go_3_4() {
        eprintln!("NOT TESTED: {name}: the alerts are for this server");
    } else if (!NEED_FAILPOINTS.contains(&name) || has_failpoints())
        && let Some(alert) = Alert::named(name)
    {
        failure(alert);
    }
}

pub(super) fn specs(cluster: &TestCluster) -> Vec<MemberSpec> {
    cluster.members().iter().map(|member| member.spec().clone()).collect()
}

/// Writes a few small values.
fn write(urls: &[String]) {
    put_many(&runtime(), urls, "key", 10, 10);
}

fn the_quorum_is_lost(alert: Alert) -> Fired {
    let mut cluster = start(cluster(3).argument("--election-timeout=1000"));
    cluster.kill(0).unwrap();
    let quiet = alert.wait_until_quiet(specs(&cluster), || {});
    cluster.kill(1).unwrap();
    quiet.fires(None, || {})
}

fn a_member_is_cut_off(alert: Alert) -> Fired {
    let mut cluster = start(cluster(3).with_network().argument("--election-timeout=1000"));
    let quiet = alert.wait_until_quiet(specs(&cluster), || {});
    cluster.isolate(1).unwrap();
    quiet.fires(Some(1), || {})
}

fn a_member_is_killed(alert: Alert) -> Fired {
    let mut cluster = start(cluster(1));
    let quiet = alert.wait_until_quiet(specs(&cluster), || {});
    cluster.kill(0).unwrap();
    quiet.fires(Some(0), || {})
}

fn members_of_a_larger_size_do_not_start(alert: Alert) -> Fired {
    let lone = SingleMember::new();
    let file = lone.scratch.join("size");
    std::fs::write(&file, "1").unwrap();
    let _member = lone.start_with(&[&format!("--cluster-size-file={}", file.display())]);
    let quiet = alert.wait_until_quiet(vec![lone.spec.clone()], || {});
    std::fs::write(&file, "3").unwrap();
    quiet.fires(None, || {})
}

fn the_leader_changes(alert: Alert) -> Fired {
    let mut cluster = start(cluster(3).argument("--election-timeout=1000"));
    let quiet = alert.wait_until_quiet(specs(&cluster), || {});
    let leader = cluster.wait_for_leader().unwrap();
    cluster.kill(leader).unwrap();
    quiet.fires(None, || {})
}

fn the_database_is_full(alert: Alert) -> Fired {
    let cluster = start(cluster(1).argument(format!("--quota-backend-bytes={QUOTA}")));
    let urls = cluster.client_urls();
    let quiet = alert.wait_until_quiet(specs(&cluster), || write(&urls));
    runtime().block_on(async {
        let mut client = connect(&urls[0]).await;
        while client.put("large", vec![7; 256 << 10], None).await.is_ok() {}
    });
    quiet.fires(None, || {})
}

/// The alert must fire while the member still accepts writes.
fn the_database_is_nearly_full(alert: Alert) -> Fired {
    let cluster = start(cluster(1).argument(format!("--quota-backend-bytes={QUOTA}")));
    let urls = cluster.client_urls();
    let quiet = alert.wait_until_quiet(specs(&cluster), || write(&urls));
    let runtime = runtime();
    let mut client = runtime.block_on(connect(&urls[0]));
    let mut size = 0;
    while size < QUOTA * 85 / 100 {
        const STEP: i64 = QUOTA / 20;
        runtime.block_on(client.put("large", vec![7; STEP as usize], None)).unwrap();
        // The size changes with the next commit. More writes before that could exceed the quota.
        let grown = wait_until("the database to grow", DEADLINE, || {
            let now = runtime.block_on(client.status()).unwrap().db_size();
            if now > size + STEP / 2 { Ok(now) } else { Err(now.to_string()) }
        });
        size = grown.unwrap();
    }
    quiet.fires(Some(0), || write(&urls))
}

fn the_disk_is_slow(alert: Alert) -> Fired {
    let cluster = start(cluster(1));
    let urls = cluster.client_urls();
    let quiet = alert.wait_until_quiet(specs(&cluster), || write(&urls));
    cluster.member(0).failpoints().set("walBeforeSync", r#"sleep("150ms")"#).unwrap();
    quiet.fires(Some(0), || write(&urls))
}

fn the_network_is_slow(alert: Alert) -> Fired {
    let cluster = start(cluster(2).with_network().argument("--election-timeout=1000"));
    let quiet = alert.wait_until_quiet(specs(&cluster), || {});
    cluster.set_latency(Duration::from_millis(120));
    quiet.fires(Some(0), || {})
}

fn writes_time_out(alert: Alert) -> Fired {
    let mut cluster = start(cluster(2));
    let urls = urls_without(&cluster, 1);
    let quiet = alert.wait_until_quiet(specs(&cluster), || write(&urls));
    cluster.kill(1).unwrap();
    quiet.fires(Some(0), || give_up_puts(&urls[0], 10))
}

fn a_member_lags(alert: Alert) -> Fired {
    let mut cluster = start(cluster(3).with_network());
    let follower = (cluster.wait_for_leader().unwrap() + 1) % 3;
    let urls = urls_without(&cluster, follower);
    let quiet = alert.wait_until_quiet(specs(&cluster), || write(&urls));
    cluster.isolate(follower).unwrap();
    quiet.fires(Some(follower), || put_many(&runtime(), &urls, "key", 1300, 1))
}

/// The member keeps some descriptors for itself. Clients must be able to reach the threshold with the others.
fn clients_leave_connections_open(alert: Alert) -> Fired {
    let lone = SingleMember::new();
    let limited =
        ["-c".to_owned(), r#"ulimit -n 1024 && exec "$0" "$@""#.to_owned(), server().display().to_string()];
    let arguments = limited.into_iter().chain(lone.arguments());
    let mut member = Server::start_program(Path::new("/bin/sh"), &lone.scratch, arguments, &[]);
    lone.wait_for_health(&mut member);
    let quiet = alert.wait_until_quiet(vec![lone.spec.clone()], || {});
    let open = |_| {
        let mut connection = TcpStream::connect(("127.0.0.1", lone.spec.client_port)).unwrap();
        connection.write_all(b"GET /version HTTP/1.1\r\nHost: localhost\r\n\r\n").unwrap();
        connection
    };
    let _connections: Vec<_> = (0..820).map(open).collect();
    quiet.fires(Some(0), || {})
}

fn a_certificate_ends_soon(alert: Alert) -> Fired {
    let (lone, material) = secure_member();
    let _member = lone.start();
    let quiet = alert.wait_until_quiet(vec![lone.spec.clone()], || {});
    let hosts = ["127.0.0.1".to_owned()];
    material.client("infra0-client", &Leaf { hosts: &hosts, to_days: 10, ..Leaf::default() });
    quiet.fires(Some(0), || {})
}

fn only_members_get_snapshots(alert: Alert) -> Fired {
    let mut cluster =
        start(cluster(3).argument("--snapshot-count=20").argument("--snapshot-catchup-entries=5"));
    cluster.stop(2).unwrap();
    cluster.wait_for_leader().unwrap();
    let (urls, scratch) = (urls_without(&cluster, 2), Scratch::new());
    let quiet = alert.wait_until_quiet(specs(&cluster), || {
        let file = scratch.join("backup").display().to_string();
        let _said = Ctl::ours(&urls[..1]).ok(&["snapshot", "save", &file]);
        wait_for_end_of_backup(&cluster);
    });
    let write = |_: &TestCluster| put_many(&runtime(), &urls, "key", 100, 10);
    write(&cluster);
    cluster.start(2).unwrap();
    wait_for_snapshot(&mut cluster, 2, write);
    quiet.fires(None, || {})
}

/// A call may be counted after its response.
fn wait_for_end_of_backup(cluster: &TestCluster) {
    let ended = wait_until("the backup to be counted", DEADLINE, || {
        let page = cluster.member(0).probe().metrics().map_err(|error| error.to_string())?;
        let calls = |name: &str| -> f64 {
            let lines =
                page.text().lines().filter(|line| line.starts_with(name) && line.contains("\"Snapshot\""));
            lines.filter_map(|line| line.rsplit(' ').next()?.parse::<f64>().ok()).sum()
        };
        let open = calls("grpc_server_started_total") - calls("grpc_server_handled_total");
        if open == 0.0 { Ok(()) } else { Err(format!("{open} are open")) }
    });
    ended.unwrap();
}
