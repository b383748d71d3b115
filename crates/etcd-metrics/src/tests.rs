use prometheus_client::metrics::counter::Counter;
use prometheus_client::metrics::family::Family;
use prometheus_client::metrics::gauge::Gauge;
use prometheus_client::metrics::histogram::Histogram;
use prometheus_client::registry::{Registry, Unit};

use crate::page::go_float;
use crate::process::parse_traffic;
use crate::register_process;

fn page(register: impl FnOnce(&mut Registry)) -> String {
    let mut registry = Registry::default();
    register(&mut registry);
    crate::page(&registry).expect("a page")
}

#[test]
fn counters_have_the_suffix_total_if_they_have_it_in_etcd() {
    let found = page(|registry| {
        registry.register("etcd_mvcc_put", "Puts", Counter::<u64>::default());
        registry.register("etcd_server_health_success", "Good", Counter::<u64>::default());
    });
    let expected = "\
# HELP etcd_mvcc_put_total Puts.
# TYPE etcd_mvcc_put_total counter
etcd_mvcc_put_total 0
# HELP etcd_server_health_success Good.
# TYPE etcd_server_health_success counter
etcd_server_health_success 0
";
    assert_eq!(found, expected);
}

#[test]
fn gauges_keep_their_name_and_type() {
    let gauge = Gauge::<i64>::default();
    gauge.set(-3);
    let found = page(|registry| {
        registry.register("etcd_server_proposals_committed_total", "Index", gauge);
        registry.register_with_unit("disk", "Space", Unit::Bytes, Gauge::<i64>::default());
    });
    let expected = "\
# HELP etcd_server_proposals_committed_total Index.
# TYPE etcd_server_proposals_committed_total gauge
etcd_server_proposals_committed_total -3
# HELP disk_bytes Space.
# TYPE disk_bytes gauge
disk_bytes 0
";
    assert_eq!(found, expected);
}

#[test]
fn histograms_keep_their_name() {
    let histogram = Histogram::new([0.5, 1.0]);
    histogram.observe(0.7);
    let found = page(|registry| registry.register("etcd_disk_wal_fsync_duration_seconds", "Sync", histogram));
    let expected = "\
# HELP etcd_disk_wal_fsync_duration_seconds Sync.
# TYPE etcd_disk_wal_fsync_duration_seconds histogram
etcd_disk_wal_fsync_duration_seconds_sum 0.7
etcd_disk_wal_fsync_duration_seconds_count 1
etcd_disk_wal_fsync_duration_seconds_bucket{le=\"0.5\"} 0
etcd_disk_wal_fsync_duration_seconds_bucket{le=\"1\"} 1
etcd_disk_wal_fsync_duration_seconds_bucket{le=\"+Inf\"} 1
";
    assert_eq!(found, expected);
}

/// The expected labels are from etcd 3.4.
#[test]
fn bounds_have_the_format_of_go() {
    for (bound, text) in [
        (0.0001, "0.0001"),
        (0.00001, "1e-05"),
        (0.001, "0.001"),
        (8.192, "8.192"),
        (1.0, "1"),
        (819_200.0, "819200"),
        (1_048_576.0, "1.048576e+06"),
        (8_388_608.0, "8.388608e+06"),
        (52.4288, "52.4288"),
    ] {
        assert_eq!(go_float(bound), text);
    }
}

/// The labels are sorted by name, and the bound comes last. Values can contain any text from a client.
#[test]
fn labels_have_the_order_of_gos_client() {
    let found = page(|registry| {
        let family = Family::<[(&str, &str); 3], Histogram>::new_with_constructor(|| Histogram::new([1.0]));
        family.get_or_create(&[("type", r#"a",le="\"#), ("le_version", "}{,="), ("To", "")]).observe(0.5);
        registry.register("t_seconds", "Time", family);
    });
    let labels = r#"To="",le_version="}{,=",type="a\",le=\"\\""#;
    for line in [
        format!("t_seconds_count{{{labels}}} 1\n"),
        format!("t_seconds_bucket{{{labels},le=\"1\"}} 1\n"),
        format!("t_seconds_bucket{{{labels},le=\"+Inf\"}} 1\n"),
    ] {
        assert!(found.contains(&line), "{line} is not in:\n{found}");
    }
}

#[test]
fn the_metrics_of_the_process_are_available() {
    let found = page(register_process);
    for name in [
        "process_cpu_seconds_total",
        "process_resident_memory_bytes",
        "process_virtual_memory_bytes",
        "process_start_time_seconds",
        "process_open_fds",
        "process_max_fds",
        "os_fd_used",
        "os_fd_limit",
    ] {
        let line = found.lines().find_map(|line| line.strip_prefix(name)).expect(name);
        assert!(line.trim().parse::<f64>().is_ok_and(|value| value >= 0.0), "{name} {line}");
    }
}

#[test]
fn the_traffic_is_parsed() {
    let traffic = "TcpExt: InOctets\nTcpExt: 1\nIpExt: InNoRoutes InOctets OutOctets\nIpExt: 0 70 80\n";
    assert_eq!(parse_traffic(traffic, "InOctets"), Some(70.0));
    assert_eq!(parse_traffic(traffic, "OutOctets"), Some(80.0));
    assert_eq!(parse_traffic(traffic, "Others"), None);
    assert_eq!(parse_traffic("IpExt: InOctets\n", "InOctets"), None);
}
