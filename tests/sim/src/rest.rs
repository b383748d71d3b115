//! Lets quiet time pass, and jumps over the part that repeats itself.
//!
//! # The jump
//!
//! Between two faults or requests, a cluster only exchanges heartbeats. The simulation is deterministic, and gets no
//! input during this time. So if the whole cluster returns to a state that it had `p` ticks ago, it does so again after
//! each further `p` ticks, for ever. The simulation may then add any multiple of `p` to its clock. What follows is the same
//! as if each tick had been simulated. A test compares both.
//!
//! [`Moment`] is this state. It has everything that decides the future: all members with their roles, logs and timers, the
//! messages on their way, and the random numbers. It does not have the time itself, and nothing else knows the time: due
//! times are moved with the clock. The counters of rounds, packets and reads are left out: they grow, but are only used
//! as ids.
//!
//! A state repeats whenever there is no work. That is not only so in a healthy cluster, where the leader checks its quorum
//! every 10 ticks, but also while members are down or disconnected: a follower without a leader asks for votes again and
//! again. With work in progress there is no [`Moment`], and thus no jump. Floors that are not yet stored or shared count as
//! work. So the tasks that run each second have nothing to do in a [`Moment`].

use etcd_consensus::IdleState;

use crate::checks::Outcome;
use crate::network::Packet;
use crate::rng::Rng;
use crate::world::World;

/// Ticks until a client gives up a request: 7 seconds, as in etcd.
const REQUEST_TIMEOUT: u64 = 70;
/// Number of ticks after which the first candidate for a repeated state is replaced. More than a leader needs to check its
/// quorum.
const FIRST_PATIENCE: u64 = 16;

/// The state of a cluster that only waits.
#[derive(PartialEq)]
struct Moment {
    /// `None` for a member that is down.
    members: Vec<Option<IdleState>>,
    /// Number of operations of each disk: nothing is written.
    operations: Vec<u64>,
    /// Packets on their way, with the remaining time.
    packets: Vec<(u64, Packet)>,
    rng: Rng,
}

/// Searches for a repeated state with Brent's algorithm: it compares each state with one earlier state, which it replaces
/// after longer and longer times.
struct Search {
    earlier: Option<Moment>,
    age: u64,
    patience: u64,
}

impl Search {
    fn new() -> Self {
        Self { earlier: None, age: 0, patience: FIRST_PATIENCE }
    }

    /// Adds the state after one more tick. Returns the number of ticks in which the state repeats.
    fn add(&mut self, now: Option<Moment>) -> Option<u64> {
        if now.is_none() {
            *self = Self::new();
            return None;
        }
        self.age += 1;
        if self.earlier == now {
            return Some(self.age);
        }
        if self.earlier.is_none() || self.age == self.patience {
            (self.earlier, self.age) = (now, 0);
            self.patience *= 2;
        }
        None
    }
}

impl World {
    /// Simulates the time until `end`. Nothing fails, and no client sends a request.
    pub(crate) fn rest_until(&mut self, end: u64) -> Outcome {
        // A constant delay needs no random numbers, so that states can repeat.
        self.network.delay = 0;
        let timeout = self.now + REQUEST_TIMEOUT;
        let mut search = Search::new();
        while self.now < end {
            self.tick()?;
            if self.now == timeout {
                self.end_requests();
            }
            if self.jumps
                && let Some(period) = search.add(self.moment(end))
            {
                self.jump((end - self.now) / period * period);
                search = Search::new();
            }
        }
        Ok(())
    }

    fn jump(&mut self, ticks: u64) {
        self.now += ticks;
        self.network.delay_all(ticks);
        self.summary.jumped += ticks;
    }

    /// Returns the current state, or `None` if there is work, or a member starts before `end`.
    fn moment(&self, end: u64) -> Option<Moment> {
        let mut members = Vec::with_capacity(self.members.len());
        for member in self.members.values() {
            members.push(match &member.live {
                Some(live) if live.has_work() || live.has_requests() => return None,
                Some(live) if member.is_durable() && member.is_introduced() && self.floors_rest(member) => {
                    Some(live.core.idle_state()?)
                }
                None if member.restart_at > end => None,
                _ => return None,
            });
        }
        Some(Moment {
            members,
            operations: self.members.values().map(|member| member.dir.disk.operations()).collect(),
            packets: self.network.on_their_way(self.now),
            rng: self.rng.clone(),
        })
    }

    /// Ends all requests that were not answered in time.
    pub(crate) fn end_requests(&mut self) {
        for live in self.members.values_mut().filter_map(|member| member.live.as_mut()) {
            live.barrier.prune(|_| true);
            live.waiting.clear();
        }
    }
}
