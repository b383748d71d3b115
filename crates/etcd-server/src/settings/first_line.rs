//! The first line of a member's log: its settings.

use etcd_config::help::Versions;
use etcd_config::{Config, show_duration};
use tracing::info;

use crate::disk::data_dir::DataDir;
use crate::disk::log;
use crate::process;

/// Logs the settings of a member under etcd's names. Secrets are left out, and so are URLs that may contain them.
///
/// # Source
/// etcd `server/embed/etcd.go` `print`.
pub fn log_settings(config: &Config, versions: Versions<'_>) {
    let discovery = &config.discovery;
    let paths = DataDir::locate(&config.data_dir, config.wal_dir.as_deref());
    let urls = |urls: &etcd_membership::Urls| urls.to_strings().join(",");
    info!(
        etcd_version = versions.etcd,
        own_version = versions.own,
        git_sha = versions.commit,
        rust_version = versions.compiler,
        max_cpu_set = process::cores(),
        member_initialized = log::exists(&paths.wal).unwrap_or(false),
        name = config.name,
        data_dir = %config.data_dir.display(),
        wal_dir = %paths.wal.display(),
        force_new_cluster = config.force_new_cluster,
        heartbeat_interval = show_duration(config.heartbeat_interval),
        election_timeout = show_duration(config.election_timeout),
        initial_election_tick_advance = config.initial_election_tick_advance,
        snapshot_count = config.snapshot_count,
        snapshot_catchup_entries = config.snapshot_catchup_entries,
        max_wals = config.max_wals,
        initial_advertise_peer_urls = urls(&config.initial_advertise_peer_urls),
        listen_peer_urls = urls(&config.listen_peer_urls),
        advertise_client_urls = urls(&config.advertise_client_urls),
        listen_client_urls = urls(&config.listen_client_urls),
        listen_client_http_urls = urls(&config.listen_client_http_urls),
        listen_metrics_urls = urls(&config.listen_metrics_urls),
        cors = config.cors.join(","),
        host_whitelist = config.host_whitelist.join(","),
        initial_cluster = config.initial_cluster,
        initial_cluster_state = format!("{:?}", config.initial_cluster_state).to_lowercase(),
        // With an autopilot, the token admits new members.
        initial_cluster_token = if config.has_autopilot() { "***" } else { &config.initial_cluster_token },
        quota_backend_bytes = config.quota_backend_bytes,
        max_request_bytes = config.max_request_bytes,
        max_concurrent_streams = config.max_concurrent_streams,
        pre_vote = config.pre_vote,
        feature_gates = config.feature_gates,
        initial_corrupt_check = config.has_gate("InitialCorruptCheck"),
        corrupt_check_time_interval = show_duration(config.corrupt_check_time),
        compact_check_time_interval = show_duration(config.compact_hash_check_time),
        auto_compaction_mode = config.auto_compaction_mode,
        auto_compaction_retention = config.auto_compaction_retention,
        discovery_token = discovery.token,
        discovery_endpoints = discovery.endpoints.join(","),
        discovery_srv = discovery.srv,
        downgrade_check_interval = show_duration(config.downgrade_check_time),
        max_learners = config.max_learners,
        // This server has only this level. The flag does not change it.
        v2_deprecation = "write-only",
        "starting an etcd server"
    );
}
