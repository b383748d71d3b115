//! Tests of the values with their sources, and of the errors.

use std::io;

use crate::{Inspection, inspect_with};

fn inspect(argv: &[&str], env: &[(&str, &str)], file: Option<&str>) -> Inspection {
    let argv = argv.iter().map(|&argument| argument.into());
    let env = env.iter().map(|&(name, value)| (name.into(), value.into()));
    let read = |_: &std::path::Path| file.map(str::to_owned).ok_or_else(|| io::ErrorKind::NotFound.into());
    inspect_with(argv, env, read).unwrap().unwrap()
}

/// Returns the source and the value of a flag.
fn shown(inspection: &Inspection, name: &str) -> String {
    let found = inspection.settings.iter().find(|setting| setting.name == name);
    found.map(|setting| format!("{}: {}", setting.source, setting.value)).unwrap_or_default()
}

#[test]
fn every_value_has_its_source() {
    let mut inspection = inspect(
        &[
            "--name=infra0",
            "--backend-batch-interval=1m30s",
            "--experimental-peer-skip-client-san-verification",
        ],
        &[("ETCD_CORS", "http://b:1,http://a:1"), ("ETCD_DISCOVERY_PASSWORD", "hush")],
        None,
    );
    inspection.complete(None);
    assert_eq!((inspection.errors.as_slice(), inspection.exit_code), (&[][..], 0));
    for (name, expected) in [
        ("name", "command line: infra0"),
        ("backend-batch-interval", "command line: 1m30s"),
        ("cors", "environment: http://a:1,http://b:1"),
        ("discovery-password", "environment: ***"),
        ("heartbeat-interval", "default: 100"),
        ("compaction-batch-limit", "default: 1000"),
        ("data-dir", "derived: infra0.etcd"),
        ("initial-cluster", "derived: infra0=http://localhost:2380"),
        // A deprecated flag that is not set.
        ("proxy", ""),
        ("experimental-peer-skip-client-san-verification", "command line: true"),
    ] {
        assert_eq!(shown(&inspection, name), expected, "{name}");
    }
}

#[test]
fn a_file_is_the_only_source() {
    let inspection =
        inspect(&["--config-file=etcd.yml", "--name=a"], &[], Some("name: b\nsnapshot-count: 7\n"));
    assert_eq!(shown(&inspection, "name"), "etcd.yml: b");
    assert_eq!(shown(&inspection, "snapshot-count"), "etcd.yml: 7");
}

#[test]
fn mistakes_of_all_kinds_come_together() {
    let inspection = inspect(
        &["--snapshot-count=x", "--heartbeat-interval=0", "--name=a"],
        &[("ETCD_NAME", "b"), ("ETCD_ELECTION_TIMEOUT", "soon")],
        None,
    );
    let expected = [
        "invalid value \"x\" for flag -snapshot-count: parse error",
        "conflicting environment variable \"ETCD_NAME\" is shadowed by corresponding command-line flag (either unset \
         environment variable or disable flag)",
        "invalid value \"soon\" for ETCD_ELECTION_TIMEOUT: parse error",
        "--heartbeat-interval must be >0 (set to 0ms)",
    ];
    assert_eq!(inspection.errors, expected);
    assert_eq!(inspection.exit_code, 2, "the server has the same exit code for an invalid argument");
    assert!(matches!(inspect_with(["--help".into()], [], |_| Err(io::ErrorKind::NotFound.into())), Ok(None)));
}
