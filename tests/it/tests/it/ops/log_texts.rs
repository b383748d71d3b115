//! Log lines have the texts of etcd that alerts and scripts search for: those in `docs/logs.md`.

use std::time::Duration;

use etcd_it::{Ctl, DEADLINE, is_go_3_4, runtime};
use etcd_testkit::{Probe, Signal, wait_until};

use crate::discovery::Hosts;
use crate::load::connect;
use crate::membership::{Cluster, join};

/// Durations that every request and every entry exceeds, a log so short that another member needs a snapshot, and checks
/// that run often.
const FLAGS: &[&str] = &[
    "--warning-unary-request-duration=1ns",
    "--warning-apply-duration=1ns",
    "--snapshot-count=5",
    "--snapshot-catchup-entries=1",
    "--max-snapshots=10",
    "--bootstrap-defrag-threshold-megabytes=1000",
    "--feature-gates=CompactHashCheck=true",
    "--compact-hash-check-time=100ms",
];

/// Returns the texts in the section of `docs/logs.md` with this heading.
pub(super) fn documented_texts(heading: &str) -> Vec<&'static str> {
    let lines = include_str!("../../../../../docs/logs.md").lines();
    let section = lines.skip_while(|line| *line != heading).skip(1).take_while(|line| !line.starts_with('#'));
    section.filter_map(|line| Some(line.strip_prefix("| `")?.split_once("` |")?.0)).collect()
}

#[test]
fn events_have_the_texts_of_etcd() {
    if is_go_3_4() {
        eprintln!("NOT TESTED: texts of log lines: those of 3.4 are different");
        return;
    }
    let hosts = Hosts::new(2);
    let alone = format!("--initial-cluster=infra0={}", hosts.specs[0].peer_url());
    let mut first = hosts.start(0, &[&[&*alone], FLAGS].concat());
    hosts.wait_for_health(0, &mut first);
    let ctl = Ctl::ours(&[hosts.specs[0].client_url()]);
    for number in 0..20 {
        let _said = ctl.ok(&["put", "key", &number.to_string()]);
    }
    let _said = ctl.ok(&["compaction", "10", "--physical"]);
    let _said = ctl.ok(&["defrag"]);
    let _said = ctl.ok(&["snapshot", "save", &hosts.scratch.text("backup.db")]);

    let mut cluster = Cluster::at(hosts.specs[0].client_url());
    let id = cluster.add(&hosts.specs[1], true);
    let mut second = join(&hosts, 1, &[0]);
    let _members = cluster.promote(id);
    hosts.wait_for_health(1, &mut second);
    first.wait_for_output("finished compaction hash check");
    first.signal(Signal::TERM);
    let log = first.wait().stderr + &second.stderr();

    let texts = documented_texts("# Log lines");
    assert!(texts.len() > 20, "{texts:?}");
    let missing: Vec<&str> = texts.into_iter().filter(|text| !log.contains(text)).collect();
    assert!(missing.is_empty(), "{missing:?} are not in:\n{log}");
    let settings = log.lines().find(|line| line.contains("starting an etcd server")).unwrap_or_default();
    for setting in [
        r#""name":"infra0""#,
        r#""snapshot-count":5"#,
        r#""election-timeout":"3s""#,
        r#""v2-deprecation":"write-only""#,
    ] {
        assert!(settings.contains(setting), "{setting} is not in {settings}");
    }
}

#[test]
fn a_request_without_a_quorum_is_logged_with_the_step_that_did_not_end() {
    if is_go_3_4() {
        eprintln!("NOT TESTED: the steps of a slow request: 3.4 does not log them");
        return;
    }
    let hosts = Hosts::new(2);
    let both = format!(
        "--initial-cluster=infra0={},infra1={}",
        hosts.specs[0].peer_url(),
        hosts.specs[1].peer_url()
    );
    let (mut first, mut second) =
        (hosts.start(0, &[&both, "--warning-unary-request-duration=1ns"]), hosts.start(1, &[&both]));
    hosts.wait_for_health(0, &mut first);
    hosts.wait_for_health(1, &mut second);
    runtime().block_on(async {
        let mut client = connect(&hosts.specs[0].client_url()).await;
        second.signal(Signal::KILL);
        let _output = second.wait();
        // The client cancels the write. The server ends the reads.
        let put = tokio::time::timeout(Duration::from_secs(2), client.put("key", "value", None)).await;
        assert!(put.is_err(), "{put:?}");
        // A leader would look up the lease itself.
        let alone = wait_until("the member to have no leader", DEADLINE, || {
            match Probe::of(&hosts.specs[0]).metrics() {
                Ok(metrics) if !metrics.has_leader() => Ok(()),
                other => Err(format!("{:?}", other.err())),
            }
        });
        alone.unwrap();
        let mut leases = client.lease_client();
        let (read, lease) = tokio::join!(client.get("key", None), leases.time_to_live(1, None));
        assert!(read.is_err() && lease.is_err(), "{read:?} {lease:?}");
    });
    for (step, code) in [("proposal", "Cancelled"), ("read index", "Unavailable"), ("leader", "Unavailable")]
    {
        let step = format!(r#""waiting-for":"{step}""#);
        first.wait_for_output(&step);
        let log = first.stderr();
        assert!(log.lines().any(|line| line.contains(&step) && line.contains(code)), "{log}");
    }
}
