//! Flags for logs, metrics and traces.

use super::spec::FlagSpec;
use super::spec::Kind::{Bool, Checked, Duration, Int, Set, Text, Urls};

const fn flag(name: &'static str, kind: super::Kind, default: &'static str, help: &'static str) -> FlagSpec {
    FlagSpec::new(name, kind, default, help)
}

pub(super) const FLAGS: &[FlagSpec] = &[
    flag(
        "enable-pprof",
        Bool,
        "false",
        "Serve profiles at /debug/pprof/ on the client port, to anyone who can connect to it.",
    ),
    flag("metrics", Text, "basic", "'basic' or 'extensive' metrics."),
    flag("listen-metrics-urls", Urls, "", "Additional URLs to listen on for /metrics and /health."),
];

pub(super) const LOGGING: &[FlagSpec] = &[
    flag(
        "logger",
        Checked(&["zap", "capnslog"]),
        "zap",
        "Type of log; only 'zap' (structured) is supported.",
    ),
    flag("log-outputs", Set, "default", "Targets for the log: default, stderr, stdout or file paths."),
    flag(
        "log-level",
        Checked(&["debug", "info", "warn", "error", "dpanic", "panic", "fatal"]),
        "info",
        "Minimum severity of logged events: debug, info, warn, error, panic or fatal.",
    ),
    flag("log-format", Checked(&["json", "console"]), "json", "Format of log lines: json or console."),
    flag("enable-log-rotation", Bool, "false", "Rotate the log file in --log-outputs."),
    flag(
        "log-rotation-config-json",
        Text,
        r#"{"maxsize": 100, "maxage": 0, "maxbackups": 0, "localtime": false, "compress": false}"#,
        "Options for log rotation: size in megabytes, age in days, number of files, compression. Names are in UTC, also with localtime.",
    ),
    flag("warning-unary-request-duration", Duration, "300ms", "Log a warning if a request takes longer."),
];

pub(super) const TRACING: &[FlagSpec] = &[
    flag("enable-distributed-tracing", Bool, "false", "Send traces to an OpenTelemetry collector."),
    flag("distributed-tracing-address", Text, "localhost:4317", "Address of the collector."),
    flag(
        "distributed-tracing-service-name",
        Text,
        "etcd",
        "Service name in traces; should be the same for all members.",
    ),
    flag(
        "distributed-tracing-instance-id",
        Text,
        "",
        "Instance id in traces; must be different for each member.",
    ),
    flag("distributed-tracing-sampling-rate", Int, "0", "Number of traces to keep, out of a million."),
];
