//! Checks the size of the database. Raises the `NOSPACE` alarm when a write has filled it, and clears the alarm when
//! there is enough space again.

pub(crate) mod limit;
pub(crate) mod rewrites;

use std::convert::Infallible;
use std::time::Duration;

use etcd_proto::etcdserverpb::alarm_request::AlarmAction;
use tracing::{info, warn};

use crate::replica::ServerReplica;

/// The interval of the checks.
const INTERVAL: Duration = Duration::from_millis(500);

/// The result of one check.
#[derive(Debug, Clone, Copy)]
struct Check {
    is_raised: bool,
    /// Whether this member has raised the alarm, and not an operator.
    is_ours: bool,
    is_full: bool,
    has_room: bool,
    /// Whether requests that need space were applied since the start, and since the alarm was last cleared.
    has_grown: bool,
}

impl Check {
    /// Returns the change of the alarm that is necessary.
    ///
    /// A full database alone does not raise the alarm: if an operator has cleared it, it stays cleared until the next
    /// request that needs space. This member refuses such a request and raises the alarm at once. Other members may
    /// have enough space and propose it.
    ///
    /// # Source
    /// etcd `server/etcdserver/apply/apply.go` `quotaApplierV3`.
    const fn action(self) -> Option<AlarmAction> {
        if !self.is_raised && self.is_full && self.has_grown {
            Some(AlarmAction::Activate)
        } else if self.is_raised && self.is_ours && self.has_room {
            Some(AlarmAction::Deactivate)
        } else {
            None
        }
    }
}

/// Runs until dropped.
///
/// The size falls with each compaction, so no operator has to defragment the database or clear the alarm.
///
/// If an operator raises the alarm while there is enough space, only an operator can clear it.
pub(crate) async fn watch_quota(replica: ServerReplica) -> Infallible {
    // An alarm from before the start was probably raised by this task.
    let mut is_ours = replica.is_out_of_space();
    let grown_at_start = replica.grown();
    loop {
        tokio::time::sleep(INTERVAL).await;
        // A refused request may have raised the alarm, although a smaller one would fit. So the size alone is not
        // sufficient.
        let has_raised = replica.take_raised_alarm();
        let is_raised = replica.is_out_of_space();
        let has_grown = replica.has_grown_since(grown_at_start);
        let size = replica.database_size();
        let quota = replica.quota();
        is_ours = is_raised && (is_ours || has_raised || quota.is_full(size));
        let (is_full, has_room) = (quota.is_full(size), quota.has_room(size));
        let check = Check { is_raised, is_ours, is_full, has_room, has_grown };
        let Some(action) = check.action() else { continue };
        match replica.propose_space_alarm(action).await {
            Ok(()) if action == AlarmAction::Activate => {
                warn!(size, quota = quota.reported(), "message exceeded backend quota; raising alarm");
            }
            Ok(()) => info!(size, quota = quota.reported(), "the database has room again"),
            Err(error) => warn!(%error, size, "cannot update the NOSPACE alarm of this member yet"),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_cleared_alarm_is_raised_again_after_a_write() {
        let full =
            Check { is_raised: false, is_ours: false, is_full: true, has_room: false, has_grown: false };
        assert_eq!(full.action(), None);
        assert_eq!(Check { has_grown: true, ..full }.action(), Some(AlarmAction::Activate));
        assert_eq!(Check { has_grown: true, is_full: false, ..full }.action(), None);
        let raised = Check { is_raised: true, has_grown: true, ..full };
        assert_eq!(raised.action(), None);
        let emptied = Check { is_full: false, has_room: true, ..raised };
        assert_eq!(emptied.action(), None, "an operator has raised it");
        assert_eq!(Check { is_ours: true, ..emptied }.action(), Some(AlarmAction::Deactivate));
    }
}
