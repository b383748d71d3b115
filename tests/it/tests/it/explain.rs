//! `etcdctl explain` on clusters with real problems.

use etcd_it::{Ctl, DEADLINE, TestCluster, cluster, has_failpoints, peer_etcd, runtime, start};
use etcd_testkit::{Cluster, Leaf, Security, wait_until};
use serde_json::Value;

use crate::load::put_many;
use crate::ops::raise_alarm;
use crate::single_member::SingleMember;
use crate::tls::material::{self, Material};

/// Returns the exit code, and the severity, the subject and the text of each problem. The machine of the tests can be slow at
/// times, which is not a problem here.
fn explain(ctl: &Ctl, more: &[&str]) -> (Option<i32>, Vec<String>) {
    let response = ctl.run(&[&["explain", "--write-out=json"], more].concat());
    let problems: Value =
        serde_json::from_str(&response.stdout).unwrap_or_else(|error| panic!("{error}: {response:?}"));
    let text = |problem: &Value| {
        let [severity, subject, text] =
            ["severity", "subject", "problem"].map(|field| problem[field].as_str().unwrap().to_owned());
        format!("{severity}: {subject} {text}")
    };
    let problems = problems.as_array().unwrap().iter().map(text);
    (response.code, problems.filter(|text| !text.contains("was sometimes slow")).collect())
}

/// Waits until the exit code and the problems are right. Members that do not respond within 3 s count as lost, which
/// may happen to any member on a busy machine.
fn wait_for(ctl: &Ctl, what: &str, is_right: impl Fn(Option<i32>, &[String]) -> bool) {
    let found = wait_until(what, DEADLINE, || {
        let (code, problems) = explain(ctl, &["--command-timeout=3s"]);
        if is_right(code, &problems) { Ok(()) } else { Err(format!("{code:?} {problems:?}")) }
    });
    found.unwrap_or_else(|error| panic!("{error}"));
}

/// Waits until there is exactly one problem, with this text.
fn expect(ctl: &Ctl, code: i32, expected: &str) {
    wait_for(ctl, expected, |found, problems| {
        // The disk of this machine may really be slow.
        let is_ours = |text: &&String| text.contains(expected) || !text.contains("has a slow disk");
        let problems: Vec<_> = problems.iter().filter(is_ours).collect();
        found == Some(code) && problems.len() == 1 && problems[0].contains(expected)
    });
}

fn ctl(cluster: &TestCluster) -> Ctl {
    Ctl::ours(&cluster.client_urls()[..1])
}

#[test]
fn lost_members_and_alarms_are_named() {
    let mut cluster = start(cluster(3));
    cluster.wait_for_names();
    let ctl = ctl(&cluster);
    wait_for(&ctl, "a healthy cluster", |_, problems| problems.is_empty());

    let add = ["member", "add", "late", "--peer-urls=http://127.0.0.1:1", "--learner", "--write-out=json"];
    let added = wait_until("members that are connected long enough", DEADLINE, || {
        let response = ctl.run(&add);
        serde_json::from_str::<Value>(&response.stdout).map_err(|_| response.stderr)
    });
    let added = added.unwrap_or_else(|error| panic!("{error}"));
    expect(&ctl, 1, "was added as http://127.0.0.1:1 and has never started");
    let id = format!("{:x}", added["member"]["ID"].as_u64().unwrap());
    let _said = ctl.ok(&["member", "remove", &id]);

    cluster.kill(2).unwrap();
    expect(&ctl, 1, "warning: infra2 does not respond");
    cluster.kill(1).unwrap();
    let quorum = "it needs 2 of its 3 members, and 1 can be reached";
    let is_quorum =
        |text: &String| text.starts_with("critical: the cluster accepts no writes") && text.contains(quorum);
    wait_for(&ctl, quorum, |code, problems| code == Some(2) && problems.first().is_some_and(is_quorum));
    for member in [1, 2] {
        cluster.start(member).unwrap();
    }
    for member in 0..3 {
        cluster.wait_for_health(member).unwrap();
    }

    raise_alarm(&cluster.client_urls()[0]);
    expect(&ctl, 2, "is full: the cluster accepts no writes");
}

#[test]
fn slow_members_are_named() {
    if !has_failpoints() {
        return;
    }
    let mut cluster = start(cluster(3).argument("--backend-batch-interval=100ms"));
    cluster.wait_for_names();
    let leader = cluster.wait_for_leader().unwrap();
    let slow = (leader + 1) % 3;
    let name = format!("warning: infra{slow} ");
    let failpoints = cluster.member(slow).failpoints();
    failpoints.set("beforeCommit", "sleep(100)").unwrap();
    // The speed is estimated from at least 50 writes.
    while cluster.metric(slow, "etcd_disk_backend_commit_duration_seconds_count") < 60.0 {
        put_many(&runtime(), &cluster.client_urls()[leader..=leader], "k", 200, 10);
    }
    expect(&ctl(&cluster), 1, &format!("{name}has a slow disk: most writes to the database"));

    // It applies nothing until the end of the test.
    failpoints.set("beforeApplyOneEntryNormal", "sleep(3600000)").unwrap();
    put_many(&runtime(), &cluster.client_urls()[leader..=leader], "k", 6000, 10);
    let ctl = Ctl::ours(&cluster.client_urls()[slow..=slow]);
    let is_lag = |text: &String| text.starts_with(&name) && text.ends_with(" entries behind");
    wait_for(&ctl, "the lag", |code, problems| code == Some(1) && problems.iter().any(is_lag));
}

#[test]
fn addresses_certificates_and_quotas_are_checked() {
    let mut lone = SingleMember::new();
    let material = Material::new(&lone.scratch);
    let mut certificates = material.member("infra0");
    let hosts = ["127.0.0.1".to_owned()];
    let leaf = Leaf { common_name: "infra0", hosts: &hosts, to_days: 10, ..Leaf::default() };
    certificates.client = material.client("short", &leaf);
    let options = [
        format!("--cacert={}", certificates.client_ca.display()),
        format!("--cert={}", certificates.user.cert.display()),
        format!("--key={}", certificates.user.key.display()),
    ];
    lone.spec.security = Security::Files(certificates);
    // No program listens on port 1.
    let _server = material::start(&lone, &["--advertise-client-urls=https://127.0.0.1:1"]);
    let ctl = Ctl::ours(&[lone.spec.client_url()]);
    let (code, problems) = explain(&ctl, &options.each_ref().map(String::as_str));
    assert_eq!(code, Some(1), "{problems:?}");
    assert!(
        problems.iter().any(|text| text.contains("has a certificate that expires in 9 days")),
        "{problems:?}"
    );
    assert!(problems.iter().any(|text| text.contains("infra0 advertises https://127.0.0.1:1, which cannot")));

    let full = SingleMember::new();
    let _server = full.start_with(&["--quota-backend-bytes=1000000"]);
    let ctl = Ctl::ours(&[full.spec.client_url()]);
    assert_eq!(ctl.run_with_input(&["put", "large"], &"v".repeat(850_000)).stdout, "OK\n");
    expect(&ctl, 1, "% of its 1.0 MB; at 100% the cluster accepts no writes");

    let (first, second) = (SingleMember::new(), SingleMember::new());
    let _servers = [first.start(), second.start()];
    expect(&Ctl::ours(&[first.spec.client_url(), second.spec.client_url()]), 2, "different clusters");
}

#[test]
fn missing_permissions_are_named() {
    let lone = SingleMember::new();
    let _server = lone.start();
    let ctl = Ctl::ours(&[lone.spec.client_url()]);
    for line in ["user add root:secret", "user grant-role root root", "user add other:secret", "auth enable"]
    {
        let _said = ctl.ok(&line.split(' ').collect::<Vec<_>>());
    }
    expect(&ctl, 1, "some checks need the role root");
    expect(&ctl.with_options(&["--user=other:secret".into()]), 1, "some checks need the role root");
    assert_eq!(explain(&ctl, &["--user=root:secret"]).1, <[String; 0]>::default());
}

#[test]
fn the_quota_of_go_etcd_is_checked() {
    let Some(go) = peer_etcd() else { return };
    let cluster = start(Cluster::builder(go).members(1).argument("--quota-backend-bytes=1000000"));
    let ctl = ctl(&cluster);
    assert_eq!(ctl.run_with_input(&["put", "large"], &"v".repeat(850_000)).stdout, "OK\n");
    expect(&ctl, 1, "% of its 1.0 MB");
}
