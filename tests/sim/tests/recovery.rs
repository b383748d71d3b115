//! Simulates damaged disks. `SIM_SEEDS=n` sets the number of seeds for each schedule, and `SIM_FIRST_SEED=n` the first one.
//! `SIM_SEED=n` simulates one seed and prints all events. `SIM_SCHEDULE=text` chooses the schedules whose name has this text.

use common::{seeds, setup, simulate};
use etcd_sim::recovery::{Flaw, Harm, Moment, Role, Schedule, run};
use etcd_sim::{Databases, Setup, Summary, Violation};

mod common;

/// The number of seeds in which a flaw must show.
const FLAW_SEEDS: u64 = 300;

/// Simulates each schedule with `count` seeds. Returns their numbers, unless the environment has chosen the runs.
fn play(schedules: impl IntoIterator<Item = Schedule>, count: u64, databases: Databases) -> Option<Summary> {
    let text = std::env::var("SIM_SCHEDULE").unwrap_or_default();
    let chosen = schedules.into_iter().filter(|schedule| format!("{schedule:?}").contains(&text));
    let cases = chosen.flat_map(|schedule| seeds(count).map(move |seed| (schedule, seed)));
    let all = simulate(cases, |(schedule, seed)| run(schedule, setup(seed, databases)));
    (text.is_empty() && seeds(count) == (0..count)).then_some(all)
}

#[test]
fn each_damage_heals_in_each_role_and_at_each_moment() {
    for harm in Harm::ALL {
        let Some(all) = play(Schedule::with(harm), 2, Databases::Omitted) else { continue };
        assert_eq!(all.fetched + all.retired > 0, harm.part().is_some(), "the repairs after {harm:?}");
    }
}

#[test]
fn each_story_ends_well() {
    play(Schedule::stories(), 10, Databases::Omitted);
}

/// The suite only has time for a few of the schedules. A variable of the environment chooses from all.
#[test]
fn real_databases_heal() {
    if std::env::vars().any(|(name, _)| name.starts_with("SIM_")) {
        play(Harm::ALL.into_iter().flat_map(Schedule::with).chain(Schedule::stories()), 1, Databases::Real);
        return;
    }
    let damaged = [
        Schedule::Damaged(Harm::FlippedRows, Role::Leader, Moment::Snapshot),
        Schedule::Damaged(Harm::FlippedValues, Role::Follower, Moment::Calm),
        Schedule::Damaged(Harm::CutDatabase, Role::Follower, Moment::OtherDown),
    ];
    for schedule in damaged {
        assert_eq!(play([schedule], 1, Databases::Real).map(|all| all.fetched), Some(1), "{schedule:?}");
    }
    play([Schedule::OnlyOtherCopy(Harm::OldCopy), Schedule::Restored], 1, Databases::Real);
}

#[test]
fn the_documented_limits_exist() {
    let violations = [Violation::LostWrite, Violation::SecondVote, Violation::LostWrite];
    for (schedule, violation) in Schedule::LIMITS.into_iter().zip(violations) {
        let found: Vec<_> =
            (0..10).filter_map(|seed| run(schedule, setup(seed, Databases::Omitted)).err()).collect();
        println!("{schedule:?}: {found:?}");
        assert!(!found.is_empty() && found.iter().all(|one| *one == violation), "{schedule:?}: {found:?}");
    }
}

#[test]
fn each_rule_of_recovery_is_needed() {
    use Violation::{Expected, FalseAlarm, LostWrite, MixedHistories};
    let rolled_back = Schedule::OnlyOtherCopy(Harm::OldCopy);
    let cases = [
        (Flaw::NoFloors, rolled_back, LostWrite),
        (Flaw::NoFloors, Schedule::OnlyOtherCopy(Harm::Wiped), LostWrite),
        (Flaw::NoFloors, Schedule::LateCandidate(Harm::OldCopy), Violation::SecondVote),
        (Flaw::UnsharedFloors, rolled_back, LostWrite),
        (Flaw::UnstoredFloors, rolled_back, LostWrite),
        (Flaw::NoGate, rolled_back, LostWrite),
        (Flaw::PreVoteFloor, Schedule::Crashes, FalseAlarm),
        (Flaw::UncommittedFloor, Schedule::ReplacedTail, FalseAlarm),
        (Flaw::UnsyncedFloor, Schedule::SlowLeader, FalseAlarm),
        (Flaw::UnprovenIsBehind, Schedule::RestoredTwice, FalseAlarm),
        (Flaw::UnprovenPasses, Schedule::RestoredTwice, MixedHistories),
        (Flaw::IgnoredHeartbeat, Schedule::GoPeers(Harm::OldCopy), Expected("the id is retired")),
        (Flaw::NoMarker, Schedule::ToldOnce, LostWrite),
        (Flaw::CutAtDamage, Schedule::DamageWithoutWitness, LostWrite),
        (Flaw::TornIsDamage, Schedule::Crashes, FalseAlarm),
        (Flaw::FullDiskIsDamage, Schedule::Crashes, FalseAlarm),
        (Flaw::NoAnnouncement, Schedule::LaggingLog, FalseAlarm),
        (Flaw::NoLimit, Schedule::BadDisk, Expected("the fourth repair waits")),
        (Flaw::AnyDonor, Schedule::Restored, MixedHistories),
        (Flaw::DoubtfulDonor, Schedule::DifferentHashes, Violation::SpreadDamage),
        (Flaw::NoHashQuorum, Schedule::DifferentHashes, FalseAlarm),
        (Flaw::IgnoredTimeline, Schedule::Restored, FalseAlarm),
        (Flaw::IgnoredTimeline, Schedule::Forced, MixedHistories),
        (Flaw::NoLocator, Schedule::Cloned, Violation::Twins),
    ];
    let shows = |&(flaw, schedule, violation): &(Flaw, Schedule, Violation)| {
        let play = |seed, flaw| run(schedule, Setup { flaw, ..setup(seed, Databases::Omitted) });
        let seed = (0..FLAW_SEEDS).find(|seed| play(*seed, Some(flaw)) == Err(violation));
        println!("{flaw:?} in {schedule:?}: {violation:?} with the seed {seed:?}");
        seed.is_some_and(|seed| play(seed, None).is_ok())
    };
    let hidden: Vec<_> = cases.iter().filter(|case| !shows(case)).collect();
    assert!(hidden.is_empty(), "these flaws make no difference: {hidden:?}");
}
