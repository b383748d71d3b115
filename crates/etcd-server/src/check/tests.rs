use std::time::Duration;

use etcd_config::{Config, Invocation};

use super::disk::MeasuredDisk;
use super::*;

/// A complete configuration of a member. Tests override these lines.
const BASE: &[(&str, &str)] = &[
    ("name", "infra0"),
    ("listen-peer-urls", "http://127.0.0.1:2380"),
    ("initial-advertise-peer-urls", "http://127.0.0.1:2380"),
    ("listen-client-urls", "http://127.0.0.1:2379"),
    ("advertise-client-urls", "http://127.0.0.1:2379"),
    ("initial-cluster", "infra0=http://127.0.0.1:2380"),
];

/// Checks a configuration file with the lines of [`BASE`] and `lines`. `-key` removes a line of the base.
async fn check_file(lines: &str) -> Report {
    let directory = tempfile::tempdir().unwrap();
    let is_set =
        |key: &str| lines.lines().any(|line| line.trim_start_matches('-').split(':').next() == Some(key));
    let mut text = format!("data-dir: {}\n", directory.path().join("data").display());
    for (key, value) in BASE.iter().filter(|(key, _)| !is_set(key)) {
        text += &format!("{key}: {value}\n");
    }
    text.extend(lines.lines().filter(|line| !line.starts_with('-')).map(|line| format!("{line}\n")));
    let file = directory.path().join("etcd.yml");
    std::fs::write(&file, text).unwrap();
    let report = check([format!("--config-file={}", file.display()).into()], []).await.unwrap();
    assert!(!directory.path().join("data").exists(), "a check leaves nothing behind");
    report
}

#[tokio::test]
async fn a_good_file_has_no_mistake() {
    let report = check_file("heartbeat-interval: 150").await;
    assert_eq!((report.errors.as_str(), report.exit_code), ("", 0));
    assert!(report.output.contains("A member would start with this configuration."), "{}", report.output);
    let line = report.output.lines().find(|line| line.starts_with("heartbeat-interval ")).unwrap();
    assert!(line.ends_with("/etcd.yml  150"), "{line}");
}

/// Frequent errors of operators, with the error text of a start.
#[tokio::test]
async fn every_mistake_in_a_file_is_found() {
    for (lines, expected) in [
        ("name: infra1", r#"couldn't find local name "infra1" in the initial cluster configuration"#),
        (
            "listen-peer-urls: https://127.0.0.1:2380",
            "cannot listen on TLS for 127.0.0.1:2380: KeyFile and CertFile are not presented",
        ),
        (
            "initial-cluster: infra0=http://127.0.1.10:2380",
            "--initial-cluster has infra0=http://127.0.1.10:2380 but missing from --initial-advertise-peer-urls=http://127.0.0.1:2380",
        ),
        (
            "initial-advertise-peer-urls: http://127.0.0.1:2380,http://127.0.1.20:2380",
            "--initial-advertise-peer-urls has http://127.0.1.20:2380 but missing from --initial-cluster=",
        ),
        ("initial-cluster: infra0=http://127.0.0.1:2380,infra1=http://127.0.0.1:2380", "has duplicate url"),
        ("initial-cluster: infra0=http://127.0.0.1:2380,infra0=http://127.0.0.1:2380", "failed to resolve"),
        ("initial-cluster: infra0", "URL scheme must be http, https, unix, or unixs:"),
        ("initial-cluster: infra0=http://127.0.0.1:2380/path", "URL must not contain a path:"),
        ("initial-cluster: infra0=http://127.0.0.1", r#"URL address does not have the form "host:port":"#),
        ("initial-cluster-state: foo", r#"unexpected clusterState "foo""#),
        ("discovery-srv: example.com", "multiple discovery or bootstrap flags are set"),
        ("listen-client-urls: http://example.com:2379", "expected IP in URL for binding"),
        ("heartbeat-interval: 100\nelection-timeout: 100", "should be at least as 5 times"),
        ("election-timeout: 60000", "is too long, and should be set less than 50000ms"),
        ("auto-compaction-mode: foo", r#"unknown auto-compaction-mode "foo""#),
        ("snapshot-count: many", r#"invalid value "many" for snapshot-count"#),
        (
            "-initial-cluster\ninitial-cluster-state: existing\ndiscovery: http://127.0.0.1:9/token",
            "discovery URL should not be set when joining existing initial cluster",
        ),
        (
            "initial-cluster-state: existing\ninitial-cluster: infra7=http://127.0.0.1:2380",
            r#"couldn't find local name "infra0""#,
        ),
        ("listen-client-urls: https://127.0.0.1:2379", "must be provided for client url"),
        (
            "listen-client-urls: https://127.0.0.1:2379\nclient-transport-security:\n  key-file: /nope",
            "KeyFile and CertFile must both be present[key: /nope",
        ),
        (
            "listen-client-urls: https://127.0.0.1:2379\nclient-transport-security:\n  key-file: /nope\n  cert-file: /nope",
            "open /nope: no such file or directory",
        ),
        ("peer-transport-security:\n  trusted-ca-file: /nope", "open /nope: no such file or directory"),
        (
            "-initial-cluster\ndiscovery-config:\n  token: t",
            "both --discovery-token and --discovery-endpoints must be set",
        ),
        ("auth-token: nonsense", "nonsense"),
    ] {
        let report = check_file(lines).await;
        assert!(report.errors.contains(expected), "{lines}\n{expected}\n{}", report.errors);
        assert_eq!(report.exit_code, 1, "{lines}");
        assert!(report.errors.starts_with("etcd: "), "{}", report.errors);
    }
}

#[tokio::test]
async fn mistakes_of_all_parts_come_together() {
    let report = check_file(
        "name: infra1\nheartbeat-interval: 0\nlisten-client-urls: https://127.0.0.1:2379\nno-such-key: 1\n\
         initial-cluster: infra0=http://127.0.0.1:2380,infra2=http://127.0.0.1:2380",
    )
    .await;
    for expected in
        ["--heartbeat-interval must be >0", "local name \"infra1\"", "duplicate url", "for client url"]
    {
        assert!(report.errors.contains(expected), "{expected}\n{}", report.errors);
    }
    assert!(report.output.contains("warning: unrecognized key no-such-key"), "{}", report.output);
}

fn config(arguments: &[&str]) -> Config {
    match etcd_config::parse(arguments.iter().map(|&argument| argument.into()), []) {
        Ok(Invocation::Run(config, _)) => *config,
        other => panic!("{other:?}"),
    }
}

/// Checks that exactly one warning is found for these arguments and this disk, and that it contains `expected`.
fn check_warning(arguments: &[&str], disk: MeasuredDisk, expected: &str) {
    let warnings = warnings::find(&config(arguments), true, &disk);
    let [warning] = warnings.as_slice() else { panic!("{arguments:?}: {warnings:#?}") };
    assert!(warning.problem.contains(expected) && !warning.hint.is_empty(), "{warning:#?}");
}

#[test]
fn frequent_mistakes_cause_warnings() {
    let quick =
        MeasuredDisk { space: Some(50 << 30), is_memory: false, sync: Some(Duration::from_millis(2)) };
    assert_eq!(warnings::find(&config(&[]), true, &quick), []);
    let three = "--initial-cluster=a=http://a:1,b=http://b:1,c=http://c:1";
    let listen = "--listen-client-urls=https://0.0.0.0:2379";
    let reachable = "--advertise-client-urls=https://10.0.1.10:2379";
    assert_eq!(warnings::find(&config(&[three, listen, reachable]), true, &quick), []);

    check_warning(
        &[listen, "--advertise-client-urls=https://localhost:2379"],
        quick,
        "--advertise-client-urls is https://localhost:2379: clients on other machines would connect to",
    );
    check_warning(
        &["--listen-peer-urls=http://10.0.1.10:2380"],
        quick,
        "--initial-advertise-peer-urls is http://localhost:2380",
    );
    check_warning(
        &[listen, "--advertise-client-urls=https://0.0.0.0:2379"],
        quick,
        "not an address to connect to",
    );
    check_warning(
        &["--listen-client-urls=http://10.0.1.10:2379,http://127.0.0.1:2379", reachable],
        quick,
        "clients connect to http://10.0.1.10:2379 without TLS",
    );
    check_warning(
        &["--initial-cluster=a=http://a:1,b=http://b:1,c=http://c:1,d=http://d:1"],
        quick,
        "4 members tolerate only as many failures as 3",
    );
    check_warning(&[], MeasuredDisk { is_memory: true, ..quick }, "is in memory");
    check_warning(
        &[],
        MeasuredDisk { space: Some(1 << 30), ..quick },
        "has space for 1024 MiB, and the database may grow to 2048 MiB",
    );
    check_warning(
        &[],
        MeasuredDisk { sync: Some(Duration::from_millis(25)), ..quick },
        "one sync in ten took more than 25 ms",
    );
    // If the user has no permission for the directory, the other checks still run.
    assert_eq!(warnings::find(&config(&[]), true, &MeasuredDisk::default()), []);
}
