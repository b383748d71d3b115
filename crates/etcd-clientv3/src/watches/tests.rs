use etcd_proto::mvccpb::KeyValue;

use super::*;
use crate::Settings;

async fn watches(starts: &[i64]) -> Watches {
    let mut watches = Watches::new(Client::new(Settings::new(["127.0.0.1:1"])));
    for &start_revision in starts {
        watches.add(WatchCreateRequest { start_revision, ..WatchCreateRequest::default() }).await;
    }
    watches
}

fn response(watch_id: i64, revision: i64, events: &[i64]) -> WatchResponse {
    let event = |&mod_revision: &i64| Event {
        kv: Some(KeyValue { mod_revision, ..KeyValue::default() }),
        ..Event::default()
    };
    let header = Some(ResponseHeader { revision, ..ResponseHeader::default() });
    WatchResponse { header, watch_id, events: events.iter().map(event).collect(), ..WatchResponse::default() }
}

fn created(watch_id: i64, revision: i64) -> WatchResponse {
    WatchResponse { created: true, ..response(watch_id, revision, &[]) }
}

#[tokio::test]
async fn a_watcher_continues_after_what_it_has_received() {
    for (start, received, expected) in [
        (0, created(1, 7), 8),
        (3, created(1, 7), 3),
        (3, response(1, 7, &[3, 4]), 5),
        (3, response(1, 7, &[]), 8),
        // The member is behind.
        (9, response(1, 7, &[]), 9),
        (3, WatchResponse { fragment: true, ..response(1, 7, &[3]) }, 3),
        // Old servers send this before the events of a watcher that is behind.
        (3, response(NO_ID, 7, &[]), 3),
    ] {
        let mut watches = watches(&[start]).await;
        watches.assign(received.clone());
        assert_eq!(watches.watchers[0].create.start_revision, expected, "{start}: {received:?}");
    }
}

#[tokio::test]
async fn fragments_are_joined_and_not_kept_for_a_new_stream() {
    let mut watches = watches(&[3]).await;
    let fragment = WatchResponse { fragment: true, ..response(1, 7, &[3]) };
    watches.assign(fragment.clone());
    watches.watchers[0].restart();
    watches.assign(fragment);
    watches.assign(response(1, 7, &[3, 4]));
    let (1, WatchUpdate::Response(joined)) = watches.next().await else { panic!("no response") };
    assert_eq!(joined, response(1, 7, &[3, 3, 4]));
}

#[tokio::test]
async fn a_refusal_ends_the_watcher_that_was_not_confirmed() {
    let mut watches = watches(&[0, 0, 0]).await;
    watches.assign(created(1, 7));
    watches.assign(WatchResponse { canceled: true, cancel_reason: "no".into(), ..created(NO_ID, 7) });
    assert!(matches!(watches.next().await, (2, WatchUpdate::Canceled(_, reason)) if reason == "no"));
    assert_eq!(watches.watchers.len(), 2);
}
