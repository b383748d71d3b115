//! Flags for checks, tuning, unsafe features, and general ones.

use super::spec::FlagSpec;
use super::spec::Kind::{Bool, Duration, Int, Text};

const fn flag(name: &'static str, kind: super::Kind, default: &'static str, help: &'static str) -> FlagSpec {
    FlagSpec::new(name, kind, default, help)
}

pub(super) const FLAGS: &[FlagSpec] = &[
    flag(
        "corrupt-check-time",
        Duration,
        "0s",
        "Time between two checks that all members have the same data; 0 disables them.",
    ),
    flag("compact-hash-check-time", Duration, "1m", "Time between two comparisons of compaction hashes."),
    flag(
        "compaction-batch-limit",
        Int,
        "0",
        "Maximum number of revisions in one batch of a compaction; 0 means 1000.",
    ),
    flag(
        "compaction-sleep-interval",
        Duration,
        "0s",
        "Pause between two batches of a compaction; 0 means 10ms.",
    ),
    flag(
        "watch-progress-notify-interval",
        Duration,
        "0s",
        "Time between two progress notifications of a watcher; 0 means 10m.",
    ),
    flag("downgrade-check-time", Duration, "5s", "Time between two checks during a downgrade."),
    flag(
        "scrub-interval",
        Duration,
        "24h",
        "Time between two scrubs, which read all data to find corruption; 0 disables them. Not a flag of etcd.",
    ),
    flag(
        "auto-repair",
        Bool,
        "true",
        "Repair this member from its peers if its data is corrupt; otherwise it stops. Not a flag of etcd.",
    ),
    flag("warning-apply-duration", Duration, "100ms", "Log a warning if applying an entry takes longer."),
];

pub(super) const UNSAFE: &[FlagSpec] = &[
    flag(
        "force-new-cluster",
        Bool,
        "false",
        "Start a new cluster that consists only of this member, with its data.",
    ),
    flag("unsafe-no-fsync", Bool, "false", "Skip all syncs of the disk: a crash loses data."),
];

pub(super) const GENERAL: &[FlagSpec] = &[
    flag(
        "config-file",
        Text,
        "",
        "YAML or JSON file with the whole configuration. All other flags and variables are ignored then.",
    )
    .no_yaml(),
    flag("version", Bool, "false", "Print the version and exit.").no_yaml(),
];
