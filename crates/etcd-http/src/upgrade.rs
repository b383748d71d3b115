//! Connections that a response takes over from HTTP, for example for a WebSocket.

use tokio_util::sync::{CancellationToken, DropGuard};
use tokio_util::task::TaskTracker;
use tokio_util::task::task_tracker::TaskTrackerToken;

/// Lets responses take over one connection. Until they finish, it stays open and counts against the connection limit.
#[derive(Debug, Clone, Default)]
pub struct Upgrades {
    open: TaskTracker,
    ended: CancellationToken,
}

/// The right to use a connection after its response. It is taken before the response is sent.
#[derive(Debug)]
pub struct Upgrade {
    _open: TaskTrackerToken,
    ended: CancellationToken,
}

impl Upgrades {
    /// Announces that the next response takes over the connection.
    pub fn begin(&self) -> Upgrade {
        Upgrade { _open: self.open.token(), ended: self.ended.clone() }
    }

    /// Waits until the connection is no longer used.
    pub(crate) async fn wait(&self) {
        self.open.close();
        self.open.wait().await;
    }

    /// Ends the use of the connection when the guard is dropped.
    pub(crate) fn end_on_drop(&self) -> DropGuard {
        self.ended.clone().drop_guard()
    }
}

impl Upgrade {
    /// Runs `work`, which uses the connection. It is dropped if the connection must end.
    pub async fn run(self, work: impl Future<Output = ()>) {
        self.ended.run_until_cancelled(work).await;
    }
}
