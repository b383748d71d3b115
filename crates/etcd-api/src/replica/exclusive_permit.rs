//! The permit for requests that run one after another.

use std::fmt;
use std::time::Duration;

use tokio::runtime::Handle;

use crate::limits::Slot;

/// The permit for a request that delays all others while it is applied. Such requests run one after another. Dropping the
/// permit starts the next one.
pub struct ExclusivePermit {
    slot: Slot,
    runtime: Handle,
}

impl ExclusivePermit {
    /// Requires a Tokio runtime.
    pub(crate) fn new(slot: Slot) -> Self {
        Self { slot, runtime: Handle::current() }
    }

    /// Releases the permit after a pause, so that other requests get most of the time.
    pub fn end_after(self, pause: Duration) {
        let Self { slot, runtime } = self;
        runtime.spawn(async move {
            tokio::time::sleep(pause).await;
            drop(slot);
        });
    }
}

impl fmt::Debug for ExclusivePermit {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("ExclusivePermit").finish_non_exhaustive()
    }
}
