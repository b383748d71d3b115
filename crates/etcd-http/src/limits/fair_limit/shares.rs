//! The shares of one limit, and the choice of the share that ends. Time is passed in.

use std::collections::{BTreeMap, BTreeSet, HashMap};
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use tokio_util::sync::CancellationToken;

use super::{Full, User};

/// The value for "not stalled". It is later than any time.
const NEVER: u64 = u64::MAX;

/// The state that a [`Share`](super::Share) and its entry have in common.
pub(super) struct ShareState {
    /// Milliseconds since the limit was created, or [`NEVER`].
    stalled_since: AtomicU64,
    pub(super) ended: CancellationToken,
}

impl ShareState {
    pub(super) fn set_stalled_since(&self, since: Option<Duration>) {
        let since = since.map_or(NEVER, |since| u64::try_from(since.as_millis()).unwrap_or(NEVER));
        self.stalled_since.store(since, Ordering::Relaxed);
    }

    fn stalled_since(&self) -> u64 {
        self.stalled_since.load(Ordering::Relaxed)
    }
}

/// The maximum number of shares of the largest user that are compared to find the one that ends.
const COMPARED: usize = 1000;

/// If no share could end for a user, the next search for this user is only after this time. It visits all shares.
const SEARCH_PAUSE: Duration = Duration::from_millis(100);

struct Entry {
    user: User,
    size: usize,
    is_kept: bool,
    state: Arc<ShareState>,
}

pub(super) struct Shares {
    limit: usize,
    /// The sum of all entries. It never exceeds `limit`.
    used: usize,
    next_id: u64,
    entries: BTreeMap<u64, Entry>,
    /// The users with entries.
    users: HashMap<User, Usage>,
}

/// The shares of one user.
#[derive(Default)]
struct Usage {
    /// The sum of the shares.
    size: usize,
    ids: BTreeSet<u64>,
    /// The end of the pause after a search without a result.
    paused_until: Duration,
}

impl Shares {
    pub(super) fn new(limit: usize) -> Self {
        Self { limit, used: 0, next_id: 0, entries: BTreeMap::new(), users: HashMap::new() }
    }

    pub(super) const fn used(&self) -> usize {
        self.used
    }

    pub(super) fn begin(&mut self, user: User) -> (u64, Arc<ShareState>) {
        let state =
            Arc::new(ShareState { stalled_since: AtomicU64::new(NEVER), ended: CancellationToken::new() });
        let id = self.next_id;
        self.next_id += 1;
        self.users.entry(user.clone()).or_default().ids.insert(id);
        self.entries.insert(id, Entry { user, size: 0, is_kept: false, state: Arc::clone(&state) });
        (id, state)
    }

    pub(super) fn end(&mut self, id: u64) -> Option<Arc<ShareState>> {
        self.shrink(id, usize::MAX);
        let entry = self.entries.remove(&id)?;
        if let Some(usage) = self.users.get_mut(&entry.user) {
            usage.ids.remove(&id);
            if usage.ids.is_empty() {
                self.users.remove(&entry.user);
            }
        }
        Some(entry.state)
    }

    pub(super) fn keep(&mut self, id: u64) -> Result<(), Full> {
        self.entries.get_mut(&id).ok_or(Full)?.is_kept = true;
        Ok(())
    }

    pub(super) fn set(
        &mut self,
        id: u64,
        size: usize,
        now: Duration,
        patience: Duration,
    ) -> Result<(), Full> {
        let before = self.entries.get(&id).ok_or(Full)?.size;
        match before.saturating_sub(size) {
            0 => self.grow(id, size - before, now, patience),
            less => {
                self.shrink(id, less);
                Ok(())
            }
        }
    }

    /// Makes a share smaller by `less`, or empty if it is smaller.
    pub(super) fn shrink(&mut self, id: u64, less: usize) {
        let Some(entry) = self.entries.get_mut(&id) else { return };
        let less = less.min(entry.size);
        entry.size -= less;
        self.used -= less;
        if let Some(usage) = self.users.get_mut(&entry.user) {
            usage.size -= less;
        }
    }

    pub(super) fn grow(
        &mut self,
        id: u64,
        count: usize,
        now: Duration,
        patience: Duration,
    ) -> Result<(), Full> {
        let own = self.entries.get(&id).ok_or(Full)?.size;
        if self.limit - own < count {
            return Err(Full);
        }
        while self.limit - self.used < count {
            let id_to_end = self.share_to_end(id, count, now, patience).ok_or(Full)?;
            if let Some(state) = self.end(id_to_end) {
                state.ended.cancel();
            }
        }
        let entry = self.entries.get_mut(&id).ok_or(Full)?;
        entry.size += count;
        self.used += count;
        if let Some(usage) = self.users.get_mut(&entry.user) {
            usage.size += count;
        }
        Ok(())
    }

    /// Returns the share that must end so that `id` can grow by `count`.
    fn share_to_end(&mut self, id: u64, count: usize, now: Duration, patience: Duration) -> Option<u64> {
        let user = &self.entries.get(&id)?.user;
        let usage = self.users.get(user)?;
        if let Some(largest) = self.largest_user_except(user, usage.size + count) {
            let theirs = largest.ids.iter().filter_map(|id| Some((*id, self.entries.get(id)?)));
            let theirs = theirs.filter(|(_, entry)| entry.may_end()).take(COMPARED);
            return theirs.min_by_key(|(_, entry)| entry.state.stalled_since()).map(|(id, _)| id);
        }
        if now < usage.paused_until {
            return None;
        }
        let found = self.longest_stalled(id, user, usage.size, now, patience);
        if found.is_none()
            && let Some(usage) = self.users.get_mut(user)
        {
            usage.paused_until = now + SEARCH_PAUSE;
        }
        found
    }

    /// Returns the share that has stalled longest, and at least for `patience`, among those of `user` and of all users that
    /// use at least `own`. Leaves out `id`.
    fn longest_stalled(
        &self,
        id: u64,
        user: &User,
        own: usize,
        now: Duration,
        patience: Duration,
    ) -> Option<u64> {
        let uses_enough = |entry: &Entry| {
            entry.user == *user || self.users.get(&entry.user).is_some_and(|usage| usage.size >= own)
        };
        let has_stalled = |entry: &Entry| {
            let since = Duration::from_millis(entry.state.stalled_since());
            since <= now && now - since >= patience
        };
        let others = self.entries.iter().filter(|(other, entry)| **other != id && entry.may_end());
        let stalled = others.filter(|(_, entry)| has_stalled(entry) && uses_enough(entry));
        stalled.min_by_key(|(_, entry)| entry.state.stalled_since()).map(|(id, _)| *id)
    }

    /// Returns the shares of the user with the highest usage, without `user`, if it uses more than `size`.
    fn largest_user_except(&self, user: &User, size: usize) -> Option<&Usage> {
        let others = self.users.iter().filter(|(other, usage)| usage.size > size && *other != user);
        others.max_by_key(|(_, usage)| usage.size).map(|(_, usage)| usage)
    }
}

impl Entry {
    fn may_end(&self) -> bool {
        self.size > 0 && !self.is_kept
    }
}
