//! Which readers share a request, and when it is repeated.

use bytes::Bytes;

use super::*;
use crate::{CoreOptions, RecoveredLog, bootstrap};
use etcd_proto::raftpb::{self, MessageType};

/// A follower of member 1 at term 2.
fn follower() -> Core {
    let begin = bootstrap((1..=3).map(|id| (id, Bytes::from_static(b"{}"))));
    let found = RecoveredLog {
        entries: begin.entries,
        hard_state: begin.hard_state,
        conf_state: begin.conf_state,
        ..RecoveredLog::default()
    };
    let mut core = Core::new(CoreOptions::new(2, 7), found).unwrap();
    follow(&mut core, 1, 2);
    core
}

fn follow(core: &mut Core, leader: u64, term: u64) {
    let r#type = MessageType::MsgHeartbeat.into();
    core.step(raftpb::Message { r#type, from: leader, to: 2, term, ..Default::default() }).unwrap();
}

#[test]
fn readers_share_the_next_request() {
    let mut core = follower();
    let mut barrier = ReadBarrier::new(100, 5);
    barrier.add("a");
    barrier.add("b");
    assert_eq!(barrier.poll(&mut core), ReadPoll::Sent);
    barrier.add("c");
    assert_eq!(barrier.poll(&mut core), ReadPoll::Idle, "one request at a time");
    barrier.respond(ReadState { context: 99, index: 3 });
    assert_eq!(barrier.release(10), None, "the response to a request of an earlier run");
    barrier.respond(ReadState { context: 100, index: 7 });
    assert_eq!(barrier.release(6), None, "not applied yet");
    assert_eq!(barrier.release(7), Some((7, vec!["a", "b"])));
    assert_eq!(barrier.poll(&mut core), ReadPoll::Sent);
    barrier.respond(ReadState { context: 101, index: 7 });
    assert_eq!(barrier.release(7), Some((7, vec!["c"])));
    assert!(barrier.is_empty());
}

#[test]
fn a_request_is_repeated_with_a_new_context() {
    let mut core = follower();
    let mut barrier = ReadBarrier::new(100, 2);
    barrier.add("a");
    assert_eq!(barrier.poll(&mut core), ReadPoll::Sent);
    barrier.tick();
    assert_eq!(barrier.poll(&mut core), ReadPoll::Idle);
    barrier.tick();
    assert_eq!(barrier.poll(&mut core), ReadPoll::Resent, "late");
    follow(&mut core, 3, 3);
    assert_eq!(barrier.poll(&mut core), ReadPoll::Resent, "another leader");
    barrier.respond(ReadState { context: 100, index: 4 });
    assert_eq!(barrier.release(4), Some((4, vec!["a"])), "the first attempt began after the reader arrived");
}

#[test]
fn a_request_without_readers_is_dropped() {
    let mut core = follower();
    let mut barrier = ReadBarrier::new(0, 1);
    barrier.add(1);
    barrier.poll(&mut core);
    barrier.add(2);
    assert_eq!(barrier.prune(|reader| *reader == 1), 1);
    assert_eq!(barrier.len(), 1);
    assert_eq!(barrier.poll(&mut core), ReadPoll::Sent, "for the reader that waited");
}
