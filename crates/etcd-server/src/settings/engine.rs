//! Settings of the engine: Raft, requests, leases and users.

use std::time::Duration;

use etcd_auth::password;
use etcd_consensus::CoreOptions;
use etcd_membership::MemberId;
use tracing::warn;

use crate::leases::LeaseOptions;
use crate::replica::ReplicaOptions;
use crate::space::quota::Quota;

/// Settings of the engine.
#[derive(Debug)]
pub(crate) struct EngineSettings {
    pub(crate) heartbeat_interval: Duration,
    pub(crate) election_timeout: Duration,
    pub(crate) pre_vote: bool,
    pub(crate) snapshot_count: u64,
    pub(crate) snapshot_catchup_entries: u64,
    pub(crate) request_timeout: Duration,
    pub(crate) max_request_bytes: usize,
    pub(crate) quota_backend_bytes: i64,
    /// In seconds.
    pub(crate) min_lease_ttl: i64,
    pub(crate) fast_lease_keep_alive: bool,
    /// Whether a busy member still accepts revocations of leases when it refuses other requests.
    pub(crate) prefers_revocations: bool,
    pub(crate) auth_token: String,
    pub(crate) auth_token_ttl: Duration,
    pub(crate) bcrypt_cost: u32,
    /// Whether the common name of a verified client certificate is used as the user name.
    pub(crate) uses_common_names: bool,
    pub(crate) warning_apply_duration: Duration,
    pub(crate) strict_reconfig_check: bool,
}

impl EngineSettings {
    /// Returns the options of Raft. `started_ms` is the time of the start, in milliseconds since 1970.
    pub(crate) fn raft(&self, id: MemberId, started_ms: u64) -> etcd_consensus::Options {
        let tick = self.heartbeat_interval.max(Duration::from_millis(1));
        let ticks = self.election_timeout.as_millis() / tick.as_millis();
        let mut core = CoreOptions::new(id.get(), rand::random());
        core.election_ticks = usize::try_from(ticks).unwrap_or(usize::MAX).max(2);
        core.pre_vote = self.pre_vote;
        core.can_crash_new_member = etcd_apply::can_crash_new_member;
        let mut options = etcd_consensus::Options::new(core, started_ms << 20);
        options.tick = tick;
        options.snapshot_count = self.snapshot_count;
        options.catch_up_entries = self.snapshot_catchup_entries;
        options.proposal_timeout = self.request_timeout;
        options
    }

    pub(crate) fn replica(&self) -> ReplicaOptions {
        ReplicaOptions {
            max_request_bytes: self.max_request_bytes,
            request_timeout: self.request_timeout,
            election_timeout: self.election_timeout,
            quota: Quota::new(self.quota_backend_bytes),
            strict_reconfig_check: self.strict_reconfig_check,
            prefers_revocations: self.prefers_revocations,
        }
    }

    pub(crate) fn leases(&self) -> LeaseOptions {
        LeaseOptions {
            min_ttl: self.min_lease_ttl,
            extend: self.election_timeout,
            fast_keep_alive: self.fast_lease_keep_alive,
        }
    }
}

/// Returns the minimum TTL of a lease in seconds: one and a half election timeouts.
///
/// # Source
/// etcd `server/etcdserver/server.go` `NewServer`.
pub(super) fn min_lease_ttl(heartbeat_interval: Duration, election_ticks: usize) -> i64 {
    let ticks = u32::try_from(3 * election_ticks / 2).unwrap_or(u32::MAX);
    let least = heartbeat_interval.saturating_mul(ticks);
    i64::try_from(least.as_millis().div_ceil(1000)).unwrap_or(etcd_lease::MAX_TTL).max(1)
}

/// Returns the options by which the leader measures the time of leases.
pub(super) fn lease_rules(
    min_ttl: i64,
    has_checkpoints: bool,
    request_timeout: Duration,
) -> etcd_lease::Options {
    /// Source: etcd `server/lease/lessor.go` `defaultLeaseCheckpointInterval`.
    const CHECKPOINTS: Duration = Duration::from_secs(300);
    let mut rules = etcd_lease::Options::default();
    rules.min_ttl = min_ttl;
    // Checkpoints are always stored, as in etcd 3.6 and later, so LeaseCheckpointPersist adds nothing.
    rules.checkpoint_interval = has_checkpoints.then_some(CHECKPOINTS);
    rules.retry = request_timeout;
    rules
}

/// Returns the cost for bcrypt. As in etcd, an invalid cost is replaced by the default.
pub(super) fn bcrypt_cost(flag: u64) -> u32 {
    let given = u32::try_from(flag).unwrap_or(u32::MAX);
    if (password::MIN_COST..=password::MAX_COST).contains(&given) {
        return given;
    }
    warn!(given, used = password::DEFAULT_COST, "use default bcrypt cost instead of the invalid given cost");
    password::DEFAULT_COST
}
