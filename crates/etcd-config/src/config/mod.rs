//! The typed configuration.

mod fields;
mod groups;
mod secret;

pub use fields::{ClusterState, LogFormat, LogLevel};
pub use groups::{Autopilot, ClientTls, Discovery, PeerTls, Tracing, V2Proxy};
pub use secret::Secret;

use std::collections::BTreeSet;
use std::path::PathBuf;
use std::time::Duration;

use etcd_membership::Urls;
use serde::Deserialize;

/// All settings from flags, environment or file. Each field is named after its flag.
///
/// Where 0 means the default in etcd, the field already has the default value.
#[derive(Debug, Clone, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub struct Config {
    /// Name of this member, as in the initial cluster.
    pub name: String,
    /// Directory of all data; never empty.
    pub data_dir: PathBuf,
    /// Directory of the WAL, if it is not inside `data_dir`.
    #[serde(deserialize_with = "fields::optional_path")]
    pub wal_dir: Option<PathBuf>,
    /// Whether a data directory of Go's etcd is converted at the start.
    pub convert_data_dir: bool,
    /// Number of applied entries between two compactions of the Raft log.
    pub snapshot_count: u64,
    /// Number of entries that a compaction of the Raft log keeps for slow followers.
    pub snapshot_catchup_entries: u64,
    /// Maximum rate of a database between members, in MiB per second; 0 means no limit.
    pub snapshot_rate_limit_megabytes: u64,
    /// Time between two heartbeats.
    #[serde(deserialize_with = "fields::millis")]
    pub heartbeat_interval: Duration,
    /// Time without a leader before an election starts.
    #[serde(deserialize_with = "fields::millis")]
    pub election_timeout: Duration,
    /// Whether to shorten the first election after a start.
    pub initial_election_tick_advance: bool,
    /// URLs to listen on for other members.
    pub listen_peer_urls: Urls,
    /// URLs to listen on for clients.
    pub listen_client_urls: Urls,
    /// URLs to listen on only for HTTP requests.
    pub listen_client_http_urls: Urls,
    /// Additional URLs for metrics and health.
    pub listen_metrics_urls: Urls,
    /// No effect.
    pub max_snapshots: u64,
    /// Number of WAL files to keep; 0 keeps all.
    pub max_wals: u64,
    /// Whether to keep memory out of swap.
    pub memory_mlock: bool,
    /// Maximum size of the database in bytes; 0 means 2 GiB, a negative number means no limit.
    pub quota_backend_bytes: i64,
    /// No effect.
    pub backend_bbolt_freelist_type: String,
    /// Maximum time between a change and its commit to the database.
    #[serde(deserialize_with = "fields::nanos")]
    pub backend_batch_interval: Duration,
    /// Maximum number of changes in one commit of the database.
    #[serde(deserialize_with = "fields::count")]
    pub backend_batch_limit: usize,
    /// Whether large values are compressed on the disk.
    pub backend_compression: bool,
    /// Maximum number of operations in a transaction.
    #[serde(deserialize_with = "fields::count")]
    pub max_txn_ops: usize,
    /// Maximum size of a request, in bytes.
    #[serde(deserialize_with = "fields::count")]
    pub max_request_bytes: usize,
    /// Maximum number of streams on a client connection.
    pub max_concurrent_streams: u32,
    /// Minimum time between two pings from a client.
    #[serde(deserialize_with = "fields::nanos")]
    pub grpc_keepalive_min_time: Duration,
    /// Time between two pings to a client; 0 disables them.
    #[serde(deserialize_with = "fields::nanos")]
    pub grpc_keepalive_interval: Duration,
    /// Maximum time for the response to a ping; 0 disables pings.
    #[serde(deserialize_with = "fields::nanos")]
    pub grpc_keepalive_timeout: Duration,
    /// SO_REUSEPORT.
    pub socket_reuse_port: bool,
    /// SO_REUSEADDR.
    pub socket_reuse_address: bool,
    /// Whether to serve the JSON gateway.
    pub enable_grpc_gateway: bool,
    /// Maximum time for reading from another member; at least 5 s.
    #[serde(deserialize_with = "fields::nanos")]
    pub raft_read_timeout: Duration,
    /// Maximum time for writing to another member; at least 5 s.
    #[serde(deserialize_with = "fields::nanos")]
    pub raft_write_timeout: Duration,
    /// `Name=bool,…`, validated.
    pub feature_gates: String,
    /// Minimum space in megabytes that a defragmentation at the start must free; 0 disables it.
    pub bootstrap_defrag_threshold_megabytes: u64,
    /// Maximum number of learners.
    #[serde(deserialize_with = "fields::count")]
    pub max_learners: usize,

    /// Peer URLs of this member for other members.
    pub initial_advertise_peer_urls: Urls,
    /// `name=url,…`. It is not parsed yet, because it is only used if there is no data.
    pub initial_cluster: String,
    /// Whether to start a new cluster or to join a running one.
    pub initial_cluster_state: ClusterState,
    /// Token of the cluster, which is part of all ids.
    pub initial_cluster_token: String,
    /// URLs of this member for clients.
    pub advertise_client_urls: Urls,
    /// All discovery flags.
    #[serde(skip)]
    pub discovery: Discovery,
    /// The flags of the autopilot.
    #[serde(skip)]
    pub autopilot: Autopilot,
    /// Whether to refuse membership changes that would lose the quorum.
    pub strict_reconfig_check: bool,
    /// Whether a member checks that it can win before it starts an election.
    pub pre_vote: bool,
    /// Whether to serve the v2 API.
    pub enable_v2: bool,
    /// A duration or a number of revisions, depending on `auto_compaction_mode`.
    pub auto_compaction_retention: String,
    /// `periodic` or `revision`.
    pub auto_compaction_mode: String,
    /// No effect.
    pub v2_deprecation: String,

    /// TLS on the client port.
    #[serde(skip)]
    pub client_tls: ClientTls,
    /// TLS on the peer port.
    #[serde(skip)]
    pub peer_tls: PeerTls,
    /// Validity of self-signed certificates, in years.
    pub self_signed_cert_validity: u64,
    /// Names of TLS cipher suites, as in Go.
    pub cipher_suites: Vec<String>,
    /// `TLS1.2` or `TLS1.3`.
    pub tls_min_version: String,
    /// `TLS1.2`, `TLS1.3` or empty.
    pub tls_max_version: String,
    /// Origins that may send requests from browsers: URLs, or only `*`.
    pub cors: Vec<String>,
    /// Host names that are accepted in HTTP requests, or `*`.
    pub host_whitelist: Vec<String>,

    /// Type of tokens: `simple`, or `jwt,…`.
    pub auth_token: String,
    /// Cost of password hashing: 4 to 31.
    pub bcrypt_cost: u64,
    /// Time for which a simple token is valid.
    #[serde(deserialize_with = "fields::seconds")]
    pub auth_token_ttl: Duration,

    /// Whether to serve profiles.
    pub enable_pprof: bool,
    /// `basic` or `extensive`.
    pub metrics: String,
    /// `zap`.
    pub logger: String,
    /// `default`, `stderr`, `stdout` or paths.
    pub log_outputs: Vec<String>,
    /// Minimum severity of logged events.
    pub log_level: LogLevel,
    /// Format of log lines.
    pub log_format: LogFormat,
    /// Whether to rotate the log file.
    pub enable_log_rotation: bool,
    /// Options for rotating the log file.
    pub log_rotation_config_json: String,
    /// Requests that take longer are logged as a warning.
    #[serde(deserialize_with = "fields::nanos")]
    pub warning_unary_request_duration: Duration,
    /// Distributed tracing with OpenTelemetry.
    #[serde(skip)]
    pub tracing: Tracing,

    /// Time between two corruption checks; 0 disables them.
    #[serde(deserialize_with = "fields::nanos")]
    pub corrupt_check_time: Duration,
    /// Time between two comparisons of compaction hashes.
    #[serde(deserialize_with = "fields::nanos")]
    pub compact_hash_check_time: Duration,
    /// Maximum number of revisions in one batch of a compaction.
    #[serde(deserialize_with = "fields::count")]
    pub compaction_batch_limit: usize,
    /// Pause between two batches of a compaction.
    #[serde(deserialize_with = "fields::nanos")]
    pub compaction_sleep_interval: Duration,
    /// Time between two progress notifications.
    #[serde(deserialize_with = "fields::nanos")]
    pub watch_progress_notify_interval: Duration,
    /// Time between two downgrade checks.
    #[serde(deserialize_with = "fields::nanos")]
    pub downgrade_check_time: Duration,
    /// Time between the starts of two scrubs. Zero disables them.
    #[serde(deserialize_with = "fields::nanos")]
    pub scrub_interval: Duration,
    /// Whether a member with corrupt data repairs itself from its peers.
    pub auto_repair: bool,
    /// Entries that take longer to apply are logged as a warning.
    #[serde(deserialize_with = "fields::nanos")]
    pub warning_apply_duration: Duration,

    /// Whether to start a new cluster that consists only of this member.
    pub force_new_cluster: bool,
    /// Whether to skip all syncs of the disk.
    pub unsafe_no_fsync: bool,
    /// The v2 proxy.
    #[serde(skip)]
    pub v2_proxy: V2Proxy,
    /// Prefix of emulated v2 keys.
    pub experimental_enable_v2v3: String,

    /// Names of the flags that were set, in any way.
    #[serde(skip)]
    pub explicit: BTreeSet<&'static str>,
}

impl Config {
    /// Returns whether the flag was set, on the command line, in the environment or in the file.
    pub fn is_set(&self, flag: &str) -> bool {
        self.explicit.contains(flag)
    }

    /// Returns whether the autopilot manages the membership, which it does if a size is given.
    pub fn has_autopilot(&self) -> bool {
        self.is_set("cluster-size") || self.autopilot.cluster_size_file.is_some()
    }

    /// Returns the election timeout in ticks. A tick is the time between two heartbeats.
    pub fn election_ticks(&self) -> usize {
        let ticks = self.election_timeout.as_millis() / self.heartbeat_interval.as_millis().max(1);
        usize::try_from(ticks).unwrap_or(usize::MAX)
    }
}
