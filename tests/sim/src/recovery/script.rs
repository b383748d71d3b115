//! The steps that schedules are written with.

use etcd_proto::raftpb::MessageType;

use super::Harm;
use crate::checks::{Outcome, Violation, require};
use crate::data_dir::DataDir;
use crate::member::Live;
use crate::network::Cut;
use crate::stops::NEVER;
use crate::world::{SECOND, World};

/// The number of ticks in which an expected state must be reached. It is enough for many elections.
const PATIENCE: u64 = 600;

impl World {
    /// Simulates time in which clients send requests.
    pub(super) fn work(&mut self, ticks: u64) -> Outcome {
        for _ in 0..ticks {
            if self.rng.chance(300) {
                self.write();
            }
            if self.rng.chance(200) {
                self.read();
            }
            self.tick()?;
        }
        Ok(())
    }

    /// Simulates time without requests.
    pub(super) fn idle(&mut self, ticks: u64) -> Outcome {
        (0..ticks).try_for_each(|_| self.tick())
    }

    /// Waits until the last writes have reached the floors of all members that are connected.
    pub(super) fn share_floors(&mut self) -> Outcome {
        self.idle(3 * SECOND)
    }

    /// Ends all faults, and waits until the members agree and have shared their floors.
    pub(super) fn settle(&mut self) -> Outcome {
        self.recover()?;
        self.share_floors()?;
        self.until("the members agree", Self::members_agree)
    }

    /// Simulates time without requests, until `what` is true.
    pub(super) fn until(&mut self, what: &'static str, holds: impl Fn(&Self) -> bool) -> Outcome {
        let deadline = self.now + PATIENCE;
        while !holds(self) {
            expect(what, self.now < deadline)?;
            self.tick()?;
        }
        Ok(())
    }

    /// Sends writes to a member, and waits until its clients have their responses.
    pub(super) fn acknowledge(&mut self, site: u64) -> Outcome {
        self.end_requests();
        self.write_to(site);
        let is_done = |live: &Live| live.waiting.is_empty();
        self.until("the writes are acknowledged", |world| {
            world.members[&site].live.as_ref().is_some_and(is_done)
        })
    }

    pub(super) fn runs(&self, site: u64) -> bool {
        self.members[&site].live.is_some()
    }

    /// Returns the leader, and two other voters in a random order.
    pub(super) fn cast(&mut self) -> Result<[u64; 3], Violation> {
        let leader = self.leader().ok_or(Violation::Expected("there is a leader"))?;
        let mut others: Vec<_> = self.roles().0.into_iter().filter(|voter| *voter != leader).collect();
        let turns = self.rng.below(others.len() as u64);
        others.rotate_left(usize::try_from(turns).unwrap_or(0));
        Ok([leader, others[0], others[1]])
    }

    /// Disconnects one member in both directions. An earlier partition ends.
    pub(super) fn isolate(&mut self, site: u64) {
        self.partition(vec![site]);
        self.network.cut = Cut::BothWays;
    }

    pub(super) fn reconnect(&mut self) {
        self.network.isolated.clear();
    }

    pub(super) fn hold(&mut self, from: u64, to: u64, kind: MessageType) {
        self.network.holds = Some((from, to, kind));
    }

    /// Crashes a member until it is resumed.
    pub(super) fn halt(&mut self, site: u64) {
        self.crash(site, NEVER);
    }

    /// Lets a member start with the next tick.
    pub(super) fn resume(&mut self, site: u64) {
        self.member(site).restart_at = 0;
    }

    pub(super) fn copy_of(&self, site: u64) -> DataDir {
        self.members[&site].dir.copy()
    }

    /// Damages a member. `old` is an earlier copy of its directory.
    pub(super) fn harm(&mut self, site: u64, harm: Harm, old: DataDir) {
        self.log(|| format!("member {site} is harmed: {harm:?}"));
        let Some(member) = self.members.get_mut(&site) else { return };
        member.harmed = harm.part();
        harm.apply(&mut member.dir, old, self.setup.databases, &mut self.rng);
    }

    /// Crashes a member, damages it, and lets it start again.
    pub(super) fn harm_stopped(&mut self, site: u64, harm: Harm, old: DataDir) {
        self.halt(site);
        self.harm(site, harm, old);
        self.resume(site);
    }

    /// Damages the database of a stopped member so that its next start notices it.
    pub(super) fn lose_database(&mut self, site: u64) {
        self.harm_stopped(site, Harm::MissingDatabase, self.copy_of(site));
    }

    pub(super) fn checkpoint(&mut self, site: u64) -> Outcome {
        self.member(site).checkpoint().or_else(|stop| self.stop(site, stop))
    }
}

pub(super) fn expect(what: &'static str, holds: bool) -> Outcome {
    require(holds, Violation::Expected(what))
}
