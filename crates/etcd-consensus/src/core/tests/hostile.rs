//! Invalid messages, as only a faulty member would send them. They must not cause a panic, and must not be
//! accepted.
//!
//! Malformed messages have an outdated term here. So every Raft ignores them, and only the validation can refuse them.

use super::*;
use crate::core::validate::{HIGHEST, check_entries};

/// A follower of member 1 at term 2, with three committed entries of term 1 and an uncommitted one of term 2.
fn follower() -> Core {
    let mut recovered = founded(2, 3);
    recovered.entries.push(raftpb::Entry { term: 2, index: 4, ..Default::default() });
    recovered.hard_state = raftpb::HardState { term: 2, vote: 0, commit: 3 };
    let mut core = Core::new(options(2), recovered).unwrap();
    while core.take_output().is_some() {}
    core.applied(3);
    core
}

fn leader() -> Core {
    let mut net = Net::new(3);
    net.elect(2);
    net.nodes.remove(&2).unwrap().core
}

fn entry(index: u64, term: u64) -> raftpb::Entry {
    raftpb::Entry { index, term, ..Default::default() }
}

/// A follower and a leader for which term 2 is outdated.
fn in_later_terms() -> [Core; 2] {
    let mut follower = follower();
    follower.step(message(MessageType::MsgHeartbeat, 1, 2, 3)).unwrap();
    let mut net = Net::new(3);
    net.elect(1);
    let term = net.core(1).term();
    net.core(2).step(message(MessageType::MsgTimeoutNow, 1, 2, term)).unwrap();
    net.settle();
    let leader = net.nodes.remove(&2).unwrap().core;
    assert!(leader.is_leader() && leader.term() > 2 && follower.term() > 2);
    [follower, leader]
}

#[test]
fn malformed_messages_are_refused() {
    let check = |what: &str, edit: &dyn Fn(&mut raftpb::Message)| {
        for mut core in in_later_terms() {
            let mut bad = message(MessageType::MsgApp, 1, 2, 2);
            (bad.index, bad.log_term) = (3, 1);
            assert_eq!(core.step(bad.clone()), Ok(()), "it is valid before the change");
            edit(&mut bad);
            let before = core.status();
            assert!(core.step(bad).is_err(), "{what}");
            while core.take_output().is_some() {}
            core.tick();
            assert_eq!(core.status().commit, before.commit, "{what}");
        }
    };
    check("unknown type", &|m| m.r#type = 99);
    check("storage type", &|m| m.r#type = MessageType::MsgStorageAppend.into());
    check("local type", &|m| m.r#type = MessageType::MsgHup.into());
    check("local beat", &|m| m.r#type = MessageType::MsgBeat.into());
    check("not for us", &|m| m.to = 3);
    check("without sender", &|m| m.from = 0);
    check("from this member", &|m| m.from = 2);
    check("no term", &|m| m.term = 0);
    check("huge term", &|m| m.term = HIGHEST + 1);
    check("index without term", &|m| m.log_term = 0);
    check("term in the future", &|m| m.log_term = 77);
    check("unknown entry type", &|m| m.entries = vec![raftpb::Entry { r#type: 9, ..entry(4, 1) }]);
    check("gap", &|m| m.entries = vec![entry(5, 2)]);
    check("falling terms", &|m| m.entries = vec![entry(4, 2), entry(5, 1)]);
    check("entry of a future term", &|m| m.entries = vec![entry(4, 99)]);
    check("proposal with a term", &|m| m.r#type = MessageType::MsgProp.into());
    check("read index answer without entry", &|m| m.r#type = MessageType::MsgReadIndexResp.into());
    check("snapshot without metadata", &|m| m.r#type = MessageType::MsgSnap.into());
    check("snapshot at index 0", &|m| {
        m.r#type = MessageType::MsgSnap.into();
        m.snapshot = Some(raftpb::Snapshot { metadata: Some(Default::default()), ..Default::default() });
    });
}

#[test]
fn entries_must_fit_the_type_of_their_message() {
    let fit = |kind, entries: &[raftpb::Entry]| check_entries(kind, entries).is_ok();
    for count in 0..3 {
        let entries = vec![entry(0, 0); count];
        assert_eq!(fit(MessageType::MsgProp, &entries), count > 0);
        assert_eq!(fit(MessageType::MsgReadIndex, &entries), count == 1);
        assert_eq!(fit(MessageType::MsgReadIndexResp, &entries), count == 1);
    }
    let payload = |r#type| raftpb::ConfChange { r#type, node_id: 1, ..Default::default() }.encode_to_vec();
    for (data, is_valid) in [(payload(0), true), (payload(17), false), (vec![0xff; 2], false)] {
        let change = raftpb::Entry { r#type: 1, data: data.into(), ..Default::default() };
        assert_eq!(fit(MessageType::MsgProp, &[change]), is_valid);
    }
}

#[test]
fn invalid_configurations_are_refused() {
    let step = |state: &raftpb::ConfState| {
        let metadata = Some(raftpb::SnapshotMetadata { conf_state: Some(state.clone()), index: 50, term: 1 });
        let mut outdated = message(MessageType::MsgSnap, 1, 2, 1);
        outdated.snapshot = Some(raftpb::Snapshot { metadata, data: Bytes::new() });
        follower().step(outdated)
    };
    let check = |state: raftpb::ConfState| assert!(step(&state).is_err(), "{state:?}");
    let state = |voters: &[u64], learners: &[u64]| raftpb::ConfState {
        voters: voters.to_vec(),
        learners: learners.to_vec(),
        ..Default::default()
    };
    assert_eq!(step(&state(&[1, 2], &[3])), Ok(()));
    check(state(&[], &[1]));
    check(state(&[1, 1], &[]));
    check(state(&[1, 2], &[2]));
    check(state(&[0, 1], &[]));
    check(raftpb::ConfState { learners_next: vec![7], ..state(&[1, 2], &[]) });
    check(raftpb::ConfState { auto_leave: true, ..state(&[1, 2], &[]) });
}

#[test]
fn a_diverged_log_is_reported() {
    let mut core = follower();
    let mut append = message(MessageType::MsgApp, 1, 2, 3);
    (append.index, append.log_term, append.entries) = (1, 1, vec![entry(2, 3)]);
    assert_eq!(core.step(append), Err(StepError::ConflictsWithCommitted { index: 2 }));
    let mut append = message(MessageType::MsgApp, 1, 2, 3);
    (append.index, append.log_term, append.entries) = (3, 1, vec![entry(4, 3)]);
    assert_eq!(core.step(append), Ok(()), "an uncommitted entry is replaced");
    let mut core = leader();
    let last = core.last_index();
    let ack = raftpb::Message { index: last + 9, ..message(MessageType::MsgAppResp, 1, 2, core.term()) };
    assert_eq!(core.step(ack), Err(StepError::PastEnd { index: last + 9, last }));
}

#[test]
fn a_conflict_with_a_committed_entry_is_refused() {
    let mut recovered = founded(2, 3);
    recovered.entries.extend([entry(4, 2), entry(5, 2)]);
    recovered.hard_state = raftpb::HardState { term: 2, vote: 0, commit: 3 };
    let mut core = Core::new(options(2), recovered).unwrap();
    let mut commit = message(MessageType::MsgHeartbeat, 1, 2, 2);
    commit.commit = 4;
    core.step(commit).unwrap();
    while core.take_output().is_some() {}
    // Raft only looks at the entries if the message continues the log at the commit index or later.
    let mut append = message(MessageType::MsgApp, 1, 2, 3);
    (append.index, append.log_term, append.entries) = (3, 1, vec![entry(4, 3)]);
    assert_eq!(core.step(append), Err(StepError::ConflictsWithCommitted { index: 4 }));
}

#[test]
fn forwarded_requests_never_panic() {
    for mut core in [follower(), leader()] {
        let term = core.term();
        let _ = core.step(message(MessageType::MsgTransferLeader, 1, 2, term));
        let _ = core.step(message(MessageType::MsgTransferLeader, 2, 2, term));
        let _ = core.step(message(MessageType::MsgTransferLeader, 77, 2, term));
        let mut read_index = message(MessageType::MsgReadIndex, 77, 2, 0);
        read_index.entries = vec![raftpb::Entry::default()];
        let _ = core.step(read_index.clone());
        let _ = core.step(raftpb::Message { from: 2, ..read_index });
        let mut proposal = message(MessageType::MsgProp, 2, 2, 0);
        proposal.entries = vec![entry(9, 9)];
        let _ = core.step(proposal);
        let _ = core.step(message(MessageType::MsgTimeoutNow, 77, 2, term));
        while core.take_output().is_some() {}
    }
}

#[test]
fn answers_of_unknown_members_are_refused() {
    let mut core = leader();
    let term = core.term();
    for kind in [MessageType::MsgAppResp, MessageType::MsgHeartbeatResp, MessageType::MsgVoteResp] {
        assert_eq!(core.step(message(kind, 77, 2, term)), Err(StepError::UnknownPeer { from: 77 }));
    }
}
