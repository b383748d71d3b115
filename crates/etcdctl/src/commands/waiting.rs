//! Shows that a long call is still running.

use std::pin::pin;
use std::time::{Duration, Instant};

use etcd_cli::Progress;
use tokio::time::timeout;

/// Waits for a call whose progress the server does not report. Meanwhile, a terminal shows the seconds that have passed.
pub(super) async fn with_seconds<T>(what: &str, call: impl Future<Output = T>) -> T {
    let (mut call, mut progress, begun) = (pin!(call), Progress::new(), Instant::now());
    loop {
        if let Ok(outcome) = timeout(Duration::from_secs(1), &mut call).await {
            return outcome;
        }
        progress.show(what, begun.elapsed().as_secs(), 0, |seconds| format!("{seconds} s"));
    }
}
