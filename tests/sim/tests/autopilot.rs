//! Simulates clusters with an autopilot. A seed also chooses the schedule. `SIM_SEEDS=n` sets the number of seeds, and
//! `SIM_FIRST_SEED=n` the first one. `SIM_SEED=n` simulates one seed and prints all events.

use etcd_sim::autopilot::{Flaw, Report, Schedule, Violation, run};

use common::number;

#[expect(dead_code, reason = "the autopilot has its own settings and numbers")]
mod common;

const SEEDS: u64 = 1_000;

/// The number of seeds in which a flaw must show.
const FLAW_SEEDS: u64 = 200;

/// Returns the schedule of a seed. About a third of them is random chaos.
fn schedule(seed: u64) -> Schedule {
    let place = usize::try_from(seed % 29).ok().and_then(|place| Schedule::ALL.get(place));
    place.copied().unwrap_or(Schedule::Chaos)
}

#[test]
fn clusters_run_themselves() {
    if let Some(seed) = number("SIM_SEED") {
        println!("seed {seed}, {:?}: {:?}", schedule(seed), run(schedule(seed), seed, None, true).unwrap());
        return;
    }
    let (first, seeds) = (number("SIM_FIRST_SEED").unwrap_or(0), number("SIM_SEEDS").unwrap_or(SEEDS));
    let mut failed = Vec::new();
    let play = |seed| {
        let outcome = std::panic::catch_unwind(|| run(schedule(seed), seed, None, false));
        let outcome = outcome.unwrap_or(Err(Violation::Expected("no panic")));
        outcome.map_err(|violation| failed.push((seed, schedule(seed), violation))).ok()
    };
    let report: Report = (first..first + seeds).filter_map(play).sum();
    println!("{seeds} seeds: {report:?}");
    assert!(failed.is_empty(), "{} seeds failed, replay one with SIM_SEED: {failed:?}", failed.len());
    assert!(seeds < 100 || report.snapshots > 0, "there were no snapshots");
    assert!(seeds < 100 || report.lost_quorums * 50 < seeds, "too many runs did not have to heal");
}

#[test]
fn each_rule_is_needed() {
    use Violation::{Expected, GaveUpData, LostWrite, NotHealed, SecondCluster};
    let cases = [
        (Flaw::ReusedId, Schedule::ForgottenWrites, LostWrite),
        (Flaw::SilenceIsEmpty, Schedule::TwoWiped, SecondCluster),
        (Flaw::OneRound, Schedule::WipedFounder, SecondCluster),
        (Flaw::NoConfirmation, Schedule::WipedFounder, SecondCluster),
        (Flaw::AnySeedCount, Schedule::WrongSeeds, SecondCluster),
        (Flaw::IgnoredBar, Schedule::AllWiped, SecondCluster),
        (Flaw::IgnoredTimeline, Schedule::Forced, GaveUpData),
        (Flaw::ForcedByItself, Schedule::ForgottenWrites, LostWrite),
        (Flaw::LastClusterWins, Schedule::WrongSeeds, Expected("a member with seeds of two clusters waits")),
        (Flaw::NoCallback, Schedule::SlowLearner, Expected("a member with a wrong URL waits")),
        (Flaw::IgnoredResponses, Schedule::Twins, Violation::RemovedLiveMember),
        (Flaw::NoWitnesses, Schedule::Twins, Expected("a member that another one hears stays")),
        (Flaw::NoQuorumCheck, Schedule::HiddenOriginal, Expected("the remaining voters must have a quorum")),
        (Flaw::NoBarrier, Schedule::StaleCoordinator, Expected("a full cluster gets no further voter")),
        (Flaw::AddedFirst, Schedule::NewAddress, Expected("a promotion restores the tolerance of a fault")),
        (
            Flaw::AddedAsVoter,
            Schedule::SlowLearner,
            Expected("a slow newcomer does not count for the quorum"),
        ),
        (
            Flaw::NoReadyLearner,
            Schedule::LongOutage,
            Expected("a voter without a ready successor still counts"),
        ),
        (Flaw::AlwaysCaughtUp, Schedule::SlowLearner, Violation::PromotedSlowLearner),
        (Flaw::NeverStuck, Schedule::SlowLearner, Expected("a stuck learner is removed")),
        (Flaw::KeptEmptyLog, Schedule::SlowLearner, NotHealed),
        (Flaw::IgnoredSizes, Schedule::Resize, NotHealed),
        (Flaw::IgnoredSizes, Schedule::MixedSizes, Expected("different sizes block a removal")),
        (Flaw::KeptTimers, Schedule::NewLeader, Expected("a new leader waits the whole time")),
        (Flaw::UnprotectedGo, Schedule::GoLeader, Violation::RemovedGoMember),
        (Flaw::ReturnsAnyway, Schedule::Resize, Expected("a removed member keeps its data")),
    ];
    let shows = |&(flaw, schedule, violation): &(Flaw, Schedule, Violation)| {
        let seed = (0..FLAW_SEEDS).find(|seed| run(schedule, *seed, Some(flaw), false) == Err(violation));
        println!("{flaw:?} in {schedule:?}: {violation:?} with the seed {seed:?}");
        seed.is_some_and(|seed| run(schedule, seed, None, false).is_ok())
    };
    let hidden: Vec<_> = cases.iter().filter(|case| !shows(case)).collect();
    assert!(hidden.is_empty(), "these flaws make no difference: {hidden:?}");
}

#[test]
fn a_seed_of_the_autopilot_can_be_repeated() {
    for seed in 0..8 {
        assert_eq!(
            run(Schedule::Chaos, seed, None, false),
            run(Schedule::Chaos, seed, None, false),
            "seed {seed}"
        );
    }
}
