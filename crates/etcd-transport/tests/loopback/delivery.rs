//! Messages arrive in order, on a stream or as separate requests.

use std::time::Duration;

use etcd_membership::MemberId;
use etcd_proto::raftpb::Message;
use etcd_transport::{Options, UrlError};

use crate::support::{Setup, TestMember, append, heartbeat, pair, silent};

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn two_members_exchange_messages_in_order() {
    let (a, b) = (TestMember::start(1).await, TestMember::start(2).await);
    pair(&a, &b);
    a.connected(&b).await;
    b.connected(&a).await;
    for index in 0..500 {
        a.transport.send(vec![append(1, 2, index, vec![7; 256]), heartbeat(1, 2, index)]);
        b.transport.send(vec![heartbeat(2, 1, index)]);
    }
    let got = b
        .node
        .until("1000 messages", |notes| (notes.messages.len() == 1000).then(|| notes.messages.clone()))
        .await;
    let (appends, heartbeats): (Vec<_>, Vec<_>) =
        got.into_iter().partition(|message| !message.entries.is_empty());
    for (index, message) in (0..).zip(appends) {
        assert_eq!(message, append(1, 2, index, vec![7; 256]));
    }
    for (index, message) in (0..).zip(heartbeats) {
        assert_eq!(message, heartbeat(1, 2, index));
    }
    a.node.until("500 messages", |notes| (notes.messages.len() == 500).then_some(())).await;
    assert_eq!(a.node.notes.lock().unreachable, []);
    let (sent, _) = a.transport.appends();
    let (_, received) = b.transport.appends();
    assert_eq!((sent.count, received.count), (500, 500), "heartbeats do not count");
    let sending = a.transport.sending();
    let [(to, sending)] = sending[..] else { panic!("{sending:?}") };
    assert_eq!((to, sending.success, sending.fail), (b.id, 500, 0));
    // If all messages were sent at once, the average is equal to the minimum, except for rounding.
    let rounding = sending.maximum * 1e-9;
    assert!(0.0 < sending.minimum && sending.minimum <= sending.average + rounding, "{sending:?}");
    assert!(sending.average <= sending.maximum + rounding, "{sending:?}");
    assert!(sending.current <= sending.maximum, "{sending:?}");
    a.stop().await;
    b.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_peer_that_refuses_connections_after_a_stream_has_ended() {
    let (a, b) = (TestMember::start(1).await, TestMember::start(2).await);
    pair(&a, &b);
    a.connected(&b).await;
    // Only the loss of a stream that `a` reads makes it count refusals.
    b.connected(&a).await;
    assert_eq!(a.node.notes.lock().ended, []);
    let id = b.id;
    b.stop().await;
    a.node.until("the end of the peer", |notes| notes.ended.contains(&id).then_some(())).await;
    a.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn three_members_all_reach_each_other() {
    let members = [TestMember::start(1).await, TestMember::start(2).await, TestMember::start(3).await];
    for from in &members {
        for to in &members {
            // A member ignores itself in the list of peers.
            from.knows(to);
        }
    }
    for from in &members {
        for to in members.iter().filter(|to| to.id != from.id) {
            from.connected(to).await;
        }
        assert_eq!(from.transport.peer_status().len(), 2);
    }
    for from in 1..=3 {
        let messages =
            (1..=3).filter(|to| *to != from).flat_map(|to| (0..100).map(move |n| append(from, to, n, "x")));
        members[from as usize - 1].transport.send(messages.collect());
    }
    for member in &members {
        member.node.until("200 messages", |notes| (notes.messages.len() == 200).then_some(())).await;
        let notes = member.node.notes.lock();
        for from in (1..=3).filter(|from| *from != member.id.get()) {
            let indexes: Vec<u64> =
                notes.messages.iter().filter(|m| m.from == from).map(|m| m.index).collect();
            assert_eq!(indexes, (0..100).collect::<Vec<_>>());
        }
    }
    for member in members {
        member.stop().await;
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_peer_is_reconnected_after_its_restart() {
    let (a, b) = (TestMember::start(1).await, TestMember::start(2).await);
    pair(&a, &b);
    a.connected(&b).await;
    let address = b.address;
    b.stop().await;
    let refused = async {
        loop {
            let status = a.transport.peer_status();
            if status[0].active_since.is_none() && status[0].last_error.is_some() {
                return;
            }
            tokio::task::yield_now().await;
        }
    };
    tokio::time::timeout(Duration::from_secs(20), refused)
        .await
        .expect("a did not notice that b has stopped");
    // Messages that are sent meanwhile are lost and reported, as soon as the closed stream is noticed.
    let reported = a.node.until("the report", |n| n.unreachable.contains(&MemberId::new(2)).then_some(()));
    keep_sending(&a, heartbeat(1, 2, 1), reported).await;

    let b = Setup { address, ..Setup::new(2) }.start().await;
    b.knows(&a);
    let arrived = b.node.until("a message", |notes| (!notes.messages.is_empty()).then_some(()));
    keep_sending(&a, heartbeat(1, 2, 2), arrived).await;
    a.stop().await;
    b.stop().await;
}

/// Sends the message repeatedly until `done` is ready.
async fn keep_sending(member: &TestMember, message: Message, done: impl Future<Output = ()>) {
    let sending = async {
        loop {
            member.transport.send(vec![message.clone()]);
            tokio::time::sleep(Duration::from_millis(10)).await; // between two looks
        }
    };
    tokio::select! {
        () = done => {}
        () = sending => {}
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn without_streams_messages_are_separate_requests_and_an_unknown_sender_is_answered() {
    let (a, b) = (TestMember::start(1).await, TestMember::start(2).await);
    // b does not know a, so b neither opens nor accepts a stream.
    a.knows(&b);
    a.transport.send((0..20).map(|index| append(1, 2, index, "x")).collect());
    b.node.until("20 messages", |notes| (notes.messages.len() == 20).then_some(())).await;
    b.transport.send(vec![heartbeat(2, 1, 7)]);
    let got = a.node.until("the response", |notes| notes.messages.first().cloned()).await;
    assert_eq!(got, heartbeat(2, 1, 7));
    assert!(b.transport.peer_status().is_empty(), "an unknown sender is not a peer");
    a.stop().await;
    b.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn another_url_is_used_after_a_failure() {
    let (a, b) = (TestMember::start(1).await, TestMember::start(2).await);
    b.knows(&a);
    let urls = ["http://127.0.0.1:1".to_owned(), b.url()];
    a.transport.add_peer(b.id, &urls).unwrap();
    b.connected(&a).await;
    assert_eq!(a.transport.peer_status()[0].urls, urls);

    // A new address replaces the old ones.
    let address = b.address;
    b.stop().await;
    let b = TestMember::start(2).await;
    assert_ne!(b.address, address);
    b.knows(&a);
    a.transport.update_peer(b.id, &[b.url()]).unwrap();
    b.connected(&a).await;
    a.stop().await;
    b.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn messages_to_a_slow_peer_are_dropped_and_reported() {
    let options = Options { stream_queue: 16, ..Options::default() };
    let a = Setup { options, ..Setup::new(1) }.start().await;
    let b = TestMember::start(2).await;
    *b.node.blocked.lock() = true;
    pair(&a, &b);
    a.connected(&b).await;
    let overflow = async {
        for index in 0.. {
            a.transport.send(vec![append(1, 2, index, vec![1; 256 << 10])]);
            if !a.node.notes.lock().unreachable.is_empty() {
                return;
            }
            tokio::task::yield_now().await;
        }
    };
    tokio::time::timeout(Duration::from_secs(20), overflow).await.expect("the queue is not limited");
    assert!(a.metrics().contains("etcd_network_peer_sent_failures_total{To=\"2\"} "));
    b.node.unblock();
    b.node.until("messages", |notes| (!notes.messages.is_empty()).then_some(())).await;
    a.stop().await;
    b.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn messages_to_unknown_members_are_dropped_and_invalid_urls_rejected() {
    let a = TestMember::start(1).await;
    a.transport.send(vec![heartbeat(1, 0, 1), heartbeat(1, 9, 1)]);
    assert!(a.node.notes.lock().unreachable.is_empty());
    let bad = ["127.0.0.1:2380".to_owned()];
    let refused = a.transport.add_peer(MemberId::new(2), &bad);
    assert_eq!(refused, Err(UrlError::Form { text: bad[0].clone() }));
    assert_eq!(a.transport.add_peer(MemberId::new(2), &[]), Err(UrlError::None));
    a.transport.remove_peer(MemberId::new(2));
    a.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_reason_of_a_failure_is_reported() {
    let a = TestMember::start(1).await;
    for (id, url, reason) in [
        (2, "http://127.0.0.1:1", "connection refused"),
        (3, "https://127.0.0.1:2380", "https://127.0.0.1:2380 needs TLS, but no TLS options are set"),
    ] {
        let id = MemberId::new(id);
        a.transport.add_peer(id, &[url.to_owned()]).unwrap();
        let failed = async {
            loop {
                let status = a.transport.peer_status().into_iter().find(|peer| peer.id == id).unwrap();
                assert!(status.active_since.is_none());
                if let Some(failure) = status.last_error {
                    return failure;
                }
                tokio::task::yield_now().await;
            }
        };
        let failure = tokio::time::timeout(Duration::from_secs(20), failed).await.unwrap();
        assert_eq!((failure.url.as_str(), failure.reason.as_str()), (url, reason));
    }
    a.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_connection_is_closed_if_the_peer_reads_nothing() {
    let options = Options {
        read_timeout: Duration::from_secs(600),
        request_timeout: Duration::from_secs(600),
        write_timeout: Duration::from_millis(200),
        ..Options::default()
    };
    let member = Setup { options, ..Setup::new(1) }.start().await;
    let (_silent, url) = silent().await;
    member.transport.add_peer(MemberId::new(2), &[url]).unwrap();
    // This is more than the buffers of a connection hold.
    member.transport.send(vec![append(1, 2, 1, vec![1; 32 << 20])]);
    member.node.until("the report", |notes| (!notes.unreachable.is_empty()).then_some(())).await;
    member.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_peer_has_a_stream_until_it_stops() {
    let (a, b) = (TestMember::start(1).await, TestMember::start(2).await);
    let peer = b.id;
    let until = async |expected| {
        let mut polls = tokio::time::interval(Duration::from_millis(5));
        while a.transport.has_stream_from(peer) != expected {
            polls.tick().await;
        }
    };
    assert!(!a.transport.has_stream_from(peer));
    pair(&a, &b);
    tokio::time::timeout(crate::support::DEADLINE, until(true)).await.expect("a stream");
    b.stop().await;
    tokio::time::timeout(crate::support::DEADLINE, until(false)).await.expect("the end of the stream");
    a.stop().await;
}
