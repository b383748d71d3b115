//! A member that has forgotten what it has acknowledged stops, and no other member does.

use super::*;
use crate::{LostLog, Position};

fn entry(index: u64, term: u64) -> raftpb::Entry {
    raftpb::Entry { index, term, ..Default::default() }
}

/// Member 2 of three, started in term 3. Its entries 4 and 5 are from term 2, and not committed.
fn restarted() -> Node {
    let mut recovered = founded(2, 3);
    recovered.entries.extend([entry(4, 2), entry(5, 2)]);
    recovered.hard_state = raftpb::HardState { term: 3, vote: 1, commit: 3 };
    let mut node = Node::new(Core::new(options(2), recovered).unwrap());
    node.pump();
    node
}

fn heartbeat(term: u64, commit: u64) -> raftpb::Message {
    raftpb::Message { commit, ..message(MessageType::MsgHeartbeat, 1, 2, term) }
}

/// An append without entries that follows the entry at `index` of `log_term`.
fn append(term: u64, index: u64, log_term: u64) -> raftpb::Message {
    raftpb::Message { index, log_term, ..message(MessageType::MsgApp, 1, 2, term) }
}

#[test]
fn only_a_commit_index_that_cannot_have_been_acknowledged_is_a_proof() {
    let stranger = raftpb::Message { from: 77, ..heartbeat(3, 6) };
    let cases = [
        ("past the log", vec![heartbeat(3, 6)], true),
        ("in a term that the log does not know", vec![heartbeat(4, 1)], true),
        ("more than was acknowledged in a new term", vec![append(4, 4, 2), heartbeat(4, 5)], true),
        ("after a rejection", vec![append(4, 5, 4), heartbeat(4, 5)], true),
        ("entries that were replaced", vec![heartbeat(3, 5), append(3, 5, 3)], true),
        ("an append past the log", vec![append(3, 9, 3), append(4, 9, 4)], false),
        ("an append that conflicts after the commit index", vec![heartbeat(3, 4), append(3, 5, 3)], false),
        ("entries that an earlier process has acknowledged", vec![heartbeat(3, 5), append(3, 5, 2)], false),
        ("the first heartbeat of a leader", vec![heartbeat(4, 0)], false),
        ("reordered", vec![append(4, 5, 2), append(4, 4, 2), heartbeat(4, 5), heartbeat(4, 0)], false),
        ("a former leader", vec![heartbeat(2, 9)], false),
        ("not a member", vec![stranger], false),
    ];
    for (what, messages, is_lost) in cases {
        let mut node = restarted();
        for message in messages {
            assert_eq!(node.core.lost_log(), None, "{what}");
            let _ = node.core.step(message);
            node.pump();
        }
        assert_eq!(node.core.lost_log().is_some(), is_lost, "{what}");
    }
}

#[test]
fn a_heartbeat_commits_entries_of_an_earlier_term_only_after_an_append_has_confirmed_them() {
    let mut node = restarted();
    for (message, commit) in [(heartbeat(3, 5), 3), (append(3, 5, 2), 3), (heartbeat(3, 5), 5)] {
        node.core.step(message).unwrap();
        node.pump();
        assert_eq!(node.core.status().commit, commit);
    }
}

#[test]
fn a_member_with_a_lost_log_neither_votes_nor_campaigns() {
    let mut node = restarted();
    let request = raftpb::Message { index: 5, log_term: 2, ..message(MessageType::MsgVote, 3, 2, 4) };
    // The vote is granted, but not sent yet.
    node.core.step(request.clone()).unwrap();
    let lost = StepError::LogLost(LostLog { leader: 1, term: 5, commit: 7, last: 5 });
    assert_eq!(node.core.step(heartbeat(5, 7)), Err(lost.clone()));
    assert_eq!(node.core.step(request), Err(lost));
    (0..50).for_each(|_| node.core.tick());
    node.core.campaign();
    assert_eq!(node.pump(), []);
}

#[test]
fn a_real_leader_reveals_an_old_or_empty_log_but_not_a_whole_one() {
    for (what, is_lost) in [("old", true), ("empty", true), ("whole", false), ("fetched", false)] {
        let mut net = Net::new(3);
        net.elect(1);
        net.core(1).propose(vec!["a".into(), "b".into()]).unwrap();
        net.settle();
        let (entries, hard_state) = (net.nodes[&2].applied.clone(), net.core(2).hard_state());
        let applied = Position { index: hard_state.commit, term: hard_state.term };
        let recovered = match what {
            "old" => founded(2, 3),
            "empty" => RecoveredLog::default(),
            "whole" => RecoveredLog { entries, hard_state, ..founded(2, 3) },
            _ => RecoveredLog { applied, ..founded(2, 3) },
        };
        net.nodes.insert(2, Node::new(Core::new(options(2), recovered).unwrap()));
        net.tick(2);
        assert_eq!(net.core(2).lost_log().is_some(), is_lost, "{what}");
    }
}
