//! Simulates clusters whose disks are damaged, rolled back, copied and restored.
//!
//! The members are those of [`run`](crate::run). The log and the database find the damage themselves, and the rules of
//! [`etcd_recovery`] decide what follows. An operator replaces retired members. A [`Schedule`] tells the story, and a seed
//! chooses the victims, the moments and the damaged bytes.
//!
//! A [`Flaw`] takes one rule out, to show that the rule is needed and that the checks can fail.
//!
//! ```
//! use etcd_sim::recovery::{Flaw, Harm, Schedule, run};
//! use etcd_sim::{Databases, Setup, Violation};
//!
//! let (schedule, setup) = (Schedule::OnlyOtherCopy(Harm::OldCopy), Setup::new(0, 3, Databases::Omitted));
//! assert_eq!(run(schedule, setup).map(|summary| summary.retired), Ok(1));
//! assert_eq!(run(schedule, Setup { flaw: Some(Flaw::NoFloors), ..setup }), Err(Violation::LostWrite));
//! ```

pub(crate) mod flaw;
mod harm;
mod hashes;
mod lineages;
mod schedules;
mod script;

pub use flaw::Flaw;
pub use harm::Harm;
pub use schedules::{Moment, Role, Schedule};

use crate::checks::Violation;
use crate::setup::Setup;
use crate::summary::Summary;
use crate::world::World;

/// Simulates `schedule`. Then the faults end, and the cluster must get all its voters and one state again.
///
/// Most stories have their own number of members, whatever the size in `setup` is.
///
/// # Errors
/// The first check that has failed.
pub fn run(schedule: Schedule, setup: Setup) -> Result<Summary, Violation> {
    let size = schedule.size().unwrap_or(setup.size);
    World::play(Setup { size, ..setup }, |world| {
        world.work(30)?;
        world.settle()?;
        schedule.play(world)?;
        world.restore()
    })
}
