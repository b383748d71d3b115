//! The metrics of members, alarms, features and ranges, with etcd's names.
//!
//! # Source
//! etcd `server/etcdserver/api/membership/metrics.go`, `server/etcdserver/apply/metrics.go`.

use std::fmt;
use std::sync::Arc;

use etcd_api::{Error, MembersError, Replica as _};
use etcd_metrics::Histogram;
use prometheus_client::collector::Collector;
use prometheus_client::encoding::{DescriptorEncoder, EncodeMetric as _};
use prometheus_client::metrics::MetricType;
use prometheus_client::metrics::counter::Counter;
use prometheus_client::metrics::family::Family;
use prometheus_client::metrics::gauge::ConstGauge;
use prometheus_client::registry::Registry;

use crate::log::ReplicatedLog;
use crate::replica::ServerReplica;

/// A feature gate: name, stage, and whether it is enabled.
pub type FeatureGate = (&'static str, &'static str, bool);

/// Promotions of learners that this member decided as the leader.
#[derive(Debug, Default)]
pub(crate) struct Promotions {
    successes: Counter,
    failures: Family<[(&'static str, String); 1], Counter>,
}

impl Promotions {
    /// Counts an outcome. Another member decides if this one is not the leader.
    pub(crate) fn count<T>(&self, outcome: &Result<T, MembersError>) {
        match outcome {
            Ok(_) => _ = self.successes.inc(),
            Err(MembersError::Server(Error::NotLeader)) => {}
            Err(error) => _ = self.failures.get_or_create(&[("Reason", error.to_string())]).inc(),
        }
    }

    pub(crate) fn register(&self, registry: &mut Registry) {
        registry.register(
            "etcd_server_learner_promote_successes",
            "The number of promoted learners while this member is the leader",
            self.successes.clone(),
        );
        registry.register(
            "etcd_server_learner_promote_failures",
            "The number of failed promotions, mostly of learners that are not ready",
            self.failures.clone(),
        );
    }
}

/// Reads the metrics at each scrape.
pub(crate) struct ClusterMetrics {
    pub(crate) log: Arc<ReplicatedLog>,
    pub(crate) replica: ServerReplica,
    pub(crate) gates: Vec<FeatureGate>,
}

impl fmt::Debug for ClusterMetrics {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("ClusterMetrics")
    }
}

impl Collector for ClusterMetrics {
    fn encode(&self, mut encoder: DescriptorEncoder<'_>) -> fmt::Result {
        let (local, cluster) = (self.log.member_id.to_string(), self.log.cluster.get());
        let members = cluster.members().map(|member| (member.id, 1));
        let removed = cluster.removed().map(|id| (id, 0));
        let known = members.chain(removed);
        let known =
            known.map(|(id, is_known)| (("Local", local.clone()), ("Remote", id.to_string()), is_known));
        write_gauges(&mut encoder, "etcd_network_known_peers", "The current number of known peers", known)?;
        let alarms = self.replica.alarms();
        let raised = alarms.iter().map(|alarm| {
            let id = etcd_membership::MemberId::new(alarm.member_id).to_string();
            (("server_id", id), ("alarm_type", alarm.alarm().as_str_name().to_owned()), 1)
        });
        write_gauges(
            &mut encoder,
            "etcd_debugging_server_alarms",
            "Raised alarms, by member and type",
            raised,
        )?;
        let gates = self.gates.iter().map(|(name, stage, is_on)| {
            (("name", (*name).to_owned()), ("stage", (*stage).to_owned()), i64::from(*is_on))
        });
        let help = "Whether or not a feature is enabled. 1 is enabled, 0 is not";
        write_gauges(&mut encoder, "etcd_server_feature_enabled", help, gates)?;
        let [failed, succeeded] = self.replica.range_times();
        let family = [([("success", "false")], failed), ([("success", "true")], succeeded)];
        let seen = family.into_iter().filter(|(_, times)| times.count() > 0);
        let help = "The latency distributions of reading ranges";
        Histogram::write_family(&mut encoder, "etcd_server_range_duration_seconds", help, seen)
    }
}

type Label = (&'static str, String);

/// Writes a family of gauges, or nothing if there are no samples.
fn write_gauges(
    encoder: &mut DescriptorEncoder<'_>,
    name: &str,
    help: &str,
    samples: impl Iterator<Item = (Label, Label, i64)>,
) -> fmt::Result {
    let mut samples = samples.peekable();
    if samples.peek().is_none() {
        return Ok(());
    }
    let mut family = encoder.encode_descriptor(name, help, None, MetricType::Gauge)?;
    for (first, second, value) in samples {
        let labels = [first, second];
        ConstGauge::new(value).encode(family.encode_family(&labels)?)?;
    }
    Ok(())
}
