//! Unusual files, flags and variables. etcd 3.7.1 was observed to start with each of them.

use std::time::Duration;

use super::{accept, accept_file, refuse, refuse_file};
use crate::{AutoCompaction, Notice, file};

/// Checks that exactly the expected text is warned about; an empty text means no warning. The warnings about the
/// default name and directory do not count.
#[track_caller]
fn check_warning(notices: &[Notice], expected: &str) {
    let texts = notices.iter().filter(|notice| notice.is_warning()).map(ToString::to_string);
    let texts: Vec<_> =
        texts.filter(|text| !text.contains("default name") && !text.contains("data-dir")).collect();
    let is_found = texts.iter().any(|text| text.contains(expected));
    assert!(if expected.is_empty() { texts.is_empty() } else { is_found }, "{expected:?}: {texts:?}");
}

#[test]
fn keys_and_documents_are_read_like_in_etcd_3_7() {
    let (twice, after) =
        ("key name is in lines 1 and 2 of the configuration file", "after its first document");
    for (yaml, name, warning) in [
        ("name: a\nname: b\n", "b", twice),
        ("name: a\nname:\n", "default", twice),
        ("name: a\n---\n", "a", ""),
        ("%YAML 1.1\n---\nname: a\n", "a", ""),
        ("name: a\n---\nname: b\n", "a", after),
        ("name: a\n---\n: [ {\n", "a", after),
        ("name: a\n...\n@\n", "a", after),
        ("---\n---\nname: a\n", "default", after),
        ("{\"name\":\"a\"} x", "a", after),
        ("Name: a\n", "a", "key Name in the configuration file is read as name"),
        ("NAME: a\nname: b\nName: c\n", "b", "key NAME"),
        ("Name: c\nNAME: a\n", "c", "key NAME"),
        ("name: null\nName: c\n", "c", "key Name"),
        ("x: &n a\nname: *n\n", "a", "unrecognized key x"),
        ("x: &a {name: a, snapshot-count: 7}\n<<: *a\n", "a", "unrecognized key x"),
        ("name: b\n<<: {name: a}\n", "a", ""),
        ("<<: {name: a}\nname: b\n", "b", ""),
        ("<<: [{name: a},{name: b}]\n", "a", ""),
        ("1: x\ntrue: y\n1.5: z\n", "default", "unrecognized key 1.5"),
        ("client-transport-security.auto-tls: 7\n", "default", "unrecognized key client-"),
        ("name: !baz a\n", "a", ""),
        ("name: !!str 12\n", "12", ""),
        ("name: !!binary YQ==\n", "a", ""),
        ("name: nUll\n", "nUll", ""),
        ("name: oN\n", "oN", ""),
        ("name: NaN\n", "NaN", ""),
        ("name: 1:30\n", "1:30", ""),
        ("name: 2024-01-01\n", "2024-01-01", ""),
        ("\u{feff}name:\ta\t\r\n", "a", ""),
        ("# é\nname: 'a'# c\nlog-outputs: [\nstderr,\n]# c\n", "a", ""),
        ("{\n\t\"name\": \"a\",\n}\n", "a", ""),
        ("null\n", "default", ""),
    ] {
        let (config, notices) = accept_file(yaml);
        assert_eq!(config.name, name, "{yaml}");
        check_warning(&notices, warning);
    }
    let (config, _) =
        accept_file("Client-Transport-Security:\n  Auto-TLS: true\nClientTLSInfo: {CRLFile: x}\n");
    assert!(config.client_tls.auto_tls && config.client_tls.crl_file == "x");
    let (config, _) =
        accept_file("socket-options:\n  reuse-port: true\nsocket-options:\n  reuse-address: true\n");
    assert!(!config.socket_reuse_port, "a repeated group replaces the first one");
}

#[test]
fn numbers_and_booleans_are_those_of_yaml_1_1() {
    for (text, number) in [
        ("010", 8),
        ("08", 8),
        ("0x10", 16),
        ("0o17", 15),
        ("0b11", 3),
        ("1__0_", 10),
        ("+5", 5),
        ("-0", 0),
        ("1e3", 1000),
        ("1000.0", 1000),
        ("8.589934592e+09", 8 << 30),
        ("!!int '12'", 12),
        ("18446744073709551615", u64::MAX),
    ] {
        assert_eq!(accept_file(&format!("snapshot-count: {text}")).0.snapshot_count, number, "{text}");
    }
    for text in ["1.5", "1e30", "inf", "-1"] {
        assert!(refuse_file(&format!("snapshot-count: {text}")).errors[0].starts_with("invalid value"));
    }
    for text in ["no", "Off", "n"] {
        assert!(!accept_file(&format!("pre-vote: {text}")).0.pre_vote, "{text}");
    }
}

#[test]
fn empty_values_in_a_file_mean_the_default() {
    let (config, _) = accept_file(
        "cors: ''\nhost-whitelist: ''\nlog-outputs: [null]\nauto-compaction-retention: ''\n\
         self-signed-cert-validity: 0\npeer-transport-security: {auto-tls: true}\ndiscovery-srv-name: x\n",
    );
    assert_eq!(config.auto_compaction(), Ok(AutoCompaction::Off));
    assert_eq!(config.self_signed_cert_validity, 1);
    assert_eq!(config.initial_cluster, "default=http://localhost:2380");
    assert_eq!([config.cors, config.host_whitelist, config.log_outputs], [["*"], ["*"], ["default"]]);
    let (config, _) =
        accept_file("discovery-srv: a.example\ninitial-cluster: default=http://localhost:2380\n");
    assert_eq!(config.initial_cluster, "");
}

#[test]
fn a_file_can_be_in_utf_16() {
    for bytes in [&b"\xff\xfea\0:\0"[..], b"\xfe\xff\0a\0:"] {
        assert_eq!(file::decode(bytes.to_vec()).as_deref(), Some("\u{feff}a:"));
    }
    assert_eq!(file::decode(b"\xff\xfea".to_vec()), None);
    assert_eq!(file::decode(b"caf\xe9".to_vec()), None);
}

#[test]
fn aliases_and_nesting_are_limited() {
    let copies = format!("a: &a {}\nb: [{}]", "x".repeat(10_000), "*a,".repeat(300));
    assert!(refuse_file(&copies).errors[0].ends_with("its aliases are too large"));
    let (open, close) = ("[".repeat(40), "]".repeat(40));
    for deep in
        [format!("a: {open}{open}{close}{close}"), format!("a: &a {open}{close}\nb: {open}*a {close}")]
    {
        assert!(refuse_file(&deep).errors[0].ends_with("nested too deeply"));
    }
}

/// etcd 3.7.1 does not know these keys and variables, so their values do not matter there.
#[test]
fn removed_settings_in_files_and_variables_never_prevent_the_start() {
    let cluster = "a=http://localhost:2380";
    for (yaml, warning) in [
        ("proxy: off", ""),
        ("proxy: on", "proxy is ignored, as in etcd 3.7"),
        ("experimental-enable-v2v3: x", "experimental-enable-v2v3 is ignored"),
        ("proxy: [1]", "it cannot be a list; it is ignored"),
        ("enable-v2: maybe", "invalid value \"maybe\" for enable-v2: parse error; it is ignored"),
        (
            "experimental-compaction-batch-limit: 5\ncompaction-batch-limit: 6",
            "--compaction-batch-limit is set",
        ),
        ("experimental-initial-corrupt-check: true\nfeature-gates: InitialCorruptCheck=false", "is set"),
        (&format!("discovery: http://127.0.0.1:9/t\ninitial-cluster: {cluster}"), "discovery is ignored"),
    ] {
        let (config, notices) = accept_file(yaml);
        check_warning(&notices, warning);
        assert!(config.discovery.url.is_empty() && !config.has_gate("InitialCorruptCheck"), "{yaml}");
        assert_ne!(config.compaction_batch_limit, 5);
    }
    for (name, value, argument, warning) in [
        ("ETCD_PROXY", "on", "--name=a", "proxy is ignored"),
        ("ETCD_PROXY", "no", "--name=a", "; it is ignored"),
        ("ETCD_ENABLE_V2", "yes", "--name=a", "; it is ignored"),
        ("ETCD_LOG_OUTPUT", "stdout", "--log-outputs=stderr", "--log-outputs is set"),
        (
            "ETCD_DISCOVERY",
            "http://127.0.0.1:9/t",
            &format!("--initial-cluster={cluster}"),
            "discovery is ignored",
        ),
    ] {
        let (config, notices) = accept(&[argument], &[(name, value)]);
        check_warning(&notices, warning);
        assert!(config.discovery.url.is_empty() && config.log_outputs != ["stdout"], "{name}");
    }
    assert_eq!(refuse(&[], &[("ETCD_PRE_VOTE", "yes")]).exit_code, 1);
}

#[test]
fn repeated_flags_are_read_like_in_etcd_3_7() {
    let (config, notices) =
        accept(&["--feature-gates=LeaseCheckpoint=true", "--feature-gates=LeaseCheckpointPersist=true"], &[]);
    assert!(config.has_gate("LeaseCheckpoint") && config.has_gate("LeaseCheckpointPersist"));
    check_warning(&notices, "");
    let (config, _) = accept(&["--feature-gates=LeaseCheckpoint=true,AllAlpha=false"], &[]);
    assert!(config.has_gate("LeaseCheckpoint"), "a gate has priority over its stage");
    let (config, _) = accept(&["--listen-peer-urls=http://127.0.0.1:1", "--listen-peer-urls="], &[]);
    assert_eq!(config.listen_peer_urls.to_string(), "http://127.0.0.1:1");
    check_warning(&accept(&["--name=a", "--name=b"], &[]).1, "--name is given with different values");
    check_warning(&accept(&["--name=a", "--name=a"], &[]).1, "");
}

#[test]
fn unusual_values_of_flags_are_read_like_in_etcd_3_7() {
    let negative = "--grpc-keepalive-interval is negative; 0 is used";
    for (config, notices) in
        [accept(&["--grpc-keepalive-interval=-1s"], &[]), accept_file("grpc-keepalive-interval: -1")]
    {
        assert_eq!(config.grpc_keepalive_interval, Duration::ZERO);
        check_warning(&notices, negative);
    }
    let (config, notices) =
        accept(&["--auto-compaction-mode=revision", "--auto-compaction-retention=5m"], &[]);
    assert_eq!(config.auto_compaction(), Ok(AutoCompaction::Revisions(300_000_000_000)));
    check_warning(&notices, "keeps 300000000000 revisions");
    let (config, notices) = accept(&["--auto-compaction-retention=-1h"], &[]);
    assert_eq!(config.auto_compaction(), Ok(AutoCompaction::Off));
    check_warning(&notices, "is negative");
    assert_eq!(accept(&["--distributed-tracing-address="], &[]).0.tracing.address, "localhost:4317");
    assert_eq!(accept(&["--log-outputs=file:///var/log/a"], &[]).0.log_outputs, ["/var/log/a"]);
    check_warning(&accept(&["--v2-deprecation=gone,write-only"], &[]).1, "--v2-deprecation is deprecated");
}
