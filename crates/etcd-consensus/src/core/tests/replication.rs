//! Elections, replication, forwarding, reads, snapshots, configuration changes.

use super::*;

fn proposals(range: std::ops::Range<u32>) -> Vec<Bytes> {
    range.map(|n| Bytes::from(format!("p{n}"))).collect()
}

#[test]
fn three_members_elect_and_commit() {
    let mut net = Net::new(3);
    net.elect(1);
    net.core(1).propose(proposals(0..5)).unwrap();
    net.settle();
    for id in 1..=3 {
        assert_eq!(net.payloads(id), proposals(0..5), "member {id}");
        assert_eq!(net.core(id).status().leadership.leader, 1);
    }
}

#[test]
fn ticks_alone_elect_a_leader() {
    let mut net = Net::new(3);
    net.tick(40);
    assert_eq!(net.nodes.values().filter(|node| node.core.is_leader()).count(), 1);
}

#[test]
fn a_single_member_leads_and_commits() {
    let mut net = Net::new(1);
    net.tick(25);
    net.core(1).propose(proposals(0..2)).unwrap();
    net.core(1).read_index(9).unwrap();
    net.settle();
    assert_eq!(net.payloads(1), proposals(0..2));
    assert_eq!(net.nodes[&1].reads.len(), 1);
}

#[test]
fn a_batch_is_one_message_to_each_follower() {
    let mut net = Net::new(3);
    net.elect(1);
    net.core(1).propose(proposals(0..100)).unwrap();
    let sent = net.nodes.get_mut(&1).unwrap().pump();
    let sizes: Vec<_> = sent.iter().map(|message| message.entries.len()).collect();
    assert_eq!(sizes, [100, 100]);
}

#[test]
fn a_follower_forwards_a_batch() {
    let mut net = Net::new(3);
    net.elect(1);
    net.core(2).propose(proposals(0..3)).unwrap();
    net.settle();
    assert_eq!(net.payloads(3), proposals(0..3));
}

#[test]
fn without_a_leader_nothing_is_proposed() {
    let mut net = Net::new(3);
    net.settle();
    assert_eq!(net.core(1).propose(proposals(0..1)), Err(ProposeError::NoLeader));
    assert_eq!(net.core(1).read_index(1), Err(ReadIndexError::NoLeader));
}

#[test]
fn a_read_is_answered_on_leader_and_follower() {
    let mut net = Net::new(3);
    net.elect(1);
    net.core(1).propose(proposals(0..4)).unwrap();
    net.settle();
    let commit = net.core(1).status().commit;
    net.core(1).read_index(11).unwrap();
    net.core(3).read_index(11).unwrap(); // contexts of different members may be equal
    net.settle();
    for id in [1, 3] {
        assert_eq!(net.nodes[&id].reads, [ReadState { context: 11, index: commit }], "member {id}");
    }
}

#[test]
fn leadership_can_be_transferred() {
    let mut net = Net::new(3);
    net.elect(1);
    assert_eq!(net.core(2).transfer_leader(3), Err(TransferError::NotLeader));
    assert_eq!(net.core(1).transfer_leader(9), Err(TransferError::NotVoter(9)));
    net.core(1).transfer_leader(3).unwrap();
    assert_eq!(net.core(1).propose(proposals(0..1)), Err(ProposeError::Transferring));
    net.settle();
    assert!(net.core(3).is_leader());
    assert_eq!(net.core(1).status().leadership.leader, 3);
}

#[test]
fn a_follower_behind_a_compacted_log_gets_a_snapshot() {
    let mut net = Net::new(3);
    net.elect(1);
    net.cut.insert(3);
    net.core(1).propose(proposals(0..50)).unwrap();
    net.settle();
    let applied = net.core(1).status().applied;
    net.core(1).compact(applied - 10);
    assert_eq!(net.core(1).status().first_index, applied - 9);
    net.cut.clear();
    net.tick(3);
    assert_eq!(net.core(3).status().applied, applied, "by snapshot");
    net.core(1).report_snapshot(3, true);
    net.core(1).propose(proposals(50..60)).unwrap();
    net.tick(3);
    assert_eq!(net.payloads(3), proposals(50..60), "by the log again");
    assert_eq!(net.core(3).conf_state(), net.core(1).conf_state());
}

#[test]
fn the_log_in_memory_is_limited_unless_a_follower_needs_it() {
    let mut net = Net::new(3);
    net.elect(1);
    net.cut.insert(3);
    net.core(1).propose(vec![vec![7; 100].into(); 50]).unwrap();
    net.tick(2);
    let kept = |net: &mut Net, id, entries, bytes| {
        net.core(id).trim(entries, bytes);
        let status = net.core(id).status();
        status.last_index + 1 - status.first_index
    };
    assert_eq!(kept(&mut net, 2, 20, u64::MAX), 20);
    assert_eq!(kept(&mut net, 2, 20, 1099), 10);
    assert_eq!(kept(&mut net, 2, 20, 0), 0);
    assert_eq!(kept(&mut net, 1, 20, 1000), 50, "member 3 needs them");
    net.cut.clear();
    net.tick(3);
    assert_eq!(net.payloads(3).len(), 50, "without a snapshot");
    assert_eq!(kept(&mut net, 1, 20, 1000), 10);

    net.cut.insert(3);
    net.core(1).report_unreachable(3);
    net.core(1).propose(proposals(0..50)).unwrap();
    net.tick(2);
    let applied = net.core(1).status().applied;
    net.core(1).compact(applied - 40);
    assert_eq!(kept(&mut net, 1, 20, u64::MAX), 20, "member 3 needs a snapshot anyway");
}

#[test]
fn entries_after_a_snapshot_are_kept_until_the_follower_has_them() {
    let mut net = Net::new(3);
    net.elect(1);
    net.cut.insert(3);
    net.core(1).propose(proposals(0..50)).unwrap();
    net.settle();
    let sent = net.core(1).status().applied;
    net.core(1).compact(sent);
    net.cut.clear();
    lose_snapshot(&mut net);

    net.core(1).propose(proposals(50..60)).unwrap();
    net.settle();
    net.core(1).compact(sent + 10);
    assert_eq!(net.core(1).status().first_index, sent + 1);
    // It is delivered, but the follower still installs it.
    net.cut.insert(3);
    net.core(1).report_snapshot(3, true);
    net.core(1).compact(sent + 10);
    assert_eq!(net.core(1).status().first_index, sent + 1);
    net.tick(1000);
    net.core(1).compact(sent + 10);
    assert_eq!(net.core(1).status().first_index, sent + 1, "a large index takes minutes to load");
    // It has installed the snapshot, but still lacks most of the entries that were written meanwhile.
    let mut response = message(MessageType::MsgAppResp, 3, 1, net.core(1).status().leadership.term);
    response.index = sent + 2;
    net.core(1).step(response).unwrap();
    net.tick(1);
    net.core(1).compact(sent + 10);
    assert_eq!(net.core(1).status().first_index, sent + 3);
    net.tick(5000);
    net.core(1).compact(sent + 10);
    assert_eq!(net.core(1).status().first_index, sent + 11, "the follower is lost");
}

/// Delivers messages until a snapshot is sent, which gets lost.
fn lose_snapshot(net: &mut Net) {
    for _ in 0..10 {
        net.nodes.values_mut().for_each(|node| node.core.tick());
        net.inbox.extend(net.nodes.values_mut().flat_map(Node::pump));
        while let Some(message) = net.inbox.pop_front() {
            if message.r#type() == MessageType::MsgSnap {
                return;
            }
            let to = net.nodes.get_mut(&message.to).unwrap();
            let _ = to.core.step(message);
            net.inbox.extend(to.pump());
        }
    }
    panic!("no snapshot was sent");
}

#[test]
fn a_new_member_gets_a_snapshot_instead_of_entries_that_can_crash_it() {
    let mut net = Net::new(1);
    let can_crash_new_member = |data: &Bytes| data.starts_with(b"old");
    let options = CoreOptions { can_crash_new_member, ..options(1) };
    net.nodes.insert(1, Node::new(Core::new(options, founded(1, 1)).unwrap()));
    net.elect(1);
    net.core(1).propose(vec!["p0".into(), "old".into(), "p1".into()]).unwrap();
    net.settle();
    assert_eq!(net.core(1).status().first_index, 1, "only a new member is a reason");
    net.nodes.insert(2, Node::new(Core::new(super::options(2), RecoveredLog::default()).unwrap()));
    let change = change(raftpb::ConfChangeType::ConfChangeAddNode, 2);
    net.core(1).propose_conf_change(&change).unwrap();
    net.tick(2);
    assert_eq!(net.core(2).status().applied, net.core(1).status().applied);
    assert!(!net.payloads(2).contains(&"old".into()), "{:?}", net.payloads(2));
}

#[test]
fn learners_join_are_promoted_and_removed() {
    use raftpb::ConfChangeType as Kind;
    let mut net = Net::new(3);
    net.elect(1);
    net.nodes.insert(4, Node::new(Core::new(options(4), RecoveredLog::default()).unwrap()));
    net.core(1).propose_conf_change(&change(Kind::ConfChangeAddLearnerNode, 4)).unwrap();
    net.tick(2);
    assert_eq!(net.core(4).conf_state().learners, [4]);
    net.core(1).propose_conf_change(&change(Kind::ConfChangeAddNode, 4)).unwrap();
    net.tick(2);
    assert_eq!(net.core(4).conf_state().voters, [1, 2, 3, 4]);
    net.core(1).propose_conf_change(&change(Kind::ConfChangeUpdateNode, 2)).unwrap();
    net.core(1).propose_conf_change(&change(Kind::ConfChangeRemoveNode, 2)).unwrap();
    net.tick(2);
    assert_eq!(net.core(4).conf_state().voters, [1, 2, 3, 4], "one change at a time");
    net.core(1).propose_conf_change(&change(Kind::ConfChangeRemoveNode, 2)).unwrap();
    net.tick(2);
    for id in [1, 3, 4] {
        assert_eq!(net.core(id).conf_state().voters, [1, 3, 4], "member {id}");
    }
    let carried = net.nodes[&4].applied.iter().filter(|entry| entry.r#type == 1 && entry.index > 3);
    let first = raftpb::ConfChange::decode(carried.clone().next().unwrap().data.clone()).unwrap();
    assert_eq!(
        first,
        change(Kind::ConfChangeAddLearnerNode, 4),
        "etcd's enum numbers survive the conversion to raft"
    );
}

#[test]
fn a_commit_is_announced_with_the_next_append_or_on_request() {
    let mut net = Net::new(3);
    net.elect(1);
    let commits = |net: &mut Net| [1, 2, 3].map(|id| net.core(id).status().commit);
    let [before, ..] = commits(&mut net);

    net.core(1).propose(vec![Bytes::from_static(b"a")]).unwrap();
    net.settle_without_announcing();
    assert_eq!(commits(&mut net), [before + 1, before, before]);
    assert!(net.core(1).has_unannounced_commit());

    net.core(1).propose(vec![Bytes::from_static(b"b")]).unwrap();
    net.core(1).announce_early_to(3);
    net.settle_without_announcing();
    assert_eq!(
        commits(&mut net),
        [before + 2, before + 1, before + 2],
        "the append of b announces a, and 3 is told about b at once"
    );

    net.core(1).announce_commit();
    assert!(!net.core(1).has_unannounced_commit());
    net.settle_without_announcing();
    assert_eq!(commits(&mut net), [before + 2; 3]);
    net.core(2).announce_commit();
    assert!(net.core(2).take_output().is_none(), "a follower announces nothing");
}
