//! Runs the commands of `etcdctl check` to their end. The results of the checks do not matter.

use std::path::PathBuf;
use std::time::Duration;

use etcd_it::{Ctl, DEADLINE, etcdctl, peer_etcd};
use etcd_testkit::wait_until;

use crate::single_member::SingleMember;

/// The smallest load takes a minute, and no flag makes it shorter.
const LENGTH: Duration = Duration::from_secs(60);

const KEYS: &str = "/etcdctl-check-perf/";

#[test]
fn checks_end_and_delete_their_keys() {
    let go = peer_etcd().map(|etcd| etcd.with_file_name("etcdctl"));
    // Both programs run at the same time, because they mostly wait.
    std::thread::scope(|scope| {
        for program in go.into_iter().chain([etcdctl()]) {
            scope.spawn(move || check_with(program));
        }
    });
}

fn check_with(program: PathBuf) {
    let lone = SingleMember::new();
    let _server = lone.start();
    let ctl = Ctl::with_program(program, &[lone.spec.client_url()]);
    check_data_scale(&ctl);
    check_performance(&ctl);
}

fn check_data_scale(ctl: &Ctl) {
    let response = ctl.run(&["check", "datascale", "--load=s", "--auto-compact"]);
    let start = "Start data scale check for work load [10000 key-value pairs, 1024 bytes per key-value, 50 concurrent clients].";
    assert!(response.stdout.starts_with(start), "{response:?}");
    assert_eq!(response.code, Some(0), "{response:?}");
    assert!(response.stdout.contains("PASS: Approximate system memory used : "), "{response:?}");
    assert!(ctl.ok(&["get", "/etcdctl-check-datascale/", "--prefix", "--keys-only"]).is_empty());
}

fn check_performance(ctl: &Ctl) {
    let check = ctl.spawn(&["check", "perf", "--load=s", "--auto-compact", "--auto-defrag"]);
    wait_until("the check's keys", DEADLINE, || {
        let keys = ctl.ok(&["get", KEYS, "--prefix", "--keys-only", "--limit=3"]);
        if keys.lines().count() > 4 { Ok(()) } else { Err(keys) }
    })
    .unwrap();
    let (code, printed) = check.wait(LENGTH + 2 * DEADLINE);

    // The progress bar comes first. It is redrawn on one line.
    let lines: Vec<&str> = printed.split(['\n', '\r']).map(str::trim_end).collect();
    let verdict = |what: &str| {
        // Not all verdicts begin with `PASS: ` or `FAIL: `.
        let of = |line: &&&str| {
            let line = line.strip_prefix("PASS: ").or_else(|| line.strip_prefix("FAIL: ")).unwrap_or(line);
            line.starts_with(what)
        };
        assert_eq!(lines.iter().filter(of).count(), 1, "{what}: {printed}");
    };
    ["Throughput ", "Slowest request took ", "Stddev "].into_iter().for_each(verdict);
    for line in lines.iter().filter(|line| line.contains("ERROR(")) {
        // A very slow machine may have this error. No other error is allowed.
        assert!(line.contains("etcdserver: request timed out"), "{printed}");
    }
    let passed = lines.contains(&"PASS");
    assert_eq!((code, lines.contains(&"FAIL")), (Some(i32::from(!passed)), !passed), "{printed}");

    assert!(ctl.ok(&["get", KEYS, "--prefix", "--keys-only"]).is_empty(), "it deletes its keys");
    let status = ctl.json(&["endpoint", "status"]);
    let revision = status[0]["Status"]["header"]["revision"].as_i64().unwrap();
    assert!(revision > 100, "it has written many keys: {status}");
    let compacted = ctl.error(&["get", KEYS, &format!("--rev={}", revision - 1)]);
    assert_eq!(compacted, "etcdserver: mvcc: required revision has been compacted");
    assert_eq!(ctl.ok(&["alarm", "list"]), "");
}
