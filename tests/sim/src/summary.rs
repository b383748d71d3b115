//! The result of a simulation.

use crate::checks::Ledger;
use crate::member::Member;
use crate::world::World;

/// The result of a simulation. Times are in ticks; see [`TICK`](crate::TICK).
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Summary {
    /// The simulated time.
    pub ticks: u64,
    /// The part of the simulated time that was jumped over.
    pub jumped: u64,
    /// The highest applied index.
    pub applied: u64,
    /// Number of terms that had a leader.
    pub terms: u64,
    /// Number of times with faults, in a long life.
    pub troubles: u64,
    /// Number of killed processes and power failures, of one member each.
    pub crashes: u64,
    /// Number of times at which the power of all members failed.
    pub blackouts: u64,
    /// Number of partitions with members on both sides.
    pub partitions: u64,
    /// Number of errors of disks. Each of them stops a member.
    pub disk_errors: u64,
    /// Number of sent snapshots.
    pub snapshots: u64,
    /// Number of members that joined after the bootstrap.
    pub joined: u64,
    /// Number of databases that were fetched for a repair.
    pub fetched: u64,
    /// Number of retired ids.
    pub retired: u64,
    /// The longest time from the end of faults to the agreement of all members.
    pub healed_after: u64,
    /// A digest of all entries, of the final state of all members, and of the random numbers.
    pub digest: u64,
}

impl std::ops::AddAssign for Summary {
    /// Adds the numbers of another cluster.
    fn add_assign(&mut self, other: Self) {
        self.ticks += other.ticks;
        self.jumped += other.jumped;
        self.applied += other.applied;
        self.terms += other.terms;
        self.troubles += other.troubles;
        self.crashes += other.crashes;
        self.blackouts += other.blackouts;
        self.partitions += other.partitions;
        self.disk_errors += other.disk_errors;
        self.snapshots += other.snapshots;
        self.joined += other.joined;
        self.fetched += other.fetched;
        self.retired += other.retired;
        self.healed_after = self.healed_after.max(other.healed_after);
        self.digest ^= other.digest;
    }
}

impl World {
    pub(crate) fn summarize(&self) -> Summary {
        let states = self.members.values().map(|member| member.dir.database.history.digest);
        Summary {
            ticks: self.now,
            applied: self.ledgers[self.lineage()].highest(),
            terms: self.ledgers.iter().map(Ledger::terms).sum(),
            digest: states.fold(self.rng.clone().next(), |all, one| all.rotate_left(7) ^ one),
            ..self.summary
        }
    }

    /// Returns a line for each member.
    pub(crate) fn describe(&self) -> String {
        let of = |member: &Member| {
            let (dir, history) = (&member.dir, member.history());
            let process = member.live.as_ref().map_or_else(
                || format!("down until {}", member.restart_at),
                |live| {
                    format!(
                        "{:?}, work: {}, readers: {}",
                        live.core.status(),
                        live.has_work(),
                        live.barrier.len()
                    )
                },
            );
            format!(
                "\n  {}: lineage {} timeline {} {:?} {:?} {:?}, {process}",
                member.site, dir.lineage, dir.timeline, dir.marker, history.position, history.conf_state
            )
        };
        self.members.values().map(of).collect()
    }
}
