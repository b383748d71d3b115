//! Clients that are not members, and try to block the members of the cluster.

use std::time::Duration;

use etcd_membership::MemberId;
use etcd_proto::prost::Message as _;
use etcd_proto::raftpb::Message;
use etcd_transport::{Options, port_options};
use tokio::task::JoinSet;

use crate::abuse::{peer, still_serves};
use crate::raw::{Raw, ask, request};
use crate::snapshots::source;
use crate::support::{Notes, Setup, TestMember, append, heartbeat, pair, snapshot};

/// A time that no test reaches.
const LONG: Duration = Duration::from_secs(600);

/// Returns a request that announces `length` bytes and only has `body`.
fn promise(line: &str, length: usize, body: &[u8]) -> Vec<u8> {
    let (length, mut headers) = (length.to_string(), peer());
    headers.push(("Content-Length", &length));
    [request(line, &headers, b""), body.to_vec()].concat()
}

async fn post(member: &TestMember, message: &Message) -> u16 {
    ask(member.address, "POST /raft", &peer(), &message.encode_to_vec()).await.0
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn slow_requests_do_not_block_members() {
    let options = Options { request_timeout: LONG, ..Options::default() };
    let member = Setup { options, ..Setup::new(1) }.start().await;
    let mut slow = Vec::new();
    for _ in 0..50 {
        slow.push(Raw::open(member.address, &promise("POST /raft", 1000, b"x")).await);
    }
    assert_eq!(post(&member, &heartbeat(2, 1, 1)).await, 204);
    member.node.check(|notes| assert_eq!(notes.messages, [heartbeat(2, 1, 1)]));
    drop(slow);
    member.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn memory_for_messages_is_shared_between_addresses() {
    let options = Options {
        max_message_bytes: 10_000,
        max_post_bytes: 20_000,
        request_timeout: LONG,
        ..Options::default()
    };
    let member = Setup { options, ..Setup::new(1) }.start().await;
    let full = promise("POST /raft", 10_000, &[0; 9000]);
    let mut strangers = JoinSet::new();
    for _ in 0..3 {
        let (address, full) = (member.address, full.clone());
        strangers.spawn(async move { Raw::open_from("127.0.0.2", address, &full).await.rest().await });
    }
    let mut refused = async || {
        let response = strangers.join_next().await.unwrap().unwrap();
        assert!(response.starts_with("HTTP/1.1 503"), "{response}");
    };
    // The third request exceeds the limit. The other two use almost everything, and one of them ends for a
    // member.
    refused().await;
    assert_eq!(post(&member, &append(2, 1, 1, vec![1; 9000])).await, 204);
    refused().await;
    member.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn stalled_snapshots_end_for_a_member() {
    let options = Options { snapshot_stall: LONG, ..Options::default() };
    let (a, b) = (Setup { options, ..Setup::new(1) }.start().await, TestMember::start(2).await);
    pair(&a, &b);
    let message = snapshot(2, 1, 5).encode_to_vec();
    let begun = [&(message.len() as u64).to_be_bytes()[..], &message, b"a database"].concat();
    let mut stalled = Vec::new();
    for source in ["127.0.0.2", "127.0.0.3"] {
        let post = promise("POST /raft/snapshot", 1 << 30, &begun);
        stalled.push(Raw::open_from(source, a.address, &post).await);
    }
    // It can be rejected until the others have stalled long enough.
    let arrives = async {
        for attempt in 1.. {
            b.transport.send_snapshot(snapshot(2, 1, 7), source(1000, false));
            let report = |notes: &Notes| notes.snapshots.get(attempt - 1).copied();
            if b.node.until("the report", report).await == (MemberId::new(1), true) {
                return;
            }
        }
    };
    tokio::time::timeout(Duration::from_secs(30), arrives).await.expect("the stalled snapshots block it");
    drop(stalled);
    a.stop().await;
    b.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn idle_connections_are_closed_for_a_member() {
    let port = etcd_http::Options { max_connections: 4, header_timeout: LONG, ..port_options() };
    let member = Setup { port, ..Setup::new(1) }.start().await;
    let mut idle = Vec::new();
    for _ in 0..10 {
        idle.push(Raw::open_from("127.0.0.2", member.address, b"").await);
    }
    still_serves(&member).await;
    drop(idle);
    member.stop().await;
}
