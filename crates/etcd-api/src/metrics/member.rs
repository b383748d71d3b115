//! Gauges for the state of the member, which are read at each scrape.

use std::fmt;
use std::sync::Arc;

use etcd_membership::ClusterVersion;
use prometheus_client::collector::Collector;
use prometheus_client::encoding::{DescriptorEncoder, EncodeMetric as _};
use prometheus_client::metrics::MetricType;
use prometheus_client::metrics::gauge::ConstGauge;
use prometheus_client::registry::Registry;

use crate::Replica;

/// Registers the metrics of a [`Replica`]: `etcd_server_has_leader`, `_is_leader`, `_is_learner`,
/// `_proposals_committed_total`, `_proposals_applied_total`, `_quota_backend_bytes`, `_version`, `_id`,
/// `etcd_cluster_version`, `etcd_mvcc_db_total_size_in_bytes`, `_in_use_in_bytes` and
/// `etcd_debugging_mvcc_current_revision`. As in etcd, all of them are gauges.
pub fn register_member(registry: &mut Registry, replica: Arc<dyn Replica>) {
    registry.register_collector(Box::new(Member(replica)));
}

struct Member(Arc<dyn Replica>);

impl fmt::Debug for Member {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("Member")
    }
}

impl Collector for Member {
    fn encode(&self, mut encoder: DescriptorEncoder<'_>) -> Result<(), fmt::Error> {
        let member_view = self.0.member_view();
        let status = self.0.status();
        let is_leader = member_view.leader == member_view.member_id.get();
        let gauges = [
            ("etcd_server_has_leader", "Whether or not a leader exists", i64::from(member_view.leader != 0)),
            ("etcd_server_is_leader", "Whether or not this member is the leader", i64::from(is_leader)),
            (
                "etcd_server_is_learner",
                "Whether or not this member is a learner",
                i64::from(member_view.is_learner),
            ),
            ("etcd_server_proposals_committed_total", "The committed Raft index", status.index as i64),
            ("etcd_server_proposals_applied_total", "The applied Raft index", status.applied_index as i64),
            ("etcd_server_quota_backend_bytes", "The storage quota in bytes", status.quota.max(0)),
            (
                "etcd_mvcc_db_total_size_in_bytes",
                "The size that counts for the quota in bytes",
                status.db_size,
            ),
            (
                "etcd_debugging_mvcc_db_total_size_in_bytes",
                "The size that counts for the quota in bytes; an older name",
                status.db_size,
            ),
            ("etcd_mvcc_db_total_size_in_use_in_bytes", "The bytes of the database in use", status.db_in_use),
            (
                "etcd_debugging_mvcc_current_revision",
                "The current revision of the store",
                member_view.revision,
            ),
        ];
        for (name, help, value) in gauges {
            let metric = encoder.encode_descriptor(name, help, None, MetricType::Gauge)?;
            ConstGauge::new(value).encode(metric)?;
        }
        // Major and minor version only, as in etcd `api/version/version.go` `Cluster`.
        let cluster = status.cluster_version.and_then(|version| version.parse().ok());
        let cluster = cluster.map(ClusterVersion::short).unwrap_or_default();
        let named = [
            ("etcd_server_version", "The running version", "server_version", status.version),
            ("etcd_cluster_version", "The version of the cluster", "cluster_version", cluster),
            (
                "etcd_server_id",
                "The member's id in hexadecimal",
                "server_id",
                member_view.member_id.to_string(),
            ),
        ];
        for (name, help, label, value) in named.into_iter().filter(|(_, _, _, value)| !value.is_empty()) {
            let mut family = encoder.encode_descriptor(name, help, None, MetricType::Gauge)?;
            ConstGauge::new(1_i64).encode(family.encode_family(&[(label, value)])?)?;
        }
        Ok(())
    }
}
