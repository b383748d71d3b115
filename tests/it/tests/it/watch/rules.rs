//! Checks the rules that etcd guarantees for watches.

use etcd_client::{Client, CompactionOptions, Txn, TxnOp};
use etcd_it::{cluster, debian_etcd, is_go_3_4, runtime, start};
use etcd_proto::etcdserverpb::WatchCreateRequest;
use etcd_proto::etcdserverpb::watch_create_request::FilterType;
use etcd_testkit::Cluster;

use super::stream::{Stream, key, prefix, show, show_all};
use crate::load::{connect, read_barrier};

async fn put(client: &mut Client, key: &str, value: &str) -> i64 {
    client.put(key, value, None).await.unwrap().header().unwrap().revision()
}

async fn delete(client: &mut Client, key: &str) -> i64 {
    client.delete(key, None).await.unwrap().header().unwrap().revision()
}

#[test]
fn events_are_complete_in_order_and_without_duplicates() {
    let cluster = start(cluster(3));
    runtime().block_on(async {
        for url in cluster.client_urls() {
            let mut client = connect(&url).await;
            let mut stream = Stream::open(&url).await;
            let base = put(&mut client, "w/a", "0").await;
            let created = stream.created(prefix("w/")).await;
            assert_eq!((created.watch_id, created.canceled), (0, false));
            let header = created.header.unwrap();
            assert_eq!(header.revision, base);
            assert!(header.member_id != 0 && header.cluster_id != 0 && header.raft_term > 0, "{header:?}");
            put(&mut client, "w/a", "1").await;
            put(&mut client, "other", "1").await;
            let ops =
                [TxnOp::put("w/b", "2", None), TxnOp::put("w/c", "3", None), TxnOp::delete("w/a", None)];
            client.txn(Txn::new().and_then(ops)).await.unwrap();
            let first = stream.next().await;
            assert_eq!(show_all(&first), format!("{} w/a=1", base + 1));
            assert_eq!(first.header.unwrap().revision, base + 1);
            let revision = base + 3;
            let second = stream.next().await;
            assert_eq!(show_all(&second), format!("{revision} w/b=2, {revision} w/c=3, {revision} w/a-"));
            assert_eq!(second.events[0].kv.as_ref().unwrap().create_revision, revision);
            let deleted = second.events[2].kv.clone().unwrap();
            assert_eq!((deleted.create_revision, deleted.version, deleted.value.len()), (0, 0, 0));

            // A second watcher for the same keys that starts in the past.
            let past = WatchCreateRequest { start_revision: base, ..prefix("w/") };
            assert_eq!(stream.created(past).await.watch_id, 1);
            assert_eq!(
                stream.events(5).await,
                [
                    format!("{base} w/a=0"),
                    format!("{} w/a=1", base + 1),
                    format!("{revision} w/b=2"),
                    format!("{revision} w/c=3"),
                    format!("{revision} w/a-"),
                ]
            );
            // A watcher that starts in the future.
            let future = WatchCreateRequest { start_revision: revision + 2, watch_id: 7, ..key("w/b") };
            assert_eq!(stream.created(future).await.watch_id, 7);
            put(&mut client, "w/b", "4").await;
            put(&mut client, "w/b", "5").await;
            let mut seen = Vec::new();
            // A watcher that is behind may get two revisions in one response.
            while seen.len() < 5 {
                let response = stream.next().await;
                seen.extend(
                    response.events.iter().map(|event| format!("{}: {}", response.watch_id, show(event))),
                );
            }
            seen.sort_unstable();
            let (four, five) = (revision + 1, revision + 2);
            assert_eq!(
                seen,
                [
                    format!("0: {four} w/b=4"),
                    format!("0: {five} w/b=5"),
                    format!("1: {four} w/b=4"),
                    format!("1: {five} w/b=5"),
                    format!("7: {five} w/b=5"),
                ]
            );
            for id in [0, 1, 7] {
                stream.cancel(id).await;
                let canceled = stream.next().await;
                assert_eq!((canceled.watch_id, canceled.canceled, canceled.created), (id, true, false));
                assert_eq!(canceled.cancel_reason, "");
            }
            client.delete("", Some(etcd_client::DeleteOptions::new().with_all_keys())).await.unwrap();
        }
    });
}

#[test]
fn previous_pairs_and_filters() {
    let cluster = start(cluster(3));
    runtime().block_on(async {
        for url in cluster.client_urls() {
            let mut client = connect(&url).await;
            read_barrier(&client).await;
            let mut stream = Stream::open(&url).await;
            let with = |filters: &[FilterType]| WatchCreateRequest {
                filters: filters.iter().map(|filter| *filter as i32).collect(),
                prev_kv: true,
                ..key("k")
            };
            stream.created(with(&[])).await;
            let first = put(&mut client, "k", "1").await;
            put(&mut client, "k", "2").await;
            let last = delete(&mut client, "k").await;
            assert_eq!(
                stream.events(3).await,
                [format!("{first} k=1"), format!("{} k=2 was 1", first + 1), format!("{last} k- was 2"),]
            );
            stream.cancel(0).await;
            assert!(stream.next().await.canceled);
            for (filters, expected) in [
                (&[FilterType::Noput][..], vec![format!("{last} k- was 2")]),
                (&[FilterType::Nodelete], vec![format!("{first} k=1"), format!("{} k=2 was 1", first + 1)]),
            ] {
                let create = WatchCreateRequest { start_revision: first, ..with(filters) };
                let id = stream.created(create).await.watch_id;
                assert_eq!(stream.events(expected.len()).await, expected);
                stream.cancel(id).await;
                assert!(stream.next().await.canceled);
            }
        }
    });
}

#[test]
fn a_watch_of_a_compacted_revision_is_canceled() {
    let cluster = start(cluster(3));
    runtime().block_on(async {
        for url in cluster.client_urls() {
            let mut client = connect(&url).await;
            let mut stream = Stream::open(&url).await;
            let first = put(&mut client, "k", "1").await;
            put(&mut client, "k", "2").await;
            let gone = delete(&mut client, "k").await;
            put(&mut client, "k", "3").await;
            client.compact(gone, Some(CompactionOptions::new().with_physical())).await.unwrap();
            let from = |start_revision| WatchCreateRequest { start_revision, prev_kv: true, ..key("k") };
            let id = stream.created(from(first)).await.watch_id;
            let canceled = stream.next().await;
            assert_eq!((canceled.watch_id, canceled.canceled), (id, true));
            assert_eq!(canceled.compact_revision, gone);
            assert!(canceled.events.is_empty() && canceled.cancel_reason.is_empty(), "{canceled:?}");
            if is_go_3_4() {
                eprintln!("NOT TESTED: the delete at the compaction: 3.4.23 omits it");
                continue;
            }
            // From the compact revision on, all events are available, but the previous values at that
            // revision are not.
            stream.created(from(gone)).await;
            assert_eq!(stream.events(2).await, [format!("{gone} k-"), format!("{} k=3", gone + 1)]);
        }
    });
}

#[test]
fn the_id_of_a_compacted_watcher_is_in_use_until_it_is_canceled() {
    let ours = start(cluster(1));
    ids_after_a_compaction(&ours.client_urls()[0]);
    if let Some(etcd) = debian_etcd() {
        let theirs = Cluster::builder(etcd).start().unwrap();
        ids_after_a_compaction(&theirs.client_urls()[0]);
    }
}

fn ids_after_a_compaction(url: &str) {
    runtime().block_on(async {
        let mut client = connect(url).await;
        let first = put(&mut client, "k", "1").await;
        put(&mut client, "k", "2").await;
        let last = put(&mut client, "k", "3").await;
        client.compact(last, Some(CompactionOptions::new().with_physical())).await.unwrap();
        let past = |watch_id| WatchCreateRequest { watch_id, start_revision: first, ..key("k") };
        // The client chooses the id of the first watcher, and the server that of the second one.
        let mut stream = Stream::begin(url, past(7)).await;
        for id in [7, 0] {
            if id == 0 {
                stream.create(past(0)).await;
            }
            let created = stream.next().await;
            assert_eq!((created.watch_id, created.created), (id, true));
            let ended = stream.next().await;
            assert_eq!((ended.watch_id, ended.canceled, ended.compact_revision), (id, true, last));
        }
        let now = |watch_id| WatchCreateRequest { watch_id, ..key("k") };
        let refused = stream.created(now(7)).await;
        assert_eq!((refused.watch_id, refused.canceled, refused.compact_revision), (-1, true, 0));
        assert_eq!(refused.cancel_reason, "mvcc: duplicate watch ID provided on the WatchStream");
        assert_eq!(stream.created(now(0)).await.watch_id, 1, "the id 0 is in use");

        stream.cancel(7).await;
        let canceled = stream.next().await;
        assert_eq!((canceled.watch_id, canceled.canceled, canceled.compact_revision), (7, true, 0));
        assert!(
            canceled.header.is_some_and(|header| header.revision == last),
            "the header must have the last revision"
        );
        // A second cancellation has no effect and no response.
        stream.cancel(7).await;
        let again = stream.created(now(7)).await;
        assert_eq!((again.watch_id, again.canceled), (7, false));
        put(&mut client, "k", "4").await;
        let mut seen = [stream.next().await, stream.next().await].map(|response| response.watch_id);
        seen.sort_unstable();
        assert_eq!(seen, [1, 7]);
    });
}

#[test]
fn invalid_ids_and_ranges_are_refused() {
    let cluster = start(cluster(1));
    runtime().block_on(async {
        let url = &cluster.client_urls()[0];
        let mut stream = Stream::open(url).await;
        let with_id = |watch_id| WatchCreateRequest { watch_id, ..key("k") };
        assert_eq!(stream.created(with_id(0)).await.watch_id, 0);
        assert_eq!(stream.created(with_id(1)).await.watch_id, 1);
        assert_eq!(stream.created(with_id(0)).await.watch_id, 2);
        let empty = WatchCreateRequest { range_end: "a".into(), ..key("b") };
        let negative = WatchCreateRequest { start_revision: -1, ..key("k") };
        let mut refused = vec![
            (with_id(2), "mvcc: duplicate watch ID provided on the WatchStream"),
            (empty, "mvcc: watcher range is empty"),
            (negative, "etcdserver: mvcc: required revision has been compacted"),
        ];
        if is_go_3_4() {
            eprintln!("NOT TESTED: reasons and negative revisions: later than 3.4.23");
            refused.truncate(1);
        }
        for (create, reason) in refused {
            let response = stream.created(create).await;
            assert_eq!((response.watch_id, response.canceled), (-1, true), "{response:?}");
            assert_eq!(response.cancel_reason, reason);
        }
        // The server ignores a cancellation with an unknown id. An empty key is the smallest of all keys.
        stream.cancel(99).await;
        let all = WatchCreateRequest { range_end: "\0".into(), ..key("") };
        let id = stream.created(all).await.watch_id;
        put(&mut connect(url).await, "anything", "1").await;
        assert_eq!(stream.next().await.watch_id, id);
    });
}

#[test]
fn progress_is_sent_on_request_and_periodically() {
    let builder = cluster(3);
    let cluster = start(if is_go_3_4() {
        eprintln!("NOT TESTED: periodic progress: the interval of 3.4 is 10 minutes");
        builder
    } else {
        builder.argument("--watch-progress-notify-interval=100ms")
    });
    runtime().block_on(async {
        for url in cluster.client_urls() {
            let mut client = connect(&url).await;
            // This member may be behind, and the new watcher must get no old events.
            read_barrier(&client).await;
            let mut stream = Stream::open(&url).await;
            stream.created(key("k")).await;
            stream.created(WatchCreateRequest { start_revision: 1, ..key("j") }).await;
            let revision = put(&mut client, "elsewhere", "1").await;
            // Requests progress until there is a response, because 3.4 does not send one while a watcher is
            // behind.
            let progress = loop {
                stream.request_progress().await;
                let response = tokio::time::timeout(std::time::Duration::from_secs(2), stream.next()).await;
                if let Ok(progress) = response
                    && progress.header.as_ref().unwrap().revision >= revision
                {
                    break progress;
                }
            };
            assert_eq!((progress.watch_id, progress.events.len()), (-1, 0), "{progress:?}");
            if is_go_3_4() {
                continue;
            }
            let mut other = Stream::open(&url).await;
            let id = other.created(WatchCreateRequest { progress_notify: true, ..key("k") }).await.watch_id;
            let notified = other.next().await;
            assert_eq!((notified.watch_id, notified.events.len()), (id, 0), "{notified:?}");
            assert!(notified.header.unwrap().revision >= revision);
            let next = put(&mut client, "k", "1").await;
            let mut seen = other.next().await;
            while seen.events.is_empty() {
                assert!(seen.header.unwrap().revision < next, "the progress came before the event");
                seen = other.next().await;
            }
            assert_eq!(show_all(&seen), format!("{next} k=1"));
        }
    });
}

#[test]
fn a_large_revision_is_sent_in_fragments() {
    const VALUE: usize = 100 << 10;
    let cluster = start(cluster(3));
    runtime().block_on(async {
        for url in cluster.client_urls() {
            let mut client = connect(&url).await;
            for number in 10..40 {
                client.put(format!("f/{number}"), vec![b'v'; VALUE], None).await.unwrap();
            }
            let mut stream = Stream::open(&url).await;
            let whole = WatchCreateRequest { prev_kv: true, ..prefix("f/") };
            stream.created(whole.clone()).await;
            stream.created(WatchCreateRequest { fragment: true, ..whole }).await;
            let deleted = client.delete("f/", Some(etcd_client::DeleteOptions::new().with_prefix())).await;
            let revision = deleted.unwrap().header().unwrap().revision();
            let mut counts = [Vec::new(), Vec::new()];
            while counts.iter().flatten().sum::<usize>() < 60 {
                let response = stream.next().await;
                let id = usize::try_from(response.watch_id).unwrap();
                assert_eq!(response.header.unwrap().revision, revision);
                for event in &response.events {
                    assert_eq!(event.prev_kv.as_ref().map(|pair| pair.value.len()), Some(VALUE));
                }
                counts[id].push(response.events.len());
                let is_last = counts[id].iter().sum::<usize>() == 30;
                assert_eq!(response.fragment, id == 1 && !is_last, "{counts:?}");
            }
            // A fragment has up to 2 MiB, which are 20 of these events.
            assert_eq!(counts, [vec![30], vec![20, 10]]);
        }
    });
}
