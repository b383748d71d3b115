//! The damaged member has the only other copy of the last writes, and the leader is down.
//!
//! The third member has missed these writes. If it got a vote, they would be lost.

use super::damage::{Damage, Outcome};
use super::round::Round;
use super::trial::{AUTOPILOT, NO_SCRUB, Trial};

#[test]
fn a_member_that_has_lost_them_waits_for_the_leader() {
    // The database is usually behind the damage, so it proves nothing.
    let Some(mut trial) = Trial::start(&[AUTOPILOT, NO_SCRUB, "--backend-batch-interval=1h"]) else { return };
    for damage in [Damage::CutLog, Damage::ZeroedLogSector, Damage::EmptyDirectory, Damage::OlderDirectory] {
        let (round, leader, lagging) = lose_the_leader(&mut trial, damage);
        round.wait_for_reason(&trial, "the cluster has no quorum");
        assert!(!trial.load.cluster.member(lagging).probe().metrics().unwrap().has_leader());
        trial.launch(leader);
        round.heal(&mut trial, damage.outcome());
    }
    trial.judge();
}

/// The lagging member has an older database, and the log of the victim has the rest.
#[test]
fn a_member_with_a_whole_log_saves_them_without_the_leader() {
    let Some(mut trial) = Trial::start(&[NO_SCRUB]) else { return };
    let (round, leader, lagging) = lose_the_leader(&mut trial, Damage::MissingDatabase);
    trial.wait_for_sample(lagging);
    trial.load.wait_for_responses(20);
    trial.launch(leader);
    round.heal(&mut trial, Outcome::NewDatabase);
    trial.judge();
}

/// Returns the round, the leader, which is down, and the member without the last writes.
fn lose_the_leader(trial: &mut Trial, damage: Damage) -> (Round, usize, usize) {
    eprintln!("{damage:?}");
    let leader = trial.leader();
    let (victim, lagging) = ((leader + 1) % 3, (leader + 2) % 3);
    let mut round = Round::begin(trial, victim);
    round.prepare(trial, damage);
    // A rollback is not noticed if it goes back to a time after the stop of the last witness.
    trial.wait_for_floor(lagging, victim, round.ids[victim]);
    trial.kill(lagging);
    trial.load.wait_for_responses(25);
    trial.kill(leader);
    trial.kill(victim);
    round.apply(trial, damage);
    trial.launch(victim);
    trial.launch(lagging);
    (round, leader, lagging)
}
