//! Proposals while the state machine is behind.

use super::{Cluster, payload, until};
use crate::SubmitError;

#[test]
fn proposals_with_priority_are_accepted_twice_as_long() {
    let cluster = Cluster::new(1);
    let raft = cluster.leader();
    let wait_for_gap = |gap: u64| {
        until("the commit index", || {
            let status = raft.status();
            status.commit == status.applied + gap
        });
    };
    raft.propose(payload(0)).unwrap();
    until("the first entry", || cluster.payloads(1).len() == 1);
    let applied = cluster.states[&1].lock().unwrap().position.index;
    until("the applied index", || raft.status().applied == applied);

    let blocked = cluster.states[&1].lock().unwrap();
    (0..5001).for_each(|n| raft.propose(payload(n)).unwrap());
    wait_for_gap(5001);
    assert_eq!(raft.propose(payload(0)), Err(SubmitError::TooManyRequests));
    (0..5000).for_each(|n| raft.propose_with_priority(payload(n)).unwrap());
    wait_for_gap(10_001);
    assert_eq!(raft.propose_with_priority(payload(0)), Err(SubmitError::TooManyRequests));
    drop(blocked);
    wait_for_gap(0);
    raft.propose(payload(0)).unwrap();
}
