//! Repairs that must wait, or are interrupted.

use etcd_it::has_failpoints;

use super::damage::{Damage, Outcome};
use super::layout::{DATABASE, REPAIRS};
use super::round::{Round, State};
use super::trial::{NO_SCRUB, Trial};
use super::{files, sample};

#[test]
fn a_repair_waits_for_a_peer_and_the_fourth_of_a_day_for_the_operator() {
    let Some(mut trial) = Trial::start(&[NO_SCRUB]) else { return };
    let victim = (trial.leader() + 1) % 3;
    wait_for_a_peer(&mut trial, victim);
    for damage in [Damage::FlippedKey, Damage::MissingValueSegment] {
        let mut round = Round::begin_within_limit(&mut trial, victim);
        round.inflict(&mut trial, damage, State::Stopped);
        round.heal(&mut trial, Outcome::NewDatabase);
    }
    let mut round = Round::begin_within_limit(&mut trial, victim);
    round.inflict(&mut trial, Damage::FlippedValue, State::Stopped);
    round.wait_for_reason(&trial, "already repaired 3 times within a day");
    std::fs::remove_file(trial.data_dir(victim).join(REPAIRS)).unwrap();
    round.heal(&mut trial, Outcome::NewDatabase);
    trial.judge();
}

/// The damaged database is kept meanwhile, and one peer is enough.
fn wait_for_a_peer(trial: &mut Trial, victim: usize) {
    let round = Round::begin(trial, victim);
    trial.wait_for_commit(victim);
    (0..3).for_each(|index| trial.kill(index));
    round.apply(trial, Damage::FlippedValue);
    let database = trial.data_dir(victim).join(DATABASE);
    let damaged = std::fs::read(&database).unwrap();
    assert!(files::offsets(&damaged, sample::SMALL_VALUE.as_bytes()).is_empty());
    trial.launch(victim);
    round.wait_for_reason(trial, "no peer sends a database");
    assert!(trial.read_sample(victim).is_err() && std::fs::read(&database).unwrap() == damaged);
    trial.launch((victim + 1) % 3);
    trial.wait_for_sample(victim);
    trial.launch((victim + 2) % 3);
    round.heal(trial, Outcome::NewDatabase);
}

/// The failpoints of a repair.
pub(crate) const PLACES: [&str; 3] = ["repairBeforeKeep", "repairAfterKeep", "repairAfterReplace"];

/// A start does not read large values, so the member must remember what it has found.
#[test]
fn a_repair_continues_after_a_crash_at_each_step() {
    if !has_failpoints() {
        return;
    }
    let Some(mut trial) = Trial::start(&[NO_SCRUB]) else { return };
    for place in PLACES {
        let victim = (trial.leader() + 1) % 3;
        let mut round = Round::begin(&mut trial, victim);
        trial.load.cluster.member(victim).failpoints().set(place, "panic").unwrap();
        round.inflict(&mut trial, Damage::FlippedLargeValue, State::Running);
        assert!(trial.runtime.block_on(sample::read(&trial.url(victim), true)).is_err());
        assert_eq!(trial.load.cluster.wait_for_end(victim).unwrap().code(), Some(2), "{place}");
        trial.launch(victim);
        round.wait_for_output(&trial, super::REPAIRED);
        round.heal(&mut trial, Outcome::NewDatabase);
    }
    trial.judge();
}
