//! The rules for combinations of values, in etcd's order and with its texts.
//!
//! Source: etcd `server/embed/config.go`, `Validate`; `server/etcdmain/config.go`, `validate`.

mod urls;

use std::ops::RangeInclusive;
use std::time::Duration;

use etcd_go_syntax::Quoted;

use crate::config::{Autopilot, Config};
use crate::{duration, gates};

/// Invalid words, by flag.
pub(crate) type LateWords = [(&'static str, String)];

/// Returns all errors. The first one is the one that etcd would report.
pub(crate) fn check(config: &Config, late: &LateWords) -> Vec<String> {
    let mut errors = Vec::new();
    discovery_fallback(config, &mut errors);
    logging(config, late, &mut errors);
    urls::check(config, &mut errors);
    bootstrap(config, late, &mut errors);
    timers(config, &mut errors);
    if config.is_set("listen-client-urls") && config.advertise_client_urls.is_empty() {
        errors.push(
            "--advertise-client-urls is required when --listen-client-urls is set explicitly".to_owned(),
        );
    }
    match word(late, "auto-compaction-mode") {
        Some("") => errors.push("undefined auto-compaction-mode".to_owned()),
        Some(mode) => errors.push(format!("unknown auto-compaction-mode {}", Quoted(mode))),
        None => errors.extend(config.auto_compaction().err()),
    }
    features(config, &mut errors);
    tls(config, late, &mut errors);
    autopilot(config, &mut errors);
    errors
}

fn word<'a>(late: &'a LateWords, flag: &str) -> Option<&'a str> {
    late.iter().find(|(name, _)| *name == flag).map(|(_, word)| word.as_str())
}

fn discovery_fallback(config: &Config, errors: &mut Vec<String>) {
    if config.discovery.fallback == "proxy" {
        errors.push(
            "v2 proxy is deprecated, and --discovery-fallback can't be configured as \"proxy\"".to_owned(),
        );
    }
}

fn logging(config: &Config, late: &LateWords, errors: &mut Vec<String>) {
    if let Some(logger) = word(late, "logger") {
        errors.push(format!("unknown logger option {}", Quoted(logger)));
    }
    let outputs = &config.log_outputs;
    if outputs.len() > 1 && outputs.iter().any(|output| output == "default") {
        errors.push("multi logoutput for \"default\" is not supported yet".to_owned());
    }
    if outputs.iter().any(String::is_empty) {
        errors.push("--log-outputs must not contain an empty target".to_owned());
    }
    let is_file =
        |output: &&String| !matches!(output.as_str(), "default" | "stderr" | "stdout" | "systemd/journal");
    if config.enable_log_rotation && outputs.iter().filter(is_file).count() != 1 {
        errors.push(
            "--log-outputs requires a single file path when --enable-log-rotation is set: only files can be rotated"
                .to_owned(),
        );
    }
    if let Some(level) = word(late, "log-level") {
        errors.push(format!("unrecognized level: {}", Quoted(level)));
    }
    if let Some(format) = word(late, "log-format") {
        errors.push(format!("unknown log format: {format}, supported values json, console"));
    }
}

fn bootstrap(config: &Config, late: &LateWords, errors: &mut Vec<String>) {
    if let Some(state) = word(late, "initial-cluster-state") {
        errors.push(format!("unexpected clusterState {}", Quoted(state)));
    }
    let discovery = &config.discovery;
    let ways = [
        !config.initial_cluster.is_empty(),
        !discovery.url.is_empty(),
        !discovery.srv.is_empty(),
        !discovery.endpoints.is_empty(),
    ];
    if ways.into_iter().filter(|&way| way).count() > 1 {
        let names = ["initial-cluster", "discovery", "discovery-srv", "discovery-endpoints"];
        let set = names.iter().zip(ways).filter(|(_, way)| *way).map(|(name, _)| format!("--{name}"));
        errors.push(format!(
            "multiple discovery or bootstrap flags are set. Choose one of \"initial-cluster\", \"discovery\", \
             \"discovery-endpoints\" or \"discovery-srv\" (set are {})",
            set.collect::<Vec<_>>().join(" and ")
        ));
    }
    if discovery.token.is_empty() != discovery.endpoints.is_empty() {
        errors.push("both --discovery-token and --discovery-endpoints must be set".to_owned());
    }
    if discovery.endpoints.iter().any(|endpoint| endpoint.trim().is_empty()) {
        errors.push("--discovery-endpoints must not contain empty endpoints".to_owned());
    }
    if config.name.contains([',', '=']) {
        let name = Quoted(&config.name);
        errors
            .push(format!("--name {name} must not contain ',' or '=', the separators of --initial-cluster"));
    }
}

fn timers(config: &Config, errors: &mut Vec<String>) {
    const LONGEST_ELECTION_MS: u128 = 50_000;
    let (heartbeat, election) = (config.heartbeat_interval.as_millis(), config.election_timeout.as_millis());
    if heartbeat == 0 {
        errors.push("--heartbeat-interval must be >0 (set to 0ms)".to_owned());
    }
    if election == 0 {
        errors.push("--election-timeout must be >0 (set to 0ms)".to_owned());
    }
    if heartbeat != 0 && election != 0 && 5 * heartbeat > election {
        errors.push(format!(
            "--election-timeout[{election}ms] should be at least as 5 times as --heartbeat-interval[{heartbeat}ms]"
        ));
    }
    if election > LONGEST_ELECTION_MS {
        errors.push(format!(
            "--election-timeout[{election}ms] is too long, and should be set less than {LONGEST_ELECTION_MS}ms"
        ));
    }
}

fn features(config: &Config, errors: &mut Vec<String>) {
    if config.tracing.enable && !(0..=1_000_000).contains(&config.tracing.sampling_rate) {
        errors.push(format!(
            "distributed tracing configurition is not valid: (sampling rate must be between 0 and 1000000, not {})",
            config.tracing.sampling_rate
        ));
    }
    match gates::parse(&config.feature_gates) {
        Err(error) => errors.push(error),
        Ok(gates) if gates["LeaseCheckpointPersist"] && !gates["LeaseCheckpoint"] => errors.push(
            "enabling feature gate LeaseCheckpointPersist requires enabling feature gate LeaseCheckpoint"
                .to_owned(),
        ),
        Ok(_) => {}
    }
    if config.compact_hash_check_time.is_zero() {
        let set = duration::show(config.compact_hash_check_time);
        errors.push(format!("--compact-hash-check-time must be >0 (set to {set})"));
    }
}

fn tls(config: &Config, late: &LateWords, errors: &mut Vec<String>) {
    for flag in ["tls-min-version", "tls-max-version"] {
        if let Some(version) = word(late, flag) {
            let version = Quoted(version);
            errors.push(format!("unexpected TLS version {version} (must be one of: TLS1.2, TLS1.3)"));
        }
    }
    let (min, max) = (&config.tls_min_version, &config.tls_max_version);
    if !max.is_empty() && min > max {
        errors.push(format!("min version ({min}) is greater than max version ({max})"));
    }
    if min == "TLS1.3" && !config.cipher_suites.is_empty() {
        errors.push("cipher suites cannot be configured when only TLS1.3 is enabled".to_owned());
    }
    let made = config.client_tls.auto_tls || config.peer_tls.auto_tls;
    if made && config.self_signed_cert_validity == 0 {
        errors.push("selfSignedCertValidity is invalid,it should be greater than 0".to_owned());
    }
}

fn autopilot(config: &Config, errors: &mut Vec<String>) {
    const STABILIZATION: RangeInclusive<Duration> = Duration::from_millis(100)..=Duration::from_secs(3600);
    if !config.has_autopilot() {
        let idle = ["remove-dead-after", "stabilization-time"].into_iter().filter(|flag| config.is_set(flag));
        errors.extend(idle.map(|flag| format!("--{flag} requires --cluster-size or --cluster-size-file")));
        return;
    }
    let Autopilot { cluster_size_file, remove_dead_after, stabilization_time, .. } = &config.autopilot;
    if config.is_set("cluster-size") && cluster_size_file.is_some() {
        errors.push("--cluster-size and --cluster-size-file exclude each other".to_owned());
    }
    let stabilization = duration::show(*stabilization_time);
    if !STABILIZATION.contains(stabilization_time) {
        errors.push(format!("--stabilization-time must be between 100ms and 1h (set to {stabilization})"));
    }
    if !remove_dead_after.is_zero() && remove_dead_after < stabilization_time {
        errors.push(format!(
            "--remove-dead-after must be 0 or at least --stabilization-time ({stabilization})"
        ));
    }
    if config.max_learners == 0 {
        errors.push("--max-learners must be >0 with a cluster size: new members join as learners".to_owned());
    }
}
