//! Simulates clusters whose members have an autopilot.
//!
//! Each member runs the real deciders of [`etcd_autopilot`], the real consensus core and the real membership rules. Its
//! disk is in memory and never tears a write, because [`run`](crate::run) covers that. A [`Schedule`] starts, stops and
//! wipes members, and a seed chooses the victims, the moments and the delays. A [`Violation`] ends the run.
//!
//! A [`Flaw`] takes one rule out, to show that the rule is needed and that the checks can fail.
//!
//! ```
//! use etcd_sim::autopilot::{Flaw, Schedule, Violation, run};
//!
//! assert!(run(Schedule::TwoWiped, 1, None, false).is_ok());
//! assert_eq!(run(Schedule::TwoWiped, 1, Some(Flaw::SilenceIsEmpty), false), Err(Violation::SecondCluster));
//! ```

mod checks;
mod flaw;
mod log;
mod member;
mod network;
mod newcomer;
mod operator;
mod pilot;
mod schedules;
mod site;
mod world;

pub use checks::Violation;
pub use flaw::Flaw;
pub use schedules::Schedule;

/// The numbers of one run.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Report {
    /// The simulated time, in ticks of 100 ms.
    pub ticks: u64,
    /// The data directories that were lost.
    pub wipes: u64,
    /// The membership changes that coordinators have proposed.
    pub decisions: u64,
    /// The snapshots that members have installed.
    pub snapshots: u64,
    /// The runs in which the wipes have destroyed a quorum, so that the members had to wait in the end: 0 or 1.
    pub lost_quorums: u64,
}

/// Simulates `schedule` with `seed`. `trace` prints all events.
///
/// # Errors
/// The first check that has failed.
pub fn run(schedule: Schedule, seed: u64, flaw: Option<Flaw>, trace: bool) -> Result<Report, Violation> {
    let mut world = world::World::new(seed, flaw, trace);
    let outcome = schedule.play(&mut world);
    world.env.trace(|| world.describe());
    outcome.map(|()| Report { ticks: world.env.now, ..world.env.report })
}

impl std::iter::Sum for Report {
    fn sum<I: Iterator<Item = Self>>(reports: I) -> Self {
        reports.fold(Self::default(), |sum, one| Self {
            ticks: sum.ticks + one.ticks,
            wipes: sum.wipes + one.wipes,
            decisions: sum.decisions + one.decisions,
            snapshots: sum.snapshots + one.snapshots,
            lost_quorums: sum.lost_quorums + one.lost_quorums,
        })
    }
}
