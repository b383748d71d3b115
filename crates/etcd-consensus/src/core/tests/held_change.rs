//! Configuration changes that follow each other closely. etcd 3.7.1 loses none that comes after an acknowledged one.

use raftpb::ConfChangeType::{ConfChangeAddLearnerNode as AddLearner, ConfChangeRemoveNode as Remove};

use super::*;

fn learners(net: &mut Net, id: u64) -> Vec<u64> {
    net.core(id).conf_state().learners
}

/// Returns a cluster in which member 2 has applied the addition of learner 7, and the leader 1 has not.
fn with_slow_leader() -> Net {
    let mut net = Net::new(3);
    net.elect(1);
    net.nodes.get_mut(&1).unwrap().slow_disk = true;
    net.core(2).propose_conf_change(&change(AddLearner, 7)).unwrap();
    net.settle();
    assert_eq!((learners(&mut net, 1), learners(&mut net, 2)), (vec![], vec![7]));
    net
}

fn repair_disk(net: &mut Net, id: u64) {
    let node = net.nodes.get_mut(&id).unwrap();
    node.slow_disk = false;
    let sent = node.sync();
    net.inbox.extend(sent);
    net.settle();
}

#[test]
fn a_change_waits_until_the_leader_has_applied_the_previous_one() {
    for proposer in [1, 2] {
        let mut net = with_slow_leader();
        net.core(proposer).propose_conf_change(&change(AddLearner, 8)).unwrap();
        net.settle();
        assert!(net.core(1).awaits().applied, "the report must wake the driver");
        repair_disk(&mut net, 1);
        assert_eq!(learners(&mut net, 3), [7, 8], "proposed at {proposer}");
    }
}

#[test]
fn a_change_waits_until_a_new_leader_has_applied_its_log() {
    let mut net = Net::new(3);
    net.elect(1);
    net.core(1).propose(vec![Bytes::from_static(b"x")]).unwrap();
    net.settle_without_announcing();
    // Member 2 has the entry, but does not know that it is committed.
    net.core(1).transfer_leader(2).unwrap();
    while !net.core(2).is_leader() {
        net.deliver_one();
    }
    assert!(net.core(2).raw.raft.has_pending_conf());
    net.core(2).propose_conf_change(&change(AddLearner, 7)).unwrap();
    net.settle();
    assert_eq!(learners(&mut net, 3), [7]);
}

#[test]
fn a_concurrent_change_is_dropped() {
    let mut net = Net::new(3);
    net.elect(1);
    net.core(1).propose_conf_change(&change(AddLearner, 7)).unwrap();
    net.core(1).propose_conf_change(&change(AddLearner, 8)).unwrap();
    net.tick(3);
    assert_eq!(learners(&mut net, 3), [7]);
}

#[test]
fn a_change_does_not_wait_for_ever() {
    let mut net = Net::new(3);
    let mut proposal = message(MessageType::MsgProp, 2, 1, 0);
    let data = change(AddLearner, 7).encode_to_vec().into();
    let r#type = raftpb::EntryType::EntryConfChange.into();
    proposal.entries = vec![raftpb::Entry { r#type, data, ..raftpb::Entry::default() }];
    net.core(1).step(proposal).unwrap();
    assert!(net.core(1).held_change.is_some(), "it waits for a leader");
    (0..3 * options(1).election_ticks).for_each(|_| net.core(1).tick());
    assert!(net.core(1).held_change.is_none());
}

#[test]
fn a_leader_transfers_leadership_before_it_is_removed() {
    for (members, proposer) in [(2, 1), (2, 2), (3, 1), (3, 2), (5, 3)] {
        let mut net = Net::new(members);
        net.elect(1);
        net.core(proposer).propose_conf_change(&change(Remove, 1)).unwrap();
        net.settle();
        // No tick has passed.
        assert!(net.core(members).is_leader(), "{proposer} of {members}");
        assert_eq!(net.core(members).conf_state().voters, (2..=members).collect::<Vec<_>>());
    }
}

#[test]
fn a_leader_is_removed_even_if_its_transfer_fails() {
    let mut net = Net::new(5);
    net.elect(1);
    net.cut.insert(5);
    net.core(1).propose_conf_change(&change(Remove, 1)).unwrap();
    net.tick(options(1).election_ticks);
    assert_eq!(net.core(2).conf_state().voters, [2, 3, 4, 5]);
    // The others do not wait for an election timeout.
    net.tick(1);
    assert!(net.core(2).is_leader());
}
