//! Features that are not supported, and flags that have no effect.
//!
//! If a flag in [`UNSUPPORTED`] is not at its default on the command line, the start fails. To support the flag, delete its line.

use crate::config::Config;
use crate::flags;
use crate::inspect::Source;
use crate::layers::Layers;

/// Each flag, and what to do instead.
pub(crate) const UNSUPPORTED: &[(&str, &str)] = &[
    ("proxy", "connect clients directly to the members: etcd 3.6 has no v2 proxy either"),
    ("experimental-enable-v2v3", "remove it: etcd 3.6 has no such emulation either"),
];

/// Each flag, and why it has no effect. These flags are accepted, so that old start scripts work.
pub(crate) const NO_EFFECT: &[(&str, &str)] = &[
    ("backend-bbolt-freelist-type", "the database does not use bbolt"),
    ("max-snapshots", "there are no snapshot files"),
    ("client-cert-file", "the JSON gateway does not connect to the client port"),
    ("client-key-file", "the JSON gateway does not connect to the client port"),
    ("logger", "the log is always structured"),
    ("log-package-levels", "there are no log levels for packages; use --log-level"),
    ("next-cluster-version-compatible", "it was for upgrades from 3.4 to 3.5"),
    ("proxy-failure-wait", "there is no v2 proxy"),
    ("proxy-refresh-interval", "there is no v2 proxy"),
    ("proxy-dial-timeout", "there is no v2 proxy"),
    ("proxy-write-timeout", "there is no v2 proxy"),
    ("proxy-read-timeout", "there is no v2 proxy"),
];

/// Ignores keys and variables that would prevent the start here, but that etcd 3.7 does not read.
pub(crate) fn ignore_removed(layers: &mut Layers) {
    for (flag, instead) in UNSUPPORTED {
        if layers.differs(flag) {
            layers.ignore_removed(flag, instead);
        }
    }
    let others = ["initial-cluster", "discovery-srv", "discovery-endpoints"];
    let is_used = |flag: &&str| match layers.find(flag) {
        Some((value, _)) if value.as_str() == Some("") => false,
        Some((_, Source::Argument | Source::Variable)) => true,
        _ => layers.differs(flag),
    };
    let other = others.into_iter().find(is_used);
    if let Some(other) = other.filter(|_| layers.differs("discovery")) {
        layers.ignore_removed("discovery", &format!("--{other} is set"));
    }
}

/// Returns one line for each unsupported setting. `differs` tells whether a flag is not at its default.
pub(crate) fn unsupported(config: &Config, differs: impl Fn(&str) -> bool) -> Vec<String> {
    let mut lines: Vec<String> = UNSUPPORTED
        .iter()
        .filter(|(flag, _)| differs(flag))
        .map(|(flag, instead)| format!("--{flag}: not supported; {instead}"))
        .collect();
    lines.extend(missing_v2(config.enable_v2, cfg!(feature = "v2")));
    lines
}

/// Returns a line if the v2 API is wanted and not part of the program.
pub(crate) fn missing_v2(is_wanted: bool, is_built_in: bool) -> Option<String> {
    let line = "--enable-v2: this program was built without the v2 API; remove the flag";
    (is_wanted && !is_built_in).then(|| line.to_owned())
}

/// Flags that etcd will remove, with the warning that it logs if one is set. Scripts search for these texts.
const DEPRECATED: &[(&str, &str)] = &[
    ("max-snapshots", "--max-snapshots is deprecated in 3.6 and will be decommissioned in 3.8"),
    (
        "v2-deprecation",
        "--v2-deprecation is deprecated and scheduled for removal in v3.8. The default value is enforced, ignoring \
         user input",
    ),
];

/// Returns one line for each flag that is set but has no effect, and one for each that etcd will remove.
pub(crate) fn without_effect(is_set: impl Fn(&str) -> bool, differs: impl Fn(&str) -> bool) -> Vec<String> {
    let ignored = flags::all().filter(|flag| flag.kind == flags::Kind::Ignored && is_set(flag.name));
    let ignored = ignored.map(|flag| format!("flag --{} is no longer supported - ignoring", flag.name));
    let without = NO_EFFECT.iter().filter(|(flag, _)| differs(flag));
    let without = without.map(|(flag, why)| format!("--{flag} has no effect: {why}"));
    let deprecated = DEPRECATED.iter().filter(|(flag, _)| is_set(flag)).map(|(_, text)| (*text).to_owned());
    ignored.chain(without).chain(deprecated).collect()
}
