//! Peers with conflicting timelines exchange no messages.

use etcd_membership::MemberId;
use etcd_proto::prost::Message as _;

use crate::raw::ask;
use crate::support::{TestMember, heartbeat, pair, silent};

fn set_timeline(member: &TestMember, text: &str) {
    *member.node.timeline.lock() = text.parse().unwrap();
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn only_a_conflicting_timeline_is_refused() {
    let member = TestMember::start(1).await;
    let (_silent, url) = silent().await;
    member.transport.add_peer(MemberId::new(2), &[url]).unwrap();
    member.node.removed.lock().insert(3);
    set_timeline(&member, "a/b");
    for (line, from, timeline, status) in [
        ("POST /raft", 2, "", 204),
        ("POST /raft", 2, "a/", 204),
        ("POST /raft", 2, "a/b", 204),
        ("POST /raft", 2, "c/", 412),
        ("POST /raft", 2, "a/c", 412),
        ("POST /raft/snapshot", 2, "a/c", 412),
        ("GET /raft/stream/message/2", 2, "a/c", 412),
        ("POST /raft", 3, "a/c", 403),
        ("GET /raft/stream/message/3", 3, "a/c", 410),
    ] {
        let (sender, body) = (from.to_string(), heartbeat(from, 1, 0).encode_to_vec());
        let headers = [
            ("X-Server-From", sender.as_str()),
            ("X-Server-Version", "3.7.0"),
            ("X-Etcd-Cluster-ID", "1000"),
            ("X-Raft-To", "1"),
            ("X-Etcd-Rs-Timeline", timeline),
        ];
        let (got, _, said) = ask(member.address, line, &headers, &body).await;
        assert_eq!(
            (got, said == "timeline mismatch\n"),
            (status, status == 412),
            "{line} {timeline}: {said}"
        );
    }
    assert_eq!(member.node.notes.lock().messages.len(), 3);
    member.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn open_streams_end_when_a_conflict_becomes_known() {
    let (a, b) = (TestMember::start(1).await, TestMember::start(2).await);
    set_timeline(&a, "0/a");
    pair(&a, &b);
    a.connected(&b).await;
    b.connected(&a).await;
    set_timeline(&b, "0/b");
    a.transport.send(vec![heartbeat(1, 2, 0)]);
    b.transport.send(vec![heartbeat(2, 1, 0)]);
    for (member, peer) in [(&a, &b), (&b, &a)] {
        member.has_metric(&format!("etcd_network_peer_timeline_mismatch{{To=\"{}\"}} 1", peer.id)).await;
    }
    for member in [a, b] {
        assert_eq!(member.node.notes.lock().messages, []);
        member.stop().await;
    }
}
