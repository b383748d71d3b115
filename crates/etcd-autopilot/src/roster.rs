//! The record of the members that have an autopilot.

use std::collections::BTreeMap;

use etcd_membership::MemberId;
use serde::{Deserialize, Serialize};

/// For each other member, whether it had an autopilot when it last responded.
///
/// A silent member cannot say what it is, and only one with an autopilot may be removed. So members store their rosters,
/// and send them to each other. A member that nobody has seen has no entry.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(transparent)]
pub struct Roster(pub(crate) BTreeMap<MemberId, bool>);

impl Roster {
    pub(crate) fn has_autopilot(&self, id: MemberId) -> Option<bool> {
        self.0.get(&id).copied()
    }
}
