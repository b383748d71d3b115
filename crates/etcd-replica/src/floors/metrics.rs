//! The metrics of the floors.

use std::fmt;

use etcd_transport::Gate;
use prometheus_client::collector::Collector;
use prometheus_client::encoding::{DescriptorEncoder, EncodeMetric as _};
use prometheus_client::metrics::MetricType;
use prometheus_client::metrics::counter::Counter;
use prometheus_client::metrics::gauge::ConstGauge;
use prometheus_client::registry::Registry;

/// Registers the metrics. Returns the counter for requests of other processes with the id of this member.
pub(super) fn register(registry: &mut Registry, gate: Gate) -> Counter {
    let twins = Counter::default();
    let help = "How often another process with the id of this member has asked for it";
    registry.register("etcd_server_duplicate_id_checks", help, twins.clone());
    registry.register_collector(Box::new(RefusedPeers(gate)));
    twins
}

#[derive(Debug)]
struct RefusedPeers(Gate);

impl Collector for RefusedPeers {
    fn encode(&self, mut encoder: DescriptorEncoder<'_>) -> fmt::Result {
        let help = "Peers that remember more of this member than its log has, but may have another history";
        let metric =
            encoder.encode_descriptor("etcd_server_floors_refused_peers", help, None, MetricType::Gauge)?;
        ConstGauge::new(self.0.read(|floors| floors.unproven().len()) as i64).encode(metric)
    }
}
