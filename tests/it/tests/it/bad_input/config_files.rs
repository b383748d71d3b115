//! `etcd config check` with errors in a configuration file.

use etcd_it::{Scratch, Server, is_go_3_4};

/// The settings of a valid file.
const VALID: [(&str, &str); 6] = [
    ("name", "infra0"),
    ("listen-peer-urls", "http://127.0.0.1:2380"),
    ("listen-client-urls", "http://127.0.0.1:2379"),
    ("initial-advertise-peer-urls", "http://127.0.0.1:2380"),
    ("advertise-client-urls", "http://127.0.0.1:2379"),
    ("initial-cluster", "infra0=http://127.0.0.1:2380"),
];

/// Lines that replace or complete those of the valid file, and the expected text. `-` removes a setting.
const ERRORS: &[(&str, &str)] = &[
    ("name: infra9", r#"couldn't find local name "infra9" in the initial cluster configuration"#),
    (
        "initial-cluster-state: existing\ninitial-cluster: infra7=http://127.0.0.1:2380",
        r#"couldn't find local name "infra0""#,
    ),
    (
        "listen-peer-urls: https://127.0.0.1:2380\ninitial-advertise-peer-urls: https://127.0.0.1:2380\n\
         initial-cluster: infra0=https://127.0.0.1:2380",
        "cannot listen on TLS for 127.0.0.1:2380: KeyFile and CertFile are not presented",
    ),
    (
        "initial-cluster: infra0=http://127.0.1.10:2380",
        "--initial-cluster has infra0=http://127.0.1.10:2380 but missing from --initial-advertise-peer-urls=",
    ),
    (
        "initial-advertise-peer-urls: http://127.0.0.1:2380,http://127.0.1.20:2380",
        "--initial-advertise-peer-urls has http://127.0.1.20:2380 but missing from --initial-cluster=",
    ),
    ("initial-cluster: infra0=http://127.0.0.1:2380,infra1=http://127.0.0.1:2380", "has duplicate url"),
    (
        "initial-cluster: infra0=http://127.0.0.1:2380,infra0=http://127.0.0.1:2380",
        "failed to resolve http://127.0.0.1:2380",
    ),
    ("initial-cluster: infra0", "URL scheme must be http, https, unix, or unixs:"),
    ("initial-cluster: infra0=http://127.0.0.1:2380/path", "URL must not contain a path:"),
    ("initial-cluster: infra0=http://127.0.0.1", r#"URL address does not have the form "host:port":"#),
    ("initial-cluster-state: foo", r#"unexpected clusterState "foo""#),
    ("discovery-srv: example.com", "multiple discovery or bootstrap flags are set"),
    (
        "discovery: http://127.0.0.1:9/token\ninitial-cluster: -\ninitial-cluster-state: existing",
        "discovery URL should not be set when joining existing initial cluster",
    ),
    (
        "initial-cluster: -\ndiscovery-config: { token: t }",
        "both --discovery-token and --discovery-endpoints must be set",
    ),
    ("listen-client-urls: http://example.com:2379", "expected IP in URL for binding"),
    ("election-timeout: 100\nheartbeat-interval: 100", "should be at least as 5 times"),
    ("election-timeout: 60000", "is too long, and should be set less than 50000ms"),
    ("auto-compaction-mode: foo", r#"unknown auto-compaction-mode "foo""#),
    ("listen-client-urls: https://127.0.0.1:2379", "must be provided for client url https://127.0.0.1:2379"),
    (
        "listen-client-urls: https://127.0.0.1:2379\nclient-transport-security: { key-file: /no.key }",
        "KeyFile and CertFile must both be present[key: /no.key, cert: ]",
    ),
    (
        "listen-client-urls: https://127.0.0.1:2379\n\
         client-transport-security: { key-file: /no.key, cert-file: /no.crt }",
        "open /no.crt: no such file or directory",
    ),
    (
        "listen-client-urls: https://127.0.0.1:2379\n\
         client-transport-security: { auto-tls: true, trusted-ca-file: /no.ca }",
        "open /no.ca: no such file or directory",
    ),
];

/// Returns the valid file with these changes.
fn file(changes: &str) -> String {
    let changed = |name: &str| changes.lines().any(|line| line.starts_with(&format!("{name}: ")));
    let kept =
        VALID.iter().filter(|(name, _)| !changed(name)).map(|(name, value)| format!("{name}: {value}"));
    let new = changes.lines().filter(|line| !line.ends_with(": -")).map(str::to_owned);
    kept.chain(new).collect::<Vec<_>>().join("\n")
}

#[test]
fn every_error_in_a_file_is_found() {
    if is_go_3_4() {
        eprintln!("NOT TESTED: etcd config check: only this server has it");
        return;
    }
    let scratch = Scratch::new();
    let path = scratch.text("etcd.yaml");
    let check = |changes: &str| {
        std::fs::write(&path, format!("data-dir: {}\n{}", scratch.text("data"), file(changes))).unwrap();
        Server::start(&scratch, ["config", "check", "--config-file", &path]).wait()
    };
    assert_eq!(check("").code, Some(0));
    for (changes, message) in ERRORS {
        let ended = check(changes);
        assert_eq!(ended.code, Some(1), "{changes}: {ended:?}");
        assert!(ended.stderr.contains(message), "{changes}: {message:?} is not in:\n{}", ended.stderr);
    }
    let several = check("election-timeout: 60000\nauto-compaction-mode: foo\nname: infra9");
    assert_eq!(several.human_lines().len(), 3, "all errors are reported at once: {several:?}");
}
