//! `--feature-gates`: the known names and their defaults.

use std::collections::BTreeMap;

use crate::config::Config;
use etcd_go_syntax::parse_bool;

/// Name, default, and whether it is an alpha feature.
const KNOWN: &[(&str, bool, bool)] = &[
    ("CompactHashCheck", false, true),
    ("FastLeaseKeepAlive", true, false),
    ("InitialCorruptCheck", false, true),
    ("LeaseCheckpoint", false, true),
    ("LeaseCheckpointPersist", false, true),
    ("PriorityRequest", false, true),
    ("SetMemberLocalAddr", false, true),
    ("StopGRPCServiceOnDefrag", false, true),
    // Has no effect: it changes only the buffers of etcd's own database.
    ("TxnModeWriteWithSharedBuffer", true, false),
];

/// Parses `Name=bool,…`, and returns the state of every gate.
///
/// # Errors
/// etcd's message for the first invalid item.
pub(crate) fn parse(text: &str) -> Result<BTreeMap<&'static str, bool>, String> {
    let mut gates: BTreeMap<&str, bool> = KNOWN.iter().map(|(name, default, _)| (*name, *default)).collect();
    // A gate that is named has priority over `AllAlpha` and `AllBeta`, at any position.
    let mut named = BTreeMap::new();
    for item in text.split(',').map(str::trim).filter(|item| !item.is_empty()) {
        let (name, value) = item.split_once('=').ok_or_else(|| format!("missing bool value for {item}"))?;
        let (name, value) = (name.trim(), value.trim());
        let value =
            parse_bool(value).map_err(|error| format!("invalid value of {name}={value}, err: {error}"))?;
        match name {
            "AllAlpha" => gates.extend(KNOWN.iter().filter(|gate| gate.2).map(|gate| (gate.0, value))),
            "AllBeta" => gates.extend(KNOWN.iter().filter(|gate| !gate.2).map(|gate| (gate.0, value))),
            _ => {
                let known = KNOWN.iter().find(|gate| gate.0 == name);
                let (name, ..) = known.ok_or_else(|| format!("unrecognized feature gate: {name}"))?;
                named.insert(*name, value);
            }
        }
    }
    gates.extend(named);
    Ok(gates)
}

impl Config {
    /// Returns all feature gates: name, stage as in etcd, and whether it is enabled.
    pub fn gates(&self) -> Vec<(&'static str, &'static str, bool)> {
        let gates = parse(&self.feature_gates).unwrap_or_default();
        let stage = |alpha: bool| if alpha { "ALPHA" } else { "BETA" };
        let on = |name: &str| gates.get(name).copied().unwrap_or(false);
        KNOWN.iter().map(|(name, _, alpha)| (*name, stage(*alpha), on(name))).collect()
    }

    /// Returns whether a feature is enabled. If the flag does not mention it, its default counts; unknown
    /// features are disabled.
    pub fn has_gate(&self, name: &str) -> bool {
        let gates = parse(&self.feature_gates);
        gates.is_ok_and(|gates| gates.get(name).copied().unwrap_or(false))
    }
}
