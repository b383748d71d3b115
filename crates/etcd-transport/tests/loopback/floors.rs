//! Raft messages only pass between members that have compared their floors.

use etcd_membership::{Cluster, Member, MemberId, Timeline};
use etcd_proto::prost::Message as _;
use etcd_proto::raftpb::Message;
use etcd_recovery::floors::{Floor, Floors};
use etcd_transport::Gate;

use crate::raw::ask;
use crate::support::{CLUSTER, Setup, TestMember, heartbeat, pair, silent};

/// Starts member 1 or 2 with a log that ends at `index`. Member 1 remembers that member 2 has index 9.
async fn start(id: u64, index: u64) -> (TestMember, Gate) {
    let member = |id| Member {
        id: MemberId::new(id),
        peer_urls: Vec::new(),
        is_learner: false,
        name: String::new(),
        client_urls: Vec::new(),
    };
    let (cluster, timeline) = (Cluster::new(CLUSTER, [1, 2].map(member)), "0/a".parse::<Timeline>().unwrap());
    let begin = |stored| {
        Floors::new(&cluster, MemberId::new(id), timeline, Floor { term: 2, index, log_term: 2 }, stored)
    };
    let mut earlier = begin(None);
    let second = Floors::new(&cluster, MemberId::new(2), timeline, Floor::default(), None);
    earlier.judge(&second.report_for(MemberId::new(1)));
    earlier.send(&Message { commit: 9, ..heartbeat(1, 2, 0) });
    let gate = Gate::new(begin(Some(earlier.record())));
    gate.set_locked(false);
    (Setup { gate: Some(gate.clone()), ..Setup::new(id) }.start().await, gate)
}

async fn passed(gate: &Gate, peer: &TestMember) {
    within_deadline(gate.until(|floors| floors.has_passed(peer.id))).await;
}

async fn within_deadline(wait: impl Future<Output = ()>) {
    tokio::time::timeout(crate::support::DEADLINE, wait).await.expect("waited in vain for the floors");
}

async fn post(to: &TestMember, line: &str, body: &[u8]) -> u16 {
    let headers = [
        ("X-Server-From", "1"),
        ("X-Server-Version", "3.7.0"),
        ("X-Etcd-Cluster-ID", "1000"),
        ("X-Etcd-Rs-Floors", "1"),
    ];
    ask(to.address, line, &headers, body).await.0
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn it_is_enough_that_one_side_can_connect() {
    let ((a, gate_of_a), (b, gate_of_b)) = (start(1, 9).await, start(2, 9).await);
    let (_silent, outdated) = silent().await;
    b.transport.add_peer(a.id, &[outdated]).unwrap();
    b.transport.send(vec![heartbeat(2, 1, 0)]);
    b.node.check(|notes| assert_eq!(notes.unreachable, [a.id], "the gate is closed"));
    a.knows(&b);
    passed(&gate_of_a, &b).await;
    passed(&gate_of_b, &a).await;
    a.transport.send(vec![heartbeat(1, 2, 5)]);
    assert_eq!(b.node.until("a message", |notes| Some(notes.messages.first()?.index)).await, 5);
    for member in [a, b] {
        member.stop().await;
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_member_below_its_floor_exchanges_no_messages() {
    let ((a, gate_of_a), (b, gate)) = (start(1, 9).await, start(2, 8).await);
    pair(&a, &b);
    within_deadline(gate.until(|floors| floors.behind().is_some())).await;
    b.transport.send(vec![heartbeat(2, 1, 0)]);
    b.node.check(|notes| assert_eq!(notes.unreachable, [a.id]));
    assert_eq!(post(&b, "POST /raft", &heartbeat(1, 2, 0).encode_to_vec()).await, 503);
    let mut report = serde_json::to_vec(&gate_of_a.read(|floors| floors.report_for(b.id))).unwrap();
    for (size, status) in [(64 << 10, 200), ((64 << 10) + 1, 400), (2, 400)] {
        report.resize(size, b' ');
        assert_eq!(post(&b, "POST /raft/floors", &report).await, status);
    }
    for member in [a, b] {
        assert_eq!(member.node.notes.lock().messages, []);
        member.stop().await;
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_peer_without_floors_passes_even_if_it_does_not_know_this_member() {
    let (older, (b, gate)) = (TestMember::start(1).await, start(2, 8).await);
    b.knows(&older);
    passed(&gate, &older).await;
    b.transport.send(vec![heartbeat(2, 1, 5)]);
    assert_eq!(older.node.until("a message", |notes| Some(notes.messages.first()?.index)).await, 5);
    for member in [older, b] {
        member.stop().await;
    }
}
