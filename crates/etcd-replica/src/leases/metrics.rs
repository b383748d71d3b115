//! The metrics of leases, with etcd's names.

use std::fmt;
use std::sync::atomic::Ordering;

use etcd_apply::TTL_BOUNDS;
use prometheus_client::collector::Collector;
use prometheus_client::encoding::{DescriptorEncoder, EncodeMetric as _, NoLabelSet};
use prometheus_client::metrics::MetricType;
use prometheus_client::metrics::counter::ConstCounter;

use super::LeaseManager;

impl fmt::Debug for LeaseManager {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("LeaseManager")
    }
}

impl Collector for LeaseManager {
    fn encode(&self, mut encoder: DescriptorEncoder<'_>) -> fmt::Result {
        let (stats, expired) = (self.lessor.stats(), self.expired.load(Ordering::Relaxed));
        let counters = [
            ("etcd_debugging_lease_granted", "The total number of granted leases", stats.granted),
            ("etcd_debugging_lease_revoked", "The total number of revoked leases", stats.revoked),
            (
                "etcd_debugging_lease_renewed",
                "The number of renewed leases seen by the leader",
                stats.renewed,
            ),
            ("etcd_debugging_server_lease_expired", "The total number of expired leases", expired),
        ];
        for (name, help, value) in counters {
            let metric = encoder.encode_descriptor(name, help, None, MetricType::Counter)?;
            ConstCounter::new(value).encode(metric)?;
        }
        let bounds = TTL_BOUNDS.iter().map(|bound| *bound as f64).chain([f64::INFINITY]);
        let buckets: Vec<(f64, u64)> = bounds.zip(stats.ttls).collect();
        let name = "etcd_debugging_lease_ttl_total";
        let help = "Bucketed histogram of lease TTLs";
        let mut metric = encoder.encode_descriptor(name, help, None, MetricType::Histogram)?;
        metric.encode_histogram::<NoLabelSet>(stats.ttl_sum as f64, stats.granted, &buckets, None)
    }
}
