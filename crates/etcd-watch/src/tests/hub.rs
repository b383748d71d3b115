//! Tests of the hub, step by step.

use std::borrow::Cow;
use std::collections::VecDeque;
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::task::{Context, Wake, Waker};

use etcd_storage::Storage;

use super::{Fixture, key, show, shown, span, take};
use crate::{End, Filters, Hub, Options, Response, StartError, Watch, WatchError};

fn from(start_revision: i64, watch: Watch) -> Watch {
    Watch { start_revision, ..watch }
}

/// Options with space for about two small events.
fn small_streams() -> Options {
    Options { stream_bytes: 600, ..Options::default() }
}

#[test]
fn synced_watchers_get_each_commit_at_once() {
    let mut fixture = Fixture::new(Options::default());
    fixture.commit(&[("a", Some("0"))]);
    let stream = fixture.hub.stream();
    for watch in [key("a"), span("a", "c"), span("b", "\0"), from(4, key("a"))] {
        stream.watch(watch).unwrap();
    }
    assert_eq!(shown(&stream), "0 created at 2 | 1 created at 2 | 2 created at 2 | 3 created at 2");
    fixture.commit(&[("a", Some("1")), ("b", Some("1")), ("c", Some("1"))]);
    assert_eq!(shown(&stream), "0@3 a=1 | 1@3 a=1 b=1 | 2@3 b=1 c=1");
    fixture.commit(&[("a", None)]);
    assert_eq!(shown(&stream), "0@4 a- | 1@4 a- | 3@4 a-");
    assert!(stream.cancel(1) && !stream.cancel(1));
    fixture.commit(&[("a", Some("2"))]);
    assert_eq!(shown(&stream), "1 canceled at 4 | 0@5 a=2 | 3@5 a=2");
    assert_eq!(fixture.hub.stats().watchers, 3);
    drop(stream);
    assert_eq!(fixture.hub.stats(), crate::Stats::default());
}

#[test]
fn a_watcher_without_permission_ends_with_a_reason() {
    let mut fixture = Fixture::new(Options::default());
    let stream = fixture.hub.stream();
    for watch in [key("a"), span("a", "c"), span("b", "\0")] {
        stream.watch(watch).unwrap();
    }
    take(&stream);
    fixture.commit(&[("a", Some("1")), ("b", Some("1"))]);
    let requested = [(&b"a"[..], &b""[..]), (b"a", b"c"), (b"b", b"\0")];
    let removed = stream.cancel_unauthorized(|key, end| {
        assert!(requested.contains(&(key, end)), "{key:?} {end:?}");
        (key == b"a" && end != b"c").then_some(Cow::Borrowed("because"))
    });
    assert_eq!(removed, [0].into());
    assert_eq!(fixture.hub.stats().pending_events, 3, "the event of the first watcher is dropped");
    fixture.commit(&[("a", Some("2"))]);
    assert_eq!(shown(&stream), "1@2 a=1 b=1 | 2@2 b=1 | 0 revoked at 2: because | 1@3 a=2");
    assert_eq!((fixture.hub.stats().watchers, fixture.hub.stats().pending_events), (2, 0));
    assert!(!stream.cancel(0), "it has ended");
}

#[test]
fn a_watcher_of_the_past_catches_up_and_is_synced() {
    let mut fixture = Fixture::new(Options::default());
    for value in ["1", "2", "3"] {
        fixture.commit(&[("a", Some(value)), ("b", Some(value))]);
    }
    let stream = fixture.hub.stream();
    stream.watch(from(3, key("a"))).unwrap();
    stream.watch(from(4, span("a", "z"))).unwrap();
    stream.request_progress(0);
    stream.request_progress_all();
    assert_eq!(fixture.hub.stats().slow_watchers, 2);
    fixture.commit(&[("b", Some("4"))]);
    fixture.catch_up();
    fixture.commit(&[("a", Some("5"))]);
    assert_eq!(
        shown(&stream),
        "0 created at 4 | 1 created at 4 | 0@5 a=2 a=3 | 1@5 a=3 b=3 b=4 | -1 seen 5 | 0@6 a=5 | 1@6 a=5"
    );
    stream.request_progress(1);
    stream.request_progress_all();
    assert_eq!(shown(&stream), "1 seen 6 | -1 seen 6");
    assert_eq!(fixture.hub.stats().slow_watchers, 0);
}

#[test]
fn compaction_ends_a_watcher_of_the_past() {
    let mut fixture = Fixture::new(Options::default());
    for value in ["1", "2", "3"] {
        fixture.commit(&[("a", Some(value))]);
    }
    fixture.commit(&[("a", None)]);
    fixture.compact(5);
    let stream = fixture.hub.stream();
    stream.watch(from(4, key("a"))).unwrap();
    stream.watch(from(5, key("a"))).unwrap();
    stream.watch(key("a")).unwrap();
    stream.request_progress_all();
    assert_eq!(shown(&stream), "0 created at 5 | 1 created at 5 | 2 created at 5");
    fixture.catch_up();
    assert_eq!(shown(&stream), "0 compacted to 5 | 1@5 a- | -1 seen 5");
    assert_eq!(fixture.hub.stats().watchers, 3, "its id is still in use");
    stream.request_progress(0);
    assert_eq!(shown(&stream), "");
    assert!(stream.cancel(0));
    assert!(!stream.cancel(0), "it was removed");
    assert_eq!(shown(&stream), "0 canceled at 5");
    assert_eq!(fixture.hub.stats().watchers, 2);
}

#[test]
fn the_id_of_a_compacted_watcher_stays_in_use_until_it_is_canceled() {
    let mut fixture = Fixture::new(Options { watchers: 3, ..Options::default() });
    for value in ["1", "2", "3"] {
        fixture.commit(&[("a", Some(value))]);
    }
    fixture.compact(4);
    let stream = fixture.hub.stream();
    let past = |id| Watch { id, ..from(2, key("a")) };
    stream.watch(past(1)).unwrap();
    stream.watch(past(7)).unwrap();
    fixture.catch_up();
    assert_eq!(shown(&stream), "1 created at 4 | 7 created at 4 | 1 compacted to 4 | 7 compacted to 4");
    assert_eq!(stream.watch(past(7)), Err(WatchError::DuplicateId));
    let other = fixture.hub.stream();
    assert_eq!(other.watch(past(7)), Ok(7), "another stream has its own ids");
    assert_eq!(stream.watch(key("a")), Err(WatchError::TooMany), "ids in use count");
    assert!(stream.cancel(7));
    assert_eq!(stream.watch(Watch { id: 7, ..key("a") }), Ok(7));
    assert!(stream.cancel(7));
    assert_eq!(stream.watch(key("a")), Ok(0));
    assert!(stream.cancel(0));
    assert_eq!(stream.watch(key("a")), Ok(2), "1 is in use");
    drop(stream);
    assert_eq!(fixture.hub.stats().watchers, 1);
    drop(other);
    assert_eq!(fixture.hub.stats().watchers, 0);
}

#[test]
fn ids_are_checked_and_invalid_requests_are_refused() {
    let fixture = Fixture::new(Options { watchers: 4, ..Options::default() });
    let stream = fixture.hub.stream();
    let with = |id| Watch { id, ..key("a") };
    assert_eq!(stream.watch(with(1)), Ok(1));
    assert_eq!(stream.watch(with(0)), Ok(0));
    assert_eq!(stream.watch(with(0)), Ok(2), "1 is in use");
    assert_eq!(stream.watch(with(2)), Err(WatchError::DuplicateId));
    assert_eq!(stream.watch(span("b", "a")), Err(WatchError::EmptyRange));
    assert_eq!(stream.watch(span("b", "b")), Err(WatchError::EmptyRange));
    assert_eq!(stream.watch(from(-1, key("a"))), Err(WatchError::Compacted));
    stream.refuse(Cow::Borrowed("why not"));
    assert_eq!(stream.watch(span("", "\0")), Ok(3));
    assert_eq!(stream.watch(key("a")), Err(WatchError::TooMany));
    assert_eq!(fixture.hub.stats().watchers, 4);
    assert_eq!(
        shown(&stream),
        "1 created at 1 | 0 created at 1 | 2 created at 1 | why not at 1 | 3 created at 1"
    );
    let other = fixture.hub.stream();
    assert!(stream.cancel(3));
    assert_eq!(other.watch(with(1)), Ok(1), "another stream has its own ids");
}

#[test]
fn filters_exclude_puts_or_deletes() {
    let mut fixture = Fixture::new(Options::default());
    let stream = fixture.hub.stream();
    let with = |no_put, no_delete| Watch { filters: Filters { no_put, no_delete }, ..span("a", "z") };
    for watch in [with(true, false), with(false, true), with(true, true), from(2, with(true, false))] {
        stream.watch(watch).unwrap();
    }
    take(&stream);
    fixture.commit(&[("a", Some("1")), ("b", Some("1"))]);
    fixture.commit(&[("a", None), ("c", Some("1"))]);
    assert_eq!(shown(&stream), "1@2 a=1 b=1 | 0@3 a- | 1@3 c=1 | 3@3 a-");
    stream.watch(from(2, with(false, true))).unwrap();
    fixture.catch_up();
    assert_eq!(shown(&stream), "4 created at 3 | 4@3 a=1 b=1 c=1");
}

#[test]
fn a_slow_stream_is_bounded_and_misses_nothing() {
    let mut fixture = Fixture::new(small_streams());
    let slow = fixture.hub.stream();
    let quick = fixture.hub.stream();
    slow.watch(key("a")).unwrap();
    quick.watch(key("a")).unwrap();
    take(&quick);
    for value in 2..50 {
        fixture.commit(&[("a", Some(&value.to_string()))]);
        assert_eq!(shown(&quick), format!("0@{value} a={value}"), "the slow stream delays no other");
        fixture.catch_up();
    }
    slow.request_progress_all();
    let stats = fixture.hub.stats();
    assert_eq!((stats.slow_watchers, stats.pending_events), (1, 2));
    assert_eq!(shown(&slow), "0 created at 1 | 0@2 a=2 | 0@3 a=3");
    fixture.catch_up();
    let all = Vec::from(take(&slow));
    let [Response::Events(events), Response::Progress { id: -1, revision: 49 }] = &all[..] else {
        panic!("{all:?}")
    };
    assert_eq!((events.revision, events.events.len()), (49, 46));
    assert_eq!(fixture.hub.stats().slow_watchers, 0);
}

#[test]
fn a_slow_stream_is_told_if_its_next_changes_are_compacted() {
    let mut fixture = Fixture::new(small_streams());
    let slow = fixture.hub.stream();
    slow.watch(key("a")).unwrap();
    for value in 2..9 {
        fixture.commit(&[("a", Some(&value.to_string()))]);
    }
    fixture.compact(8);
    assert_eq!(shown(&slow), "0 created at 1 | 0@2 a=2 | 0@3 a=3");
    fixture.catch_up();
    assert_eq!(shown(&slow), "0 compacted to 8");
}

#[test]
fn an_event_is_encoded_once_for_all_watchers() {
    let mut fixture = Fixture::new(Options::default());
    fixture.commit(&[("a", Some("old"))]);
    let streams = [fixture.hub.stream(), fixture.hub.stream()];
    for stream in &streams {
        stream.watch(Watch { previous: true, ..key("a") }).unwrap();
    }
    fixture.commit(&[("a", Some("new"))]);
    let fields = streams.each_ref().map(|stream| {
        let Some(Response::Events(events)) = take(stream).pop_back() else { panic!("no event") };
        assert!(events.previous);
        let previous = events.events[0].message_with_previous(stream.store()).prev_kv.unwrap();
        assert_eq!((&previous.value[..], previous.mod_revision), (&b"old"[..], 2));
        let event = &events.events[0];
        (event.encoded().as_ptr(), event.encoded_with_previous(stream.store()).as_ptr())
    });
    assert_eq!(fields[0], fields[1]);
}

#[test]
fn watchers_catch_up_after_the_database_is_replaced() {
    let mut fixture = Fixture::new(Options::default());
    let stream = fixture.hub.stream();
    fixture.commit(&[("a", Some("1"))]);
    stream.watch(key("a")).unwrap();
    stream.watch(from(4, key("a"))).unwrap();
    let future = fixture.hub.stream();
    future.watch(from(9, key("a"))).unwrap();
    fixture.commit(&[("a", Some("2"))]);
    take(&stream);

    let mut ahead = Fixture::new(Options::default());
    for value in 1..6 {
        ahead.commit(&[("a", Some(&value.to_string()))]);
    }
    let mut bytes = Vec::new();
    ahead.storage.snapshot().unwrap().write_to(&mut bytes).unwrap();
    let received = fixture.dir.path().join("received");
    etcd_storage::receive(&received, etcd_storage::Compression::Zstd, &mut bytes.as_slice()).unwrap();
    fixture.storage.replace_with(&received).unwrap();
    fixture.store.reload().unwrap();
    stream.request_progress_all();
    assert_eq!(shown(&stream), "");
    fixture.catch_up();
    fixture.commit(&[("a", Some("6"))]);
    assert_eq!(shown(&stream), "0@6 a=3 a=4 a=5 | 1@6 a=3 a=4 a=5 | -1 seen 6 | 0@7 a=6 | 1@7 a=6");
    assert_eq!(shown(&future), "0 created at 2");
}

#[test]
fn a_store_has_one_hub_which_can_be_closed() {
    let mut fixture = Fixture::new(Options { stream_answers: 2, ..Options::default() });
    assert!(matches!(Hub::start(fixture.store.clone(), Options::default()), Err(StartError::Taken)));
    let stream = fixture.hub.stream();
    stream.watch(key("a")).unwrap();
    fixture.commit(&[("a", Some("1"))]);
    let greedy = fixture.hub.stream();
    for _ in 0..3 {
        greedy.watch(key("a")).unwrap();
    }
    fixture.hub.close();
    assert_eq!(shown(&stream), "0 created at 1 | 0@2 a=1");
    assert_eq!(shown(&greedy), "0 created at 2 | 1 created at 2");
    let end = |stream: &crate::Stream| {
        let mut context = Context::from_waker(Waker::noop());
        stream.poll_batch(&mut context, &mut Default::default())
    };
    assert_eq!(end(&stream), std::task::Poll::Ready(Err(End::Closed)));
    assert_eq!(end(&greedy), std::task::Poll::Ready(Err(End::Overflow)));
    assert_eq!(end(&fixture.hub.stream()), std::task::Poll::Ready(Err(End::Closed)));
}

/// Counts how often a task is woken.
#[derive(Default)]
struct CountWakes(AtomicUsize);

impl Wake for CountWakes {
    fn wake(self: Arc<Self>) {
        self.0.fetch_add(1, Ordering::Relaxed);
    }
}

#[test]
fn a_commit_can_leave_consumers_asleep_until_the_hub_wakes_them() {
    for (wakes_on_request, after_commits) in [(false, 1), (true, 0)] {
        let mut fixture = Fixture::new(Options { wakes_on_request, ..Options::default() });
        let stream = fixture.hub.stream();
        stream.watch(key("a")).unwrap();
        take(&stream);
        let wakes = Arc::new(CountWakes::default());
        let waker = Waker::from(Arc::clone(&wakes));
        assert!(stream.poll_batch(&mut Context::from_waker(&waker), &mut VecDeque::new()).is_pending());
        fixture.commit(&[("a", Some("1"))]);
        fixture.commit(&[("a", Some("2"))]);
        assert_eq!(wakes.0.load(Ordering::Relaxed), after_commits);
        fixture.hub.wake();
        fixture.hub.wake();
        assert_eq!(wakes.0.load(Ordering::Relaxed), 1, "once for both commits");
        assert_eq!(shown(&stream), "0@2 a=1 | 0@3 a=2");
    }
}

#[test]
fn a_consumer_that_is_behind_gets_one_response_for_each_watcher() {
    let mut fixture = Fixture::new(Options::default());
    let stream = fixture.hub.stream();
    for _ in 0..40 {
        stream.watch(key("a")).unwrap();
    }
    stream.watch(key("b")).unwrap();
    take(&stream);
    fixture.commit(&[("a", Some("1"))]);
    assert_eq!(take(&stream).len(), 40, "one commit is not merged");

    fixture.commit(&[("a", Some("2"))]);
    fixture.commit(&[("b", Some("2"))]);
    fixture.commit(&[("a", Some("3"))]);
    stream.request_progress(0);
    fixture.commit(&[("a", Some("4"))]);
    fixture.commit(&[("a", Some("5"))]);
    let responses = take(&stream);
    let texts: Vec<_> = responses.iter().map(show).collect();
    assert_eq!(texts.len(), 40 + 1 + 1 + 40);
    assert_eq!([&texts[0], &texts[39]], ["0@5 a=2 a=3", "39@5 a=2 a=3"]);
    assert_eq!([&texts[40], &texts[41]], ["40@4 b=2", "0 seen 5"], "progress comes after earlier events");
    assert_eq!([&texts[42], &texts[81]], ["0@7 a=4 a=5", "39@7 a=4 a=5"]);
    let lists = [0, 39].map(|at| match &responses[at] {
        Response::Events(events) => Arc::as_ptr(&events.events).cast::<()>(),
        other => panic!("{other:?}"),
    });
    assert_eq!(lists[0], lists[1], "watchers of the same keys share their events");
}

#[test]
fn merged_responses_are_bounded() {
    let mut fixture = Fixture::new(Options::default());
    let stream = fixture.hub.stream();
    stream.watch(key("a")).unwrap();
    take(&stream);
    let value = "v".repeat(1000);
    for _ in 0..200 {
        fixture.commit(&[("a", Some(&value))]);
    }
    let sizes: Vec<_> = take(&stream)
        .iter()
        .map(|response| match response {
            Response::Events(events) => events.events.len(),
            other => panic!("{other:?}"),
        })
        .collect();
    assert_eq!(sizes.iter().sum::<usize>(), 200);
    assert!(sizes.len() < 10 && sizes.iter().all(|events| *events <= 32), "{sizes:?}");
}

/// Wakes a thread.
struct Unpark(std::thread::Thread);

impl Wake for Unpark {
    fn wake(self: Arc<Self>) {
        self.0.unpark();
    }
}

#[test]
fn the_thread_catches_up_and_wakes_the_consumer() {
    let dir = tempfile::tempdir().unwrap();
    let storage = Storage::open(etcd_storage::Options::new(dir.path().join("db"))).unwrap();
    let (store, mut writer) = etcd_mvcc::Store::open(storage, etcd_mvcc::Options::default()).unwrap();
    let hub = Hub::start(store, Options::default()).unwrap();
    let mut txn = writer.begin(1);
    let put = etcd_proto::etcdserverpb::PutRequest { key: "a".into(), ..Default::default() };
    txn.put(&put).unwrap();
    txn.commit().unwrap();
    let stream = hub.stream();
    stream.watch(from(1, key("a"))).unwrap();
    let waker = Waker::from(Arc::new(Unpark(std::thread::current())));
    let mut context = Context::from_waker(&waker);
    let mut seen = Vec::new();
    while seen.len() < 2 {
        let mut batch = Default::default();
        match stream.poll_batch(&mut context, &mut batch) {
            std::task::Poll::Ready(outcome) => outcome.unwrap(),
            std::task::Poll::Pending => std::thread::park(),
        }
        seen.extend(batch.iter().map(show));
    }
    assert_eq!(seen, ["0 created at 2", "0@2 a="]);
}

#[test]
fn a_stream_ends_if_its_history_cannot_be_read() {
    let mut fixture = Fixture::new(Options::default());
    fixture.commit(&[("a", Some("1"))]);
    let stream = fixture.hub.stream();
    stream.watch(from(1, key("a"))).unwrap();
    stream.request_progress_all();
    fixture.storage.mark_corrupt(etcd_storage::Corruption::new("db", "damage"));
    fixture.catch_up();
    assert_eq!(shown(&stream), "0 created at 2");
    let polled = stream.poll_batch(&mut Context::from_waker(Waker::noop()), &mut Default::default());
    assert_eq!(polled, std::task::Poll::Ready(Err(End::Unreadable)));
    drop(stream);
    fixture.catch_up();
    assert_eq!(fixture.hub.stats().watchers, 0);
}
