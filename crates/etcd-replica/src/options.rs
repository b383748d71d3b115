//! The options of the engine, and their parts for Raft and leases.

use std::time::Duration;

use etcd_consensus::CoreOptions;
use etcd_membership::MemberId;

use crate::autopilot::AutopilotOptions;
use crate::background_tasks::TaskOptions;
use crate::leases::LeaseOptions;

/// The options of an [`Engine`](crate::Engine).
#[derive(Debug)]
pub struct Options {
    /// The interval of heartbeats, which is one tick of Raft.
    pub heartbeat_interval: Duration,
    /// The minimum time without a leader before an election.
    pub election_timeout: Duration,
    /// Whether a candidate first asks for votes without increasing the term.
    pub pre_vote: bool,
    /// The number of applied entries between two snapshot marks.
    pub snapshot_count: u64,
    /// The number of entries that stay in memory for slow followers.
    pub snapshot_catchup_entries: u64,
    /// The maximum duration of a proposal or a read.
    pub request_timeout: Duration,
    /// The maximum size of a log entry.
    pub max_request_bytes: usize,
    /// The quota of the database; see [`Quota::new`](crate::Quota::new).
    pub quota_backend_bytes: i64,
    /// The minimum TTL of a lease in seconds.
    pub min_lease_ttl: i64,
    /// The gate `FastLeaseKeepAlive`: a renewal of a known lease does not wait until all entries are applied.
    pub fast_lease_keep_alive: bool,
    /// Whether a busy member still accepts revocations of leases when it refuses other requests.
    pub prefers_revocations: bool,
    /// The cost of new password hashes, from 4 to 31.
    pub bcrypt_cost: u32,
    /// Whether the common name of a verified client certificate is used as the user name.
    pub uses_common_names: bool,
    /// Entries that take longer to apply are logged.
    pub warning_apply_duration: Duration,
    /// Whether membership changes that would break the quorum are refused.
    pub strict_reconfig_check: bool,
    /// The options of the autopilot. Without them, only clients change the membership.
    pub autopilot: Option<AutopilotOptions>,
    /// The options of the background tasks.
    pub tasks: TaskOptions,
}

impl Options {
    /// Returns the options of Raft. `started_ms` is the time of the start, in milliseconds since 1970.
    pub fn raft(&self, id: MemberId, started_ms: u64) -> etcd_consensus::Options {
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

    pub(crate) fn leases(&self) -> LeaseOptions {
        LeaseOptions {
            min_ttl: self.min_lease_ttl,
            extend: self.election_timeout,
            fast_keep_alive: self.fast_lease_keep_alive,
        }
    }
}
