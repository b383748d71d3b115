//! Compares `/metrics` with a real etcd 3.4 and 3.5: names, types, labels and buckets must be equal.

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;

use etcd_it::{Ctl, DEADLINE, foreign, is_go_3_4, peer_etcd, runtime};
use etcd_proto::etcdserverpb::alarm_request::AlarmAction;
use etcd_proto::etcdserverpb::maintenance_client::MaintenanceClient;
use etcd_proto::etcdserverpb::{AlarmRequest, AlarmType};
use etcd_testkit::wait_until;

use crate::single_member::SingleMember;

/// Prefixes of metrics that only Go's etcd has, and the reason. `docs/metrics.md` lists them.
pub(crate) const MISSING: &[(&str, &str)] = &[
    ("go_", "there is no Go runtime"),
    ("etcd_server_go_version", "there is no Go runtime"),
    ("etcd_grpc_proxy_", "only `etcd grpc-proxy` has them, at its own `/metrics`"),
    ("etcd_debugging_disk_backend_commit_", "a commit of this database does not have these phases"),
    (
        "etcd_debugging_snap_save_marshalling_duration_seconds",
        "nothing is encoded: the database itself is the snapshot",
    ),
];

/// Metrics that etcd has since 3.4: name, type, labels, and the first bound of a histogram.
const LATER: &[(&str, &str, &[&str], &str)] = &[
    ("etcd_disk_wal_write_duration_seconds", "histogram", &[], "0.001"),
    ("etcd_server_apply_duration_seconds", "histogram", &["op", "success", "version"], "0.0001"),
    ("etcd_server_range_duration_seconds", "histogram", &["success"], "0.0001"),
    ("etcd_server_request_duration_seconds", "histogram", &["success", "type"], "0.001"),
    ("etcd_server_feature_enabled", "gauge", &["name", "stage"], ""),
    ("etcd_debugging_server_alarms", "gauge", &["alarm_type", "server_id"], ""),
    ("etcd_network_known_peers", "gauge", &["Local", "Remote"], ""),
    ("etcd_debugging_server_watch_send_loop_watch_stream_duration_seconds", "histogram", &[], "0.001"),
    (
        "etcd_debugging_server_watch_send_loop_watch_stream_duration_per_event_seconds",
        "histogram",
        &[],
        "0.001",
    ),
    ("etcd_debugging_server_watch_send_loop_control_stream_duration_seconds", "histogram", &[], "0.001"),
    ("etcd_debugging_server_watch_send_loop_progress_duration_seconds", "histogram", &[], "0.001"),
    ("etcd_network_server_stream_failures_total", "counter", &["API", "Type"], ""),
    ("etcd_debugging_mvcc_db_compaction_last", "gauge", &[], ""),
    ("process_network_receive_bytes_total", "counter", &[], ""),
    ("process_network_transmit_bytes_total", "counter", &[], ""),
];

/// Expected samples after one put, one read and one event.
const COUNTED: &[&str] = &[
    r#"etcd_server_apply_duration_seconds_count{op="Put",success="true",version="v3"} 1"#,
    r#"etcd_server_request_duration_seconds_count{success="true",type="Put"} 1"#,
    r#"etcd_server_request_duration_seconds_count{success="true",type="Range"} 1"#,
    r#"etcd_server_feature_enabled{name="FastLeaseKeepAlive",stage="BETA"} 1"#,
    r#"etcd_server_feature_enabled{name="LeaseCheckpoint",stage="ALPHA"} 0"#,
    r#"etcd_debugging_server_alarms{alarm_type="NOSPACE",server_id="7"} 1"#,
    "etcd_debugging_server_watch_send_loop_watch_stream_duration_seconds_count 1",
];

/// The type, label names and bounds of one metric.
#[derive(Debug, Default, PartialEq, Eq)]
struct Family {
    kind: String,
    labels: BTreeSet<String>,
    bounds: BTreeSet<String>,
}

#[test]
fn metrics_are_equal_to_those_of_etcd_3_4() {
    if is_go_3_4() {
        return;
    }
    if let Some(program) = foreign("etcd") {
        compare_with(&program);
    }
}

#[test]
fn metrics_are_equal_to_those_of_etcd_3_5() {
    if let Some(program) = peer_etcd() {
        compare_with(&program);
    }
}

fn compare_with(program: &Path) {
    let (ours, theirs) = (SingleMember::new(), SingleMember::new());
    let _our_server = ours.start();
    let _their_server = theirs.start_program(program);
    for lone in [&ours, &theirs] {
        let Some(ctl) = Ctl::new(&[lone.spec.client_url()]) else { return };
        let _said = ctl.ok(&["put", "a", "b"]);
        let _said = ctl.ok(&["endpoint", "health"]);
    }
    let ours = families(ours.probe().metrics().unwrap().text());
    let theirs = families(theirs.probe().metrics().unwrap().text());
    let mut wrong = Vec::new();
    for (name, expected) in &theirs {
        match ours.get(name) {
            Some(found) if found == expected => {}
            Some(found) => wrong.push(format!("{name}: {found:?} instead of {expected:?}")),
            None if MISSING.iter().any(|(prefix, _)| name.starts_with(prefix)) => {}
            None => wrong.push(format!("{name} is missing")),
        }
    }
    for (prefix, why) in MISSING {
        if ours.keys().any(|name| name.starts_with(prefix)) {
            wrong.push(format!("{prefix} exists now: remove it from the list ({why})"));
        }
    }
    assert!(wrong.is_empty(), "{}", wrong.join("\n"));
}

#[test]
fn metrics_of_later_versions() {
    if is_go_3_4() {
        return;
    }
    let lone = SingleMember::new();
    let _server = lone.start();
    let Some(ctl) = Ctl::new(&[lone.spec.client_url()]) else { return };
    let mut watch = ctl.spawn(&["watch", "a", "--rev=1"]);
    let _said = ctl.ok(&["put", "a", "b"]);
    let _said = ctl.ok(&["get", "a"]);
    // Raises an alarm for an unknown member, as an operator can do.
    raise_alarm(&lone.spec.client_url());
    let _event = watch.output_until("b\n");
    // A request may be counted after its response.
    let counted = wait_until("all of that to be counted", DEADLINE, || {
        let metrics = lone.probe().metrics().map_err(|error| error.to_string())?;
        match COUNTED.iter().find(|sample| metrics.text().lines().all(|line| line != **sample)) {
            Some(sample) => Err(format!("{sample} is not in:\n{}", metrics.text())),
            None => Ok(metrics),
        }
    });
    let metrics = counted.unwrap();
    let found = families(metrics.text());
    for (name, kind, labels, bound) in LATER {
        let family = found.get(*name).unwrap_or_else(|| panic!("{name} is missing"));
        assert_eq!(family.kind, *kind, "{name}");
        assert_eq!(family.labels, labels.iter().map(|label| (*label).to_owned()).collect(), "{name}");
        assert!(bound.is_empty() || family.bounds.contains(*bound), "{name}: {:?}", family.bounds);
    }
    // Health checks use range requests too.
    assert!(metrics.value("etcd_server_range_duration_seconds_count").is_some_and(|count| count > 0.0));
    assert!(metrics.value("etcd_disk_wal_write_duration_seconds_count").is_some_and(|count| count > 0.0));
    assert!(metrics.value("etcd_disk_wal_write_bytes_total").is_some_and(|bytes| bytes > 0.0));
}

pub(crate) fn raise_alarm(url: &str) {
    let request =
        AlarmRequest { action: AlarmAction::Activate as i32, member_id: 7, alarm: AlarmType::Nospace as i32 };
    runtime().block_on(async {
        let mut client = MaintenanceClient::connect(url.to_owned()).await.unwrap();
        client.alarm(request).await.unwrap();
    });
}

fn families(page: &str) -> BTreeMap<String, Family> {
    let mut families: BTreeMap<String, Family> = BTreeMap::new();
    let mut current = String::new();
    for line in page.lines() {
        if let Some((name, kind)) = line.strip_prefix("# TYPE ").and_then(|rest| rest.split_once(' ')) {
            current = name.to_owned();
            families.entry(current.clone()).or_default().kind = kind.to_owned();
        } else if let (false, Some((_, rest))) = (line.starts_with('#'), line.split_once('{')) {
            let family = families.get_mut(&current).unwrap();
            let labels = rest.rsplit_once('}').unwrap().0;
            for label in labels.split("\",") {
                let (name, value) = label.split_once("=\"").unwrap();
                if name == "le" {
                    family.bounds.insert(value.trim_end_matches('"').to_owned());
                } else {
                    family.labels.insert(name.to_owned());
                }
            }
        }
    }
    families
}
