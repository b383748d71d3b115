//! The watchdog of systemd, which restarts a member that hangs.

use std::convert::Infallible;

use sd_notify::NotifyState;
use tracing::{info, warn};

/// The number of notifications in `WatchdogSec=`. One of them can be late, or be left out on a busy machine.
const NOTIFICATIONS: u32 = 4;

/// Notifies systemd while `is_ticking` says that Raft makes progress. Runs until dropped.
///
/// Without `WatchdogSec=` in the unit, it does nothing.
pub(crate) async fn notify_watchdog(is_ticking: impl Fn() -> bool) -> Infallible {
    let Some(limit) = sd_notify::watchdog_enabled() else { return std::future::pending().await };
    info!(limit_ms = limit.as_millis(), "notifying the watchdog of the init system");
    loop {
        if is_ticking() {
            if let Err(error) = sd_notify::notify(&[NotifyState::Watchdog]) {
                warn!(%error, "failed to notify the watchdog");
            }
        } else {
            warn!("the raft thread makes no progress; the watchdog is not notified");
        }
        tokio::time::sleep(limit / NOTIFICATIONS).await;
    }
}
