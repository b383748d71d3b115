use super::{Fixture, key, shown, take};
use crate::{Options, Stream, Watch};

fn from(start_revision: i64) -> Watch {
    Watch { start_revision, ..key("a") }
}

/// Requests the progress of the watchers 0 and 1, and of the stream. Returns the responses.
fn progress(stream: &Stream) -> String {
    stream.request_progress(0);
    stream.request_progress(1);
    stream.request_progress_all();
    shown(stream)
}

/// The rule of etcd 3.7.1, `server/storage/mvcc/watchable_store.go` progressIfSync (pull request 20286).
#[test]
fn there_is_no_progress_below_the_start_of_a_watcher() {
    let mut fixture = Fixture::new(Options::default());
    let (stream, other) = (fixture.hub.stream(), fixture.hub.stream());
    stream.watch(from(0)).unwrap();
    stream.watch(from(3)).unwrap();
    other.watch(from(0)).unwrap();
    take(&stream);
    assert_eq!(progress(&stream), "0 seen 1");
    assert_eq!(progress(&other), "0 created at 1 | 0 seen 1 | -1 seen 1", "only its own stream has none");
    fixture.commit(&[("b", Some("1"))]);
    assert_eq!(progress(&stream), "0 seen 2", "the revision before the start is too low");
    fixture.commit(&[("b", Some("2"))]);
    assert_eq!(shown(&stream), "", "the requests were dropped");
    assert_eq!(progress(&stream), "0 seen 3 | 1 seen 3 | -1 seen 3");
}

#[test]
fn a_canceled_watcher_does_not_hold_back_progress() {
    let fixture = Fixture::new(Options::default());
    let stream = fixture.hub.stream();
    for start in [0, 9, 9] {
        stream.watch(from(start)).unwrap();
    }
    stream.cancel(1);
    take(&stream);
    assert_eq!(progress(&stream), "0 seen 1");
    stream.cancel(2);
    assert_eq!(progress(&stream), "2 canceled at 1 | 0 seen 1 | -1 seen 1");
}

#[test]
fn a_request_that_has_waited_is_checked_against_newer_watchers() {
    let mut fixture = Fixture::new(Options::default());
    fixture.commit(&[("a", Some("1"))]);
    let stream = fixture.hub.stream();
    stream.watch(from(2)).unwrap();
    stream.request_progress_all();
    stream.watch(from(9)).unwrap();
    fixture.catch_up();
    assert_eq!(shown(&stream), "0 created at 2 | 1 created at 2 | 0@2 a=1");
}

#[test]
fn progress_waits_for_a_commit_that_the_store_shows_already() {
    for (start, first) in [(0, "0 created at 2"), (1, "0 created at 2 | 0@2 a=1")] {
        let mut fixture = Fixture::new(Options::default());
        let (stream, other) = (fixture.hub.stream(), fixture.hub.stream());
        other.watch(key("b")).unwrap();
        fixture.commit(&[("a", Some("1"))]);
        // The state before the store reports the commit to the hub.
        fixture.hub.inner().locked(|core| core.revision = 1);
        stream.watch(from(start)).unwrap();
        fixture.catch_up();
        assert_eq!(progress(&stream), first);
        fixture.hub.inner().locked(|core| core.commit(2, &[]));
        assert_eq!(shown(&stream), "-1 seen 2");
    }
}
