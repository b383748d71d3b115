//! Elections after the process of the leader has ended.

use super::*;

/// Returns a cluster whose leader, member 1, does not respond any more.
fn without_leader(members: u64) -> Net {
    let mut net = Net::new(members);
    net.elect(1);
    net.cut.insert(1);
    net
}

fn leader(net: &Net) -> Option<u64> {
    let leads = |(id, node): (&u64, &Node)| (*id != 1 && node.core.is_leader()).then_some(*id);
    net.nodes.iter().find_map(leads)
}

#[test]
fn a_new_leader_follows_within_a_few_ticks() {
    for members in [3, 5, 7] {
        let mut net = without_leader(members);
        (2..=members).for_each(|id| net.core(id).report_ended(1));
        assert_eq!(net.core(3).status().leadership.leader, 0, "proposals must wait for the next leader");
        net.tick(1);
        assert_eq!(leader(&net), Some(2), "{members} members");
    }
}

#[test]
fn the_next_member_takes_over_if_the_first_one_cannot_win() {
    let mut net = without_leader(3);
    // Member 2 does not have the last entry, so member 3 does not vote for it.
    net.cut = BTreeSet::from([2]);
    net.core(1).propose(vec![Bytes::from_static(b"x")]).unwrap();
    net.settle();
    net.cut = BTreeSet::from([1]);
    (2..=3).for_each(|id| net.core(id).report_ended(1));
    net.tick(3);
    assert_eq!(leader(&net), Some(3));
}

#[test]
fn an_election_without_a_result_is_repeated() {
    let mut net = without_leader(3);
    net.cut.insert(3);
    (2..=3).for_each(|id| net.core(id).report_ended(1));
    net.tick(6);
    assert_eq!(leader(&net), None);
    net.cut.remove(&3);
    net.tick(1);
    assert_eq!(leader(&net), Some(2));
}

#[test]
fn a_wrong_report_does_not_disturb_the_leader() {
    let mut net = Net::new(3);
    net.elect(1);
    let term = net.core(1).term();
    for _ in 0..50 {
        net.core(2).report_ended(1);
        net.core(3).report_ended(2);
        net.tick(1);
    }
    assert!(net.core(1).is_leader());
    assert_eq!(net.core(1).term(), term);
    assert_eq!(net.core(2).status().leadership.leader, 1);
}

#[test]
fn without_pre_votes_the_election_timeout_decides() {
    let mut net = Net::new(3);
    let core = Core::new(CoreOptions { pre_vote: false, ..options(2) }, founded(2, 3)).unwrap();
    net.nodes.insert(2, Node::new(core));
    net.elect(1);
    net.core(2).report_ended(1);
    assert_eq!(net.core(2).status().leadership.leader, 1);
}

#[test]
fn forwarded_proposals_are_kept_until_there_is_a_leader() {
    let mut net = Net::new(3);
    let data = Bytes::from_static(b"x");
    let mut proposal = message(MessageType::MsgProp, 2, 1, 0);
    proposal.entries = vec![raftpb::Entry { data: data.clone(), ..raftpb::Entry::default() }];
    assert_eq!(net.core(1).take_forwarded(Box::new(proposal.clone())), Ok(vec![data]));
    net.elect(2);
    net.core(1).take_forwarded(Box::new(proposal)).expect_err("raft passes it on to the leader");
}
