//! Collects the state of the cluster periodically while a page is open.

use std::collections::VecDeque;
use std::sync::Arc;
use std::time::Duration;

use axum::body::Bytes;
use etcd_clientv3::Client;
use futures_util::{Stream, StreamExt as _, stream};
use parking_lot::Mutex;
use tokio::sync::Notify;
use tokio::sync::broadcast::{self, error::RecvError};
use tokio::time::{Instant, sleep_until};

use super::overview::Observer;
use super::routes::line;
use crate::commands::explain::Survey;

/// The interval between two surveys.
const PAUSE: Duration = Duration::from_secs(2);

/// The time limit for each call. A member that takes longer counts as down.
const LIMIT: Duration = Duration::from_secs(2);

/// The number of recent overviews that a new page gets for its charts: five minutes.
const MAX_RECENT: usize = 150;

/// Sends overviews of the cluster to the open pages.
#[derive(Debug)]
pub(super) struct Monitor {
    shared: Arc<Shared>,
}

#[derive(Debug)]
struct Shared {
    recent: Mutex<VecDeque<Bytes>>,
    updates: broadcast::Sender<Bytes>,
    opened: Notify,
}

impl Monitor {
    /// Starts the task that collects the state. It runs until the process exits.
    pub(super) fn start(client: &Client) -> Self {
        let (updates, _) = broadcast::channel(16);
        let shared = Arc::new(Shared { recent: Mutex::default(), updates, opened: Notify::new() });
        tokio::spawn(watch(client.with_timeout(LIMIT), Arc::clone(&shared)));
        Self { shared }
    }

    /// Returns the recent overviews, followed by each new one.
    pub(super) fn follow(&self) -> impl Stream<Item = Bytes> + use<> {
        let recent = self.shared.recent.lock();
        let updates = self.shared.updates.subscribe();
        let old: Vec<Bytes> = recent.iter().cloned().collect();
        drop(recent);
        self.shared.opened.notify_one();
        let updates = stream::unfold(updates, |mut updates| async move {
            loop {
                match updates.recv().await {
                    Ok(overview) => return Some((overview, updates)),
                    // The page was too slow and has missed some. Continue with the next one.
                    Err(RecvError::Lagged(_)) => {}
                    Err(RecvError::Closed) => return None,
                }
            }
        });
        stream::iter(old).chain(updates)
    }
}

async fn watch(client: Client, shared: Arc<Shared>) {
    let mut survey = Survey::new(client);
    let mut observer = Observer::default();
    loop {
        if shared.updates.receiver_count() == 0 {
            shared.opened.notified().await;
            continue;
        }
        let next = Instant::now() + PAUSE;
        let overview = line(&observer.observe(&Box::pin(survey.ask()).await));
        {
            let mut recent = shared.recent.lock();
            if recent.len() == MAX_RECENT {
                recent.pop_front();
            }
            recent.push_back(overview.clone());
            // Sent under the lock, so that a page that is opened now gets it only once. Without open pages, this fails.
            let _pages = shared.updates.send(overview);
        }
        sleep_until(next).await;
    }
}
