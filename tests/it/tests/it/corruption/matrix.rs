//! File and kind of damage × role × running or stopped, with and without `--cluster-size`.

use etcd_it::FOUND_CORRUPTION;

use super::damage::{Damage, Outcome};
use super::is_full_matrix;
use super::round::{Round, State};
use super::trial::{AUTOPILOT, LEARNER, Plan, SCRUB, Trial};
use Role::{Follower, Leader, Learner};
use State::{Running, Stopped};

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Role {
    Leader,
    Follower,
    Learner,
}

type Case = (Damage, Role, State);

const DATABASE: &[Case] = &[
    (Damage::FlippedValue, Follower, Stopped),
    (Damage::FlippedKey, Leader, Running),
    (Damage::FlippedInnerPage, Follower, Running),
    (Damage::FlippedMemberList, Follower, Stopped),
    (Damage::TruncatedDatabase, Leader, Stopped),
    (Damage::MissingDatabase, Follower, Stopped),
    (Damage::OlderDatabase, Follower, Stopped),
    (Damage::FlippedLargeValue, Follower, Running),
    (Damage::ZeroedLargeValue, Follower, Stopped),
    (Damage::CutValueSegment, Follower, Stopped),
    (Damage::MissingValueSegment, Follower, Running),
];

const LOG: &[Case] = &[
    (Damage::FlippedLog, Leader, Running),
    (Damage::MissingLog, Follower, Stopped),
    (Damage::OlderDirectory, Leader, Stopped),
    (Damage::DirectoryOfPeer, Follower, Stopped),
    // It comes last, because it leaves large logs.
    (Damage::MissingLogSegment, Follower, Stopped),
];

const WITHOUT_AUTOPILOT: &[Case] = &[
    (Damage::FlippedInnerPage, Learner, Stopped),
    (Damage::TruncatedDatabase, Follower, Running),
    (Damage::ZeroedLogSector, Follower, Stopped),
    (Damage::CutLog, Follower, Running),
    (Damage::EmptyDirectory, Follower, Stopped),
];

#[test]
fn a_corrupt_database_comes_from_a_peer() {
    run(true, &cases(DATABASE, keeps_id, &[Leader, Follower]));
}

#[test]
fn a_member_that_cannot_trust_its_log_replaces_itself() {
    run(true, &cases(LOG, |damage| !keeps_id(damage), &[Leader, Follower]));
}

#[test]
fn without_a_cluster_size_only_a_new_id_needs_the_operator() {
    run(false, &cases(WITHOUT_AUTOPILOT, |_| true, &[Leader, Follower, Learner]));
}

#[test]
fn the_selection_has_each_kind_of_damage() {
    let selection = [DATABASE, LOG, WITHOUT_AUTOPILOT].concat();
    for damage in Damage::ALL {
        assert!(selection.iter().any(|case| case.0 == damage), "{damage:?}");
    }
}

const fn keeps_id(damage: Damage) -> bool {
    matches!(damage.outcome(), Outcome::Harmless | Outcome::NewDatabase)
}

/// Returns the cases for each cluster: the selection, or all cases of one damage that `wants`.
fn cases(selection: &[Case], wants: fn(Damage) -> bool, roles: &[Role]) -> Vec<Vec<Case>> {
    if !is_full_matrix() {
        return vec![selection.to_vec()];
    }
    // A learner has no vote that it could lose.
    let exists = |&(damage, role, state): &Case| {
        (state == Stopped || !damage.needs_stop()) && (role != Learner || keeps_id(damage))
    };
    let of =
        |damage| roles.iter().flat_map(move |role| [Running, Stopped].map(|state| (damage, *role, state)));
    let damages = Damage::ALL.into_iter().filter(|damage| wants(*damage));
    damages.map(|damage| of(damage).filter(exists).collect()).collect()
}

fn run(has_autopilot: bool, clusters: &[Vec<Case>]) {
    for cases in clusters {
        let flags = if has_autopilot { vec![SCRUB, AUTOPILOT] } else { vec![SCRUB] };
        let has_learner = cases.iter().any(|case| case.1 == Learner);
        let Some(mut trial) = Trial::of(Plan { flags, has_learner, ..Plan::default() }) else { return };
        cases.iter().for_each(|case| run_case(&mut trial, *case));
        trial.judge();
    }
}

fn run_case(trial: &mut Trial, (damage, role, state): Case) {
    let victim = match role {
        Leader => trial.leader(),
        Follower => (trial.leader() + 1) % 3,
        Learner => LEARNER,
    };
    let mut round = Round::begin(trial, victim);
    round.inflict(trial, damage, state);
    if state == Running {
        // No client needs the damaged bytes, so the scrub must find them.
        round.wait_for_output(trial, FOUND_CORRUPTION);
    }
    round.heal(trial, damage.outcome());
}
