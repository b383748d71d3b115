//! The choice of the next leader. Among equal voters, the one with the highest id is chosen.

use super::*;

fn idle(members: u64) -> Net {
    let mut net = Net::new(members);
    net.elect(1);
    net.tick(1);
    assert_eq!(net.core(1).successor(), Some(members));
    net
}

#[test]
fn a_voter_that_the_transport_cannot_reach_is_not_chosen() {
    let mut net = idle(3);
    net.core(1).report_ended(3);
    assert_eq!(net.core(1).successor(), Some(2));
    net.core(1).report_unreachable(2);
    assert_eq!(net.core(1).successor(), None);
    net.tick(1);
    assert_eq!(net.core(1).successor(), Some(3), "it has answered again");
}

#[test]
fn a_silent_voter_is_not_chosen_at_any_time_between_two_quorum_checks() {
    for phase in 0..options(1).election_ticks {
        let mut net = idle(5);
        net.tick(phase);
        net.cut.insert(5);
        net.tick(3);
        assert_eq!(net.core(1).successor(), Some(4), "{phase}");
    }
}

#[test]
fn the_longest_log_wins() {
    let mut net = idle(3);
    net.cut.insert(3);
    net.core(1).propose(vec![Bytes::from_static(b"x")]).unwrap();
    net.settle();
    assert_eq!(net.core(1).successor(), Some(2));
}

#[test]
fn a_transfer_keeps_its_target_while_that_is_connected() {
    let mut net = idle(3);
    net.cut.insert(2);
    net.core(1).transfer_leader(2).unwrap();
    net.tick(3);
    assert_eq!(net.core(1).successor(), Some(2));
    net.core(1).report_ended(2);
    assert_eq!(net.core(1).successor(), Some(3));
}

#[test]
fn only_a_leader_has_a_successor() {
    assert_eq!(idle(3).core(2).successor(), None);
}
