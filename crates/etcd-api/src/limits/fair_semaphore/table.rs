//! The rules for slots, without locks, tasks or a clock.

use std::collections::HashMap;
use std::hash::Hash;
use std::net::SocketAddr;
use std::time::{Duration, Instant};

use etcd_http::User;

/// The number of bytes that a client must read per second. A slower client falls behind.
const RATE: u64 = 256 << 10;

/// If a client is further behind, it loses its slot to a waiting client.
const GRACE: Duration = Duration::from_secs(2);

/// After this time, a waiting client gets the slot of a client with a larger share, even if that one reads fast
/// enough.
const PATIENCE: Duration = Duration::from_secs(2);

/// The interval at which clients are checked that may have to release their slots. It does not depend on the number of
/// waiting clients.
pub(super) const CHECK_INTERVAL: Duration = Duration::from_millis(250);

/// The owner of a slot.
#[derive(Debug, Clone, PartialEq, Eq, Hash)]
pub(crate) struct Owner {
    pub(crate) user: User,
    /// The address of the connection. `None` for a unix socket.
    pub(crate) connection: Option<SocketAddr>,
}

/// The id of a slot, or of a wait for one.
pub(super) type Id = u64;

/// The slots and the waiting clients.
#[derive(Debug)]
pub(super) struct Table {
    slots: usize,
    last: Id,
    holders: Vec<Holder>,
    /// In the order of arrival.
    waiting: Vec<Waiter>,
    /// The number of slots of each user, without those that must be released.
    of_user: HashMap<User, usize>,
    /// The same for each connection.
    of_owner: HashMap<Owner, usize>,
    /// The time of the last [`Table::check`].
    checked: Option<Instant>,
}

#[derive(Debug)]
struct Holder {
    id: Id,
    owner: Owner,
    /// The time by which the client is behind [`RATE`].
    behind: Duration,
    /// The time since when the server waits for the client.
    stalls_since: Option<Instant>,
    /// Whether the client must release its slot.
    is_leaving: bool,
}

#[derive(Debug)]
struct Waiter {
    id: Id,
    owner: Owner,
    since: Instant,
}

/// The result of a request for a slot.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Requested {
    /// The client has a slot.
    Granted(Id),
    /// The client must wait.
    Waiting(Id),
}

/// The number of slots that a user has, and how many of them belong to the connection. Smaller shares have priority.
type Share = (usize, usize);

impl Table {
    pub(super) fn new(slots: usize) -> Self {
        Self {
            slots,
            last: 0,
            holders: Vec::new(),
            waiting: Vec::new(),
            of_user: HashMap::new(),
            of_owner: HashMap::new(),
            checked: None,
        }
    }

    /// Takes a slot if one is free. Otherwise the client waits.
    pub(super) fn request(&mut self, owner: Owner, now: Instant) -> Requested {
        self.last += 1;
        let id = self.last;
        if self.holders.len() < self.slots {
            self.hold(id, owner);
            return Requested::Granted(id);
        }
        self.waiting.push(Waiter { id, owner, since: now });
        Requested::Waiting(id)
    }

    /// Ends a slot or a wait. Returns the client that gets the free slot.
    pub(super) fn leave(&mut self, id: Id) -> Option<Id> {
        self.waiting.retain(|waiter| waiter.id != id);
        if let Some(at) = self.holders.iter().position(|holder| holder.id == id) {
            let holder = self.holders.remove(at);
            if !holder.is_leaving {
                self.uncount(&holder.owner);
            }
        }
        if self.holders.len() >= self.slots {
            return None;
        }
        let next = self.next_waiter()?;
        let Waiter { id, owner, .. } = self.waiting.remove(next);
        self.hold(id, owner);
        Some(id)
    }

    /// Records that the server waits for the client.
    pub(super) fn stalls(&mut self, id: Id, now: Instant) {
        if let Some(holder) = self.holder(id) {
            holder.stalls_since.get_or_insert(now);
        }
    }

    /// Records that the server no longer waits, and that this was no delay of the client.
    pub(super) fn resumes(&mut self, id: Id) {
        if let Some(holder) = self.holder(id) {
            holder.stalls_since = None;
        }
    }

    /// Records that the client has read `bytes`.
    pub(super) fn takes(&mut self, id: Id, bytes: usize, now: Instant) {
        if let Some(holder) = self.holder(id) {
            let credit = Duration::from_micros(bytes as u64 * 1_000_000 / RATE);
            holder.behind = holder.behind_at(now).saturating_sub(credit);
            holder.stalls_since = None;
        }
    }

    /// Returns the slots that must be released for waiting clients. All waiting clients may call this as often as they
    /// like: there is only one check in each [`CHECK_INTERVAL`].
    pub(super) fn check(&mut self, now: Instant) -> Vec<Id> {
        if self.checked.is_some_and(|checked| now.saturating_duration_since(checked) < CHECK_INTERVAL) {
            return Vec::new();
        }
        self.checked = Some(now);
        std::iter::from_fn(|| self.displace(now)).collect()
    }

    /// Returns the slot that must be released for a waiting client. Each slot is returned only once.
    ///
    /// The client that is furthest behind loses its slot. If no client is far behind, a client with the largest share
    /// loses one, unless the waiting client would then have about the same share.
    fn displace(&mut self, now: Instant) -> Option<Id> {
        let leaving = self.holders.iter().filter(|holder| holder.is_leaving).count();
        if leaving >= self.waiting.len() {
            return None;
        }
        let waiter = &self.waiting[self.next_waiter()?];
        let has_waited_long = now.saturating_duration_since(waiter.since) >= PATIENCE;
        let own = self.share(&waiter.owner);
        let staying = || self.holders.iter().filter(|holder| !holder.is_leaving);
        let furthest_behind = staying()
            .filter(|holder| holder.behind_at(now) >= GRACE)
            .max_by_key(|holder| (holder.behind_at(now), holder.id));
        let largest_share = || {
            staying()
                .filter(|holder| self.has_more(holder, &waiter.owner, own))
                .max_by_key(|holder| (self.share(&holder.owner), holder.behind_at(now), holder.id))
        };
        let chosen = furthest_behind.or_else(|| if has_waited_long { largest_share() } else { None })?.id;
        let holder = self.holder(chosen)?;
        holder.is_leaving = true;
        let owner = holder.owner.clone();
        self.uncount(&owner);
        Some(chosen)
    }

    /// Returns whether a holder still has at least the same share as the waiting client, after it has released a slot
    /// to that client.
    fn has_more(&self, holder: &Holder, waiting: &Owner, own: Share) -> bool {
        let share = self.share(&holder.owner);
        if holder.owner.user == waiting.user { share.1 >= own.1 + 2 } else { share.0 >= own.0 + 2 }
    }

    /// Returns the waiting client with the smallest share. If shares are equal, returns the first one.
    fn next_waiter(&self) -> Option<usize> {
        (0..self.waiting.len()).min_by_key(|at| self.share(&self.waiting[*at].owner))
    }

    fn share(&self, owner: &Owner) -> Share {
        let count = |of_user: Option<&usize>| of_user.copied().unwrap_or_default();
        (count(self.of_user.get(&owner.user)), count(self.of_owner.get(owner)))
    }

    fn hold(&mut self, id: Id, owner: Owner) {
        *self.of_user.entry(owner.user.clone()).or_default() += 1;
        *self.of_owner.entry(owner.clone()).or_default() += 1;
        self.holders.push(Holder {
            id,
            owner,
            behind: Duration::ZERO,
            stalls_since: None,
            is_leaving: false,
        });
    }

    /// Removes a slot from the share of its owner.
    fn uncount(&mut self, owner: &Owner) {
        decrease(&mut self.of_user, &owner.user);
        decrease(&mut self.of_owner, owner);
    }

    fn holder(&mut self, id: Id) -> Option<&mut Holder> {
        self.holders.iter_mut().find(|holder| holder.id == id)
    }
}

/// Decreases a counter, and removes it at 0.
fn decrease<K: Eq + Hash>(counts: &mut HashMap<K, usize>, key: &K) {
    if let Some(count) = counts.get_mut(key) {
        *count -= 1;
        if *count == 0 {
            counts.remove(key);
        }
    }
}

impl Holder {
    fn behind_at(&self, now: Instant) -> Duration {
        self.behind + self.stalls_since.map_or(Duration::ZERO, |since| now.saturating_duration_since(since))
    }
}

#[cfg(test)]
mod tests;
