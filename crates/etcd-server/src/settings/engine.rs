//! Settings of leases, tokens and passwords that are derived from flags.

use std::time::Duration;

use etcd_auth::password;
use etcd_replica::{TokenError, Tokens};
use tracing::warn;

/// `--auth-token` and `--auth-token-ttl`.
pub(crate) struct TokenSettings {
    pub(crate) kind: String,
    pub(crate) ttl: Duration,
}

impl TokenSettings {
    /// Reads the key files, if the tokens need any.
    pub(crate) fn load(&self) -> Result<Tokens, TokenError> {
        Tokens::new(etcd_auth::TokenOptions::parse(&self.kind, etcd_config::parse_duration)?, self.ttl)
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
