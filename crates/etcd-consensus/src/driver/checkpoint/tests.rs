//! Positions are remembered at intervals, and returned once they are durable.

use super::*;
use crate::CoreOptions;

fn options() -> Options {
    Options { snapshot_count: 10, snapshot_bytes: 1000, ..Options::new(CoreOptions::new(1, 1), 0) }
}

#[test]
fn positions_wait_until_they_are_durable() {
    let conf_state = raftpb::ConfState { voters: vec![1], ..Default::default() };
    let mut checkpoints = Checkpoints::new(&options(), 5, 0);
    for index in 6..=40 {
        checkpoints.applied(index, 2, 1, &conf_state);
    }
    assert!(checkpoints.is_waiting());
    let mut take = |durable| checkpoints.take_durable(durable).map(|position| position.index);
    assert_eq!(take(14), None);
    assert_eq!(take(34), Some(25), "the newest of 15 and 25");
    assert_eq!(take(40), Some(35));
    assert_eq!(take(99), None);
    checkpoints.applied(45, 2, 1, &conf_state);
    checkpoints.restart(200);
    assert!(!checkpoints.is_waiting(), "a snapshot has its own mark");
    checkpoints.applied(209, 3, 1, &conf_state);
    assert!(!checkpoints.is_waiting());
    checkpoints.applied(210, 3, 1, &conf_state);
    assert!(checkpoints.is_waiting());
}

#[test]
fn large_entries_get_positions_sooner() {
    // Entries before the start count too.
    let mut checkpoints = Checkpoints::new(&options(), 0, 700);
    let mut positions = Vec::new();
    for index in 1..=20 {
        checkpoints.applied(index, 2, if index <= 7 { 400 } else { 1 }, &raftpb::ConfState::default());
        positions.extend(checkpoints.take_durable(index).map(|position| position.index));
    }
    assert_eq!(positions, [1, 4, 7, 17]);
}
