//! Splits the configuration into the settings of each part of a member.
//!
//! [`Settings::new`] names all fields of [`Config`], without `..`. So a new flag does not compile until a part uses
//! it, or until it is listed here as a flag without effect.

mod clients;
mod engine;
mod first_line;

use std::time::Duration;

use etcd_api::metrics::Detail;
use etcd_config::{AutoCompaction, Config};
use etcd_replica::{CorruptionChecks, Retention, TaskOptions};
use etcd_storage::Compression;

use crate::bootstrap::BootstrapSettings;
use crate::disk::DiskSettings;
use crate::disk::data_dir::DataDir;
use crate::peers::{PeerSettings, find_local_address};
use crate::ports::PortSettings;
use crate::tls::TlsSettings;

pub(crate) use clients::ClientSettings;
pub(crate) use engine::TokenSettings;
pub use first_line::log_settings;

/// The configuration of a member, by part.
pub(crate) struct Settings {
    /// `--memory-mlock`
    pub(crate) lock_memory: bool,
    pub(crate) paths: DataDir,
    pub(crate) bootstrap: BootstrapSettings,
    pub(crate) tls: TlsSettings,
    pub(crate) ports: PortSettings,
    pub(crate) disk: DiskSettings,
    pub(crate) peers: PeerSettings,
    pub(crate) engine: etcd_replica::Options,
    pub(crate) tokens: TokenSettings,
    pub(crate) clients: ClientSettings,
}

impl Settings {
    /// Splits a validated configuration. Logs a warning for each value that is replaced by the nearest valid one.
    pub(crate) fn new(config: &Config) -> Self {
        let request_timeout = request_timeout(config.election_timeout);
        let min_lease_ttl = engine::min_lease_ttl(config.heartbeat_interval, config.election_ticks());
        let has_gate = |name| config.has_gate(name);
        let gates = config.gates();
        // The configuration was already validated.
        let retention = match config.auto_compaction().unwrap_or(AutoCompaction::Off) {
            AutoCompaction::Off => Retention::All,
            AutoCompaction::Periodic(period) => Retention::Period(period),
            AutoCompaction::Revisions(count) => Retention::Revisions(count),
        };

        let Config {
            name,
            data_dir,
            wal_dir,
            convert_data_dir,
            snapshot_count,
            snapshot_catchup_entries,
            snapshot_rate_limit_megabytes,
            heartbeat_interval,
            election_timeout,
            initial_election_tick_advance,
            listen_peer_urls,
            listen_client_urls,
            listen_client_http_urls,
            listen_metrics_urls,
            max_wals,
            memory_mlock,
            quota_backend_bytes,
            backend_batch_interval,
            backend_batch_limit,
            backend_compression,
            max_txn_ops,
            max_request_bytes,
            max_concurrent_streams,
            grpc_keepalive_min_time,
            grpc_keepalive_interval,
            grpc_keepalive_timeout,
            socket_reuse_port,
            enable_grpc_gateway,
            raft_read_timeout,
            raft_write_timeout,
            bootstrap_defrag_threshold_megabytes,
            max_learners,
            initial_advertise_peer_urls,
            initial_cluster,
            initial_cluster_state,
            initial_cluster_token,
            advertise_client_urls,
            discovery,
            strict_reconfig_check,
            pre_vote,
            enable_v2,
            client_tls,
            peer_tls,
            self_signed_cert_validity,
            cipher_suites,
            tls_min_version,
            tls_max_version,
            cors,
            host_whitelist,
            auth_token,
            bcrypt_cost,
            auth_token_ttl,
            enable_pprof,
            metrics,
            warning_unary_request_duration,
            tracing,
            corrupt_check_time,
            compact_hash_check_time,
            compaction_batch_limit,
            compaction_sleep_interval,
            watch_progress_notify_interval,
            downgrade_check_time,
            scrub_interval,
            auto_repair,
            warning_apply_duration,
            force_new_cluster,
            unsafe_no_fsync,

            // Used above.
            feature_gates: _,
            auto_compaction_retention: _,
            auto_compaction_mode: _,
            // It outlives a member, so `Autopilot::start` reads it.
            autopilot: _,
            // The binary sets up logging before it starts a member.
            logger: _,
            log_outputs: _,
            log_level: _,
            log_format: _,
            enable_log_rotation: _,
            log_rotation_config_json: _,
            // These have no effect, or only their default value is accepted. `etcd_config` informs the operator.
            max_snapshots: _,
            backend_bbolt_freelist_type: _,
            v2_deprecation: _,
            v2_proxy: _,
            experimental_enable_v2v3: _,
            // Always enabled, as in etcd. See `listeners`.
            socket_reuse_address: _,
            // Only used in messages about flags.
            explicit: _,
        } = config;

        let local_address =
            has_gate("SetMemberLocalAddr").then(|| find_local_address(initial_advertise_peer_urls)).flatten();
        let disk = DiskSettings {
            wal: etcd_wal::Options {
                no_sync: *unsafe_no_fsync,
                max_wals: usize::try_from(*max_wals).unwrap_or(usize::MAX),
                ..etcd_wal::Options::default()
            },
            no_sync: *unsafe_no_fsync,
            convert: *convert_data_dir,
            force_new_cluster: *force_new_cluster,
            batch_interval: *backend_batch_interval,
            batch_limit: *backend_batch_limit,
            compression: if *backend_compression { Compression::Zstd } else { Compression::None },
            defragment_above: bootstrap_defrag_threshold_megabytes.saturating_mul(1 << 20),
            machine: etcd_apply::Options {
                mvcc: {
                    let mut mvcc = etcd_mvcc::Options::default();
                    mvcc.compaction_batch_limit = *compaction_batch_limit;
                    mvcc.compaction_sleep_interval = *compaction_sleep_interval;
                    mvcc
                },
                max_learners: *max_learners,
                leases: engine::lease_rules(min_lease_ttl, has_gate("LeaseCheckpoint"), request_timeout),
            },
        };
        let bootstrap = BootstrapSettings {
            name: name.clone(),
            peer_urls: initial_advertise_peer_urls.clone(),
            initial_cluster: initial_cluster.clone(),
            state: *initial_cluster_state,
            token: initial_cluster_token.clone(),
            discovery: discovery.clone(),
            max_learners: *max_learners,
            request_timeout,
            local_address,
        };
        let tls = TlsSettings {
            data_dir: data_dir.clone(),
            client: client_tls.clone(),
            peer: peer_tls.clone(),
            listen_peer_urls: listen_peer_urls.clone(),
            advertise_peer_urls: initial_advertise_peer_urls.clone(),
            listen_client_urls: listen_client_urls.clone(),
            other_client_urls: [listen_client_http_urls.clone(), listen_metrics_urls.clone()],
            advertise_client_urls: advertise_client_urls.clone(),
            discovery_domain: discovery.srv.clone(),
            validity_years: *self_signed_cert_validity,
            cipher_suites: cipher_suites.clone(),
            min_version: tls_min_version.clone(),
            max_version: tls_max_version.clone(),
        };
        let ports = PortSettings {
            peers: listen_peer_urls.clone(),
            clients: listen_client_urls.clone(),
            http: listen_client_http_urls.clone(),
            metrics: listen_metrics_urls.clone(),
            sockets: etcd_net::ListenOptions { reuse_port: *socket_reuse_port },
        };
        let peers = PeerSettings {
            advertise_urls: initial_advertise_peer_urls.to_strings(),
            local_address,
            dial_timeout: Duration::from_secs(1) + *election_timeout,
            read_timeout: *raft_read_timeout,
            write_timeout: *raft_write_timeout,
            snapshot_rate_limit: snapshot_rate_limit_megabytes.saturating_mul(1 << 20),
            max_request_bytes: *max_request_bytes,
        };
        let tasks = TaskOptions {
            name: name.clone(),
            client_urls: advertise_client_urls.to_strings(),
            fast_forward: *initial_election_tick_advance,
            retention,
            downgrade_check_time: *downgrade_check_time,
            scrub_interval: *scrub_interval,
            corruption: CorruptionChecks {
                initial: has_gate("InitialCorruptCheck"),
                interval: *corrupt_check_time,
                compactions: has_gate("CompactHashCheck").then_some(*compact_hash_check_time),
                response_timeout: request_timeout,
                may_repair: *auto_repair,
            },
        };
        let tokens = TokenSettings { kind: auth_token.clone(), ttl: *auth_token_ttl };
        let engine = etcd_replica::Options {
            heartbeat_interval: *heartbeat_interval,
            election_timeout: *election_timeout,
            pre_vote: *pre_vote,
            snapshot_count: *snapshot_count,
            snapshot_catchup_entries: *snapshot_catchup_entries,
            request_timeout,
            max_request_bytes: *max_request_bytes,
            quota_backend_bytes: *quota_backend_bytes,
            min_lease_ttl,
            fast_lease_keep_alive: has_gate("FastLeaseKeepAlive"),
            prefers_revocations: has_gate("PriorityRequest"),
            bcrypt_cost: engine::bcrypt_cost(*bcrypt_cost),
            uses_common_names: client_tls.client_cert_auth,
            warning_apply_duration: *warning_apply_duration,
            strict_reconfig_check: *strict_reconfig_check,
            tasks,
            autopilot: None,
        };
        let mut api = etcd_api::Options::default();
        api.max_request_bytes = *max_request_bytes;
        api.max_txn_ops = *max_txn_ops;
        api.gateway = *enable_grpc_gateway;
        api.stops_serving_to_defragment = has_gate("StopGRPCServiceOnDefrag");
        api.cors.clone_from(cors);
        api.host_whitelist.clone_from(host_whitelist);
        api.command_line = etcd_telemetry::command_line();
        api.warning_unary_request_duration = *warning_unary_request_duration;
        api.election_timeout = *election_timeout;
        if let Some(interval) = clients::watch_progress_interval(*watch_progress_notify_interval) {
            api.watch_progress_interval = interval;
        }
        let clients = ClientSettings {
            api,
            http2: clients::http2(
                *max_concurrent_streams,
                *grpc_keepalive_min_time,
                *grpc_keepalive_interval,
                *grpc_keepalive_timeout,
            ),
            enable_v2: *enable_v2,
            metrics: if metrics == "extensive" { Detail::Extensive } else { Detail::Basic },
            enable_pprof: *enable_pprof,
            gates,
            tracing: tracing.clone(),
        };
        let paths = DataDir::locate(data_dir, wal_dir.as_deref());
        Self {
            lock_memory: *memory_mlock,
            paths,
            bootstrap,
            tls,
            ports,
            disk,
            peers,
            engine,
            tokens,
            clients,
        }
    }
}

/// Returns the maximum duration of a request, including its replication.
///
/// # Source
/// etcd `server/config/config.go` `ReqTimeout`.
fn request_timeout(election_timeout: Duration) -> Duration {
    Duration::from_secs(5) + 2 * election_timeout
}

#[cfg(test)]
mod tests;
