//! One watcher with its own stream.

use bytes::Bytes;
use etcd_proto::etcdserverpb::{WatchCreateRequest, WatchResponse};
use etcd_proto::keys::prefix_range;

use crate::{CallError, Client, WatchUpdate, Watches};

/// The reason of a watcher that the server has ended without one.
pub(crate) const CLOSED: &str = "the server has ended the watch";

/// A watcher. After a lost connection, it continues on another member without a gap or a duplicate. It ends when
/// it is dropped.
#[derive(Debug)]
pub struct Watch {
    watches: Watches,
    error: Option<CallError>,
}

impl Client {
    /// Starts a watcher, and waits until a member has confirmed it. So it gets all changes after this returns.
    /// There is no time limit.
    ///
    /// # Errors
    /// If the server refuses the watcher or the login.
    pub async fn watch(&self, request: WatchCreateRequest) -> Result<Watch, CallError> {
        let mut watch = Watch { watches: Watches::new(self.clone()), error: None };
        watch.watches.add(request).await;
        if !watch.watches.wait_until_created().await {
            watch.next().await?;
        }
        Ok(watch)
    }

    /// Watches all keys that begin with `prefix`, from now on.
    ///
    /// # Errors
    /// As [`Client::watch`].
    pub async fn watch_prefix(&self, prefix: impl Into<Bytes>) -> Result<Watch, CallError> {
        let (key, range_end) = prefix_range(prefix.into());
        self.watch(WatchCreateRequest { key, range_end, ..WatchCreateRequest::default() }).await
    }
}

impl Watch {
    /// Waits for the next events, or for a progress notification if the request asks for them. The events of one
    /// revision are in one response. Cancel safety: no event is lost.
    ///
    /// # Errors
    /// [`CallError::Compacted`] or [`CallError::WatchCanceled`]. The watcher has ended, and repeats its error.
    pub async fn next(&mut self) -> Result<WatchResponse, CallError> {
        if let Some(error) = &self.error {
            return Err(error.clone());
        }
        let error = match self.watches.next().await.1 {
            WatchUpdate::Response(response) => return Ok(response),
            WatchUpdate::Canceled(response, _) if response.compact_revision != 0 => {
                CallError::Compacted { revision: response.compact_revision }
            }
            WatchUpdate::Canceled(_, reason) => CallError::WatchCanceled(reason),
            WatchUpdate::Closed => CallError::WatchCanceled(CLOSED.to_owned()),
        };
        Err(self.error.insert(error).clone())
    }
}
