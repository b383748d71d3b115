//! A leader whose disk has stalled.

use super::*;

/// Returns a cluster whose leader 1 has proposed an entry after the disks of these members have stalled.
fn stalled(members: u64, ids: &[u64]) -> Net {
    let mut net = Net::new(members);
    net.elect(1);
    ids.iter().for_each(|id| net.nodes.get_mut(id).unwrap().slow_disk = true);
    net.core(1).propose(vec![Bytes::from_static(b"first")]).unwrap();
    net.settle();
    net
}

#[test]
fn the_leader_hands_over_and_forwards_proposals() {
    let mut net = stalled(3, &[1]);
    net.tick(options(1).election_ticks - 1);
    assert!(net.core(1).is_leader());
    net.tick(1);
    assert!(net.core(3).is_leader());
    net.core(1).propose(vec![Bytes::from_static(b"second")]).unwrap();
    net.settle();
    assert_eq!(net.payloads(2), ["first", "second"]);
}

#[test]
fn the_leader_stays_if_the_others_cannot_win_an_election() {
    for (members, ids) in [(1, &[1][..]), (2, &[1]), (3, &[1, 2])] {
        let mut net = stalled(members, ids);
        net.tick(3 * options(1).election_ticks);
        assert!(net.core(1).is_leader(), "{ids:?} of {members}");
    }
}

#[test]
fn a_slow_disk_has_not_stalled() {
    let mut net = stalled(3, &[1]);
    for _ in 0..3 {
        net.tick(options(1).election_ticks - 1);
        net.nodes.get_mut(&1).unwrap().sync();
        net.core(1).propose(vec![Bytes::from_static(b"next")]).unwrap();
        net.settle();
    }
    assert!(net.core(1).is_leader());
}

#[test]
fn a_dead_voter_is_not_chosen_and_does_not_count_for_the_quorum() {
    let mut net = stalled(5, &[1]);
    net.cut.insert(5);
    net.core(1).report_ended(5);
    net.tick(options(1).election_ticks);
    assert!(net.core(4).is_leader());

    let mut net = stalled(3, &[1]);
    net.cut.insert(3);
    net.core(1).report_ended(3);
    net.tick(3 * options(1).election_ticks);
    assert!(net.core(1).is_leader());
}
