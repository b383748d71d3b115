//! Returns unused disk space to the file system while the member serves, so that nobody has to defragment.

use std::convert::Infallible;
use std::time::Duration;

use etcd_storage::{DefragmentError, Defragmented, Storage};
use etcd_telemetry::with_causes;
use tracing::warn;

/// The interval of the checks.
const INTERVAL: Duration = Duration::from_secs(5);

/// The number of checks for which growing garbage delays the work.
const MAX_DELAYS: u32 = 12;

/// The pause after a failure. Its usual causes, a full disk or a corrupt row, do not go away quickly.
const BACKOFF: Duration = Duration::from_secs(300);

/// Decides when space is reclaimed.
#[derive(Debug, Default)]
struct Schedule {
    /// The reclaimable bytes at the previous check.
    previous: u64,
    delays: u32,
}

impl Schedule {
    /// Growing garbage means that a compaction is running. Waiting for its end avoids copying rows that it will delete.
    fn is_due(&mut self, is_worth_it: bool, reclaimable: u64) -> bool {
        let is_growing = reclaimable > std::mem::replace(&mut self.previous, reclaimable);
        let must_wait = is_worth_it && is_growing && self.delays < MAX_DELAYS;
        self.delays = if must_wait { self.delays + 1 } else { 0 };
        is_worth_it && !must_wait
    }
}

/// Runs until dropped. A copy that is running then ends when the storage is closed.
pub(crate) async fn reclaim_space(storage: Storage) -> Infallible {
    let mut schedule = Schedule::default();
    loop {
        tokio::time::sleep(INTERVAL).await;
        let size = storage.size();
        if !schedule.is_due(size.is_worth_reclaiming(), size.reclaimable) {
            continue;
        }
        let storage = storage.clone();
        let error = match tokio::task::spawn_blocking(move || storage.reclaim()).await {
            Ok(Ok(Defragmented { before, after })) if after.has_improved_on(before) => continue,
            Ok(Ok(_)) => "nothing could be freed; the disk may be too full for a copy".to_owned(),
            Ok(Err(DefragmentError::Running | DefragmentError::Replaced)) => continue,
            Ok(Err(error)) => with_causes(&error),
            Err(panic) => panic.to_string(),
        };
        warn!(error, "cannot return unused disk space; it will be tried again");
        tokio::time::sleep(BACKOFF).await;
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn space_is_reclaimed_when_a_compaction_has_ended_or_takes_long() {
        let mut schedule = Schedule::default();
        let checks = [(false, 1), (false, 1), (true, 50), (true, 90), (true, 90), (false, 0)];
        let due = checks.map(|(is_worth_it, reclaimable)| schedule.is_due(is_worth_it, reclaimable));
        assert_eq!(due, [false, false, false, false, true, false]);
        let first = (1..).position(|reclaimable| schedule.is_due(true, reclaimable));
        assert_eq!(first, Some(MAX_DELAYS as usize));
    }
}
