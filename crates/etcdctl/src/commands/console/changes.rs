//! Sends changes of keys to the page.

use std::collections::VecDeque;
use std::time::Duration;

use bytes::Bytes;
use etcd_clientv3::{Client, WatchUpdate, Watches};
use etcd_proto::etcdserverpb::{WatchCreateRequest, WatchResponse};
use etcd_proto::keys::prefix_range;
use etcd_proto::mvccpb::Event;
use etcd_proto::mvccpb::event::EventType;
use futures_util::{Stream, StreamExt as _, stream};
use serde::Serialize;
use tokio::time::{Instant, timeout_at};

use super::bytes64::Bytes64;

/// Changes within this time are sent in one batch.
const PAUSE: Duration = Duration::from_millis(150);

/// The maximum number of changes in a batch. If there are more, the page gets the last ones and the number of
/// the others.
const MAX_CHANGES: usize = 100;

/// The number of bytes of a value that are sent.
const PREVIEW: usize = 120;

/// The changes in one line of the response.
#[derive(Debug, Default, Serialize)]
pub(super) struct Batch {
    changes: VecDeque<Change>,
    /// The number of changes that were left out.
    skipped: usize,
    /// The reason why the watch has ended.
    ended: Option<String>,
}

#[derive(Debug, Serialize)]
struct Change {
    key: Bytes64,
    /// The beginning of the new value, or `None` for a deleted key.
    value: Option<Bytes64>,
    size: usize,
    revision: i64,
    is_new: bool,
}

/// Watches the keys that begin with `prefix`, from `revision` on. Revision 0 means from now on.
pub(super) async fn watch(client: Client, prefix: Bytes, revision: i64) -> impl Stream<Item = Batch> {
    let (key, range_end) = prefix_range(prefix);
    let mut watches = Watches::new(client);
    watches
        .add(WatchCreateRequest { key, range_end, start_revision: revision, ..WatchCreateRequest::default() })
        .await;
    stream::unfold(Some(watches), |watches| async move {
        let mut watches = watches?;
        let batch = next(&mut watches).await;
        let is_last = batch.ended.is_some();
        Some((batch, (!is_last).then_some(watches)))
    })
    .fuse()
}

/// Waits for a change, and collects further changes for a short time.
async fn next(watches: &mut Watches) -> Batch {
    let mut batch = Batch::default();
    let (_, update) = watches.next().await;
    batch.add(update);
    let end = Instant::now() + PAUSE;
    while batch.ended.is_none() {
        match timeout_at(end, watches.next()).await {
            Ok((_, update)) => batch.add(update),
            Err(_) => break,
        }
    }
    batch
}

impl Batch {
    fn add(&mut self, update: WatchUpdate) {
        match update {
            WatchUpdate::Response(WatchResponse { events, .. }) => {
                events.iter().for_each(|event| self.push(event))
            }
            WatchUpdate::Canceled(_, reason) => self.ended = Some(reason),
            WatchUpdate::Closed => self.ended = Some("the cluster has ended the watch".to_owned()),
        }
    }

    fn push(&mut self, event: &Event) {
        let Some(pair) = &event.kv else { return };
        if self.changes.len() == MAX_CHANGES {
            self.changes.pop_front();
            self.skipped += 1;
        }
        let is_put = event.r#type == EventType::Put as i32;
        self.changes.push_back(Change {
            key: Bytes64(pair.key.clone()),
            // Copied, because a slice would keep the whole value in memory.
            value: is_put
                .then(|| Bytes64(Bytes::copy_from_slice(&pair.value[..pair.value.len().min(PREVIEW)]))),
            size: pair.value.len(),
            revision: pair.mod_revision,
            is_new: pair.version == 1,
        });
    }
}

#[cfg(test)]
mod tests {
    use etcd_proto::mvccpb::KeyValue;

    use super::*;

    fn put(revision: i64) -> Event {
        let kv = KeyValue { mod_revision: revision, value: vec![b'v'; 1000].into(), ..KeyValue::default() };
        Event { kv: Some(kv), ..Event::default() }
    }

    #[test]
    fn a_batch_keeps_the_last_changes_and_the_beginning_of_values() {
        let mut batch = Batch::default();
        let events = (1..=150).map(put).collect();
        batch.add(WatchUpdate::Response(WatchResponse { events, ..WatchResponse::default() }));
        assert_eq!((batch.changes.len(), batch.skipped), (MAX_CHANGES, 50));
        let last = batch.changes.back().unwrap();
        assert_eq!((last.revision, last.size), (150, 1000));
        assert_eq!(last.value.as_ref().unwrap().0.len(), PREVIEW);
        batch.add(WatchUpdate::Canceled(WatchResponse::default(), "no".into()));
        assert_eq!(batch.ended.as_deref(), Some("no"));
    }
}
