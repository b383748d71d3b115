//! Deletes the files of a former member when its successor votes.

use std::convert::Infallible;
use std::time::Duration;

use etcd_autopilot::State;
use etcd_telemetry::with_causes;
use tracing::warn;

use super::Autopilot;

const INTERVAL: Duration = Duration::from_millis(500);

impl Autopilot {
    /// Deletes the files when the member votes and knows its timeline. Runs until dropped.
    pub(crate) async fn delete_former_files(self) -> Infallible {
        loop {
            if self.monitor.status().state == State::Voter {
                let files = self.files.clone();
                match tokio::task::spawn_blocking(move || files.delete_former()).await {
                    Ok(Ok(false)) => {}
                    Ok(Err(error)) => {
                        warn!(
                            error = with_causes(&error),
                            "autopilot cannot delete the files of the former member"
                        );
                        break;
                    }
                    Ok(Ok(true)) | Err(_) => break,
                }
            }
            tokio::time::sleep(INTERVAL).await;
        }
        std::future::pending().await
    }
}
