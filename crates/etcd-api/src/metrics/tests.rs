use etcd_metrics::register_process;
use prometheus_client::registry::Registry;
use tonic::Code;

use super::{Count as _, Detail, Metrics};
use crate::rpc::Rpc;

fn page(register: impl FnOnce(&mut Registry)) -> String {
    let mut registry = Registry::default();
    register(&mut registry);
    etcd_metrics::page(&registry).expect("a page")
}

#[test]
fn times_of_calls_are_shown_when_asked_for() {
    let mut registry = Registry::default();
    let metrics = Metrics::register_as(&mut registry, Detail::Extensive);
    drop(metrics.rpcs().start(Rpc::Put));
    let found = etcd_metrics::page(&registry).expect("a page");
    let labels = r#"grpc_method="Put",grpc_service="etcdserverpb.KV",grpc_type="unary""#;
    for line in [
        "# TYPE grpc_server_handling_seconds histogram\n".to_owned(),
        format!("grpc_server_handling_seconds_count{{{labels}}} 1\n"),
        format!("grpc_server_handling_seconds_bucket{{{labels},le=\"10\"}} 1\n"),
    ] {
        assert!(found.contains(&line), "{line} in {found}");
    }
    let basic = page(|registry| drop(Metrics::register(registry)));
    assert!(!basic.contains("grpc_server_handling_seconds"));
}

#[test]
fn calls_are_counted_by_method_and_code() {
    let mut registry = Registry::default();
    let metrics = Metrics::register(&mut registry);
    let mut handled = metrics.rpcs().start(Rpc::Put);
    metrics.rpcs().received(Rpc::Put, 10);
    handled.sent(30);
    handled.done(Code::Ok);
    drop(handled);
    drop(metrics.rpcs().start(Rpc::Put));
    let found = etcd_metrics::page(&registry).expect("a page");
    let labels = r#"grpc_method="Put",grpc_service="etcdserverpb.KV",grpc_type="unary""#;
    for line in [
        format!("grpc_server_started_total{{{labels}}} 2\n"),
        format!("grpc_server_msg_received_total{{{labels}}} 1\n"),
        format!("grpc_server_msg_sent_total{{{labels}}} 1\n"),
        format!("grpc_server_handled_total{{grpc_code=\"OK\",{labels}}} 1\n"),
        format!("grpc_server_handled_total{{grpc_code=\"Canceled\",{labels}}} 1\n"),
        format!("grpc_server_handled_total{{grpc_code=\"Unauthenticated\",{labels}}} 0\n"),
        "etcd_network_client_grpc_received_bytes_total 10\n".to_owned(),
        "etcd_network_client_grpc_sent_bytes_total 30\n".to_owned(),
    ] {
        assert!(found.contains(&line), "{line}");
    }
}

#[test]
fn every_sample_belongs_to_the_family_above_it() {
    let found = page(|registry| {
        Metrics::register(registry);
        register_process(registry);
    });
    let mut family = String::new();
    for line in found.lines() {
        if let Some(rest) = line.strip_prefix("# TYPE ") {
            family = rest.split(' ').next().unwrap_or_default().to_owned();
        } else if !line.starts_with('#') {
            assert!(line.starts_with(&family), "{line:?} under {family:?}");
        }
    }
    assert!(!found.contains("# EOF") && !found.contains("# UNIT"));
}

#[cfg(target_os = "linux")]
#[test]
fn a_call_that_outlives_its_function_is_counted_once() {
    let mut registry = Registry::default();
    let metrics = Metrics::register_as(&mut registry, Detail::Extensive);
    let mut ongoing = metrics.outlive(metrics.rpcs().start(Rpc::Range));
    ongoing.sent(2, 50);
    ongoing.done(Code::Ok);
    drop(ongoing);
    drop(metrics.ongoing(Rpc::Watch));
    let found = etcd_metrics::page(&registry).expect("a page");
    let range = r#"grpc_method="Range",grpc_service="etcdserverpb.KV",grpc_type="unary""#;
    let watch = r#"grpc_method="Watch",grpc_service="etcdserverpb.Watch",grpc_type="bidi_stream""#;
    for line in [
        format!("grpc_server_started_total{{{range}}} 1\n"),
        format!("grpc_server_msg_sent_total{{{range}}} 2\n"),
        format!("grpc_server_handled_total{{grpc_code=\"OK\",{range}}} 1\n"),
        format!("grpc_server_handled_total{{grpc_code=\"Canceled\",{range}}} 0\n"),
        format!("grpc_server_handling_seconds_count{{{range}}} 1\n"),
        format!("grpc_server_handled_total{{grpc_code=\"Canceled\",{watch}}} 1\n"),
        format!("grpc_server_handling_seconds_count{{{watch}}} 1\n"),
    ] {
        assert!(found.contains(&line), "{line} in {found}");
    }
}
