//! The owned keys with their values. The time is passed in.

use std::collections::HashMap;
use std::time::{Duration, Instant};

use bytes::Bytes;
use etcd_proto::etcdserverpb::RangeResponse;
use tokio::sync::mpsc;

use super::watches::Watches;

/// The maximum number of owned keys.
pub(super) const MAX_KEYS: usize = 16 << 10;

/// The maximum size of one value, and of all values.
const MAX_VALUE: usize = 1 << 20;
const MAX_TOTAL: usize = 64 << 20;

/// The time for which a key is left to others after this proxy could not own it, or had to give it up.
///
/// # Source
/// etcd `client/v3/leasing/cache.go`.
const PAUSE: Duration = Duration::from_secs(2);

/// The time after which a key that no client has read is given up.
const MAX_IDLE: Duration = Duration::from_secs(60);

/// The owned keys, and those that this proxy is trying to own.
///
/// Methods that can forget a key return the revision at which its leasing key was created. The caller must delete it then.
pub(super) struct Owned {
    lease: Option<Lease>,
    keys: HashMap<Bytes, Entry>,
    /// The keys that are left to others, with the end of this time.
    paused: HashMap<Bytes, Instant>,
    /// The size of all values.
    size: usize,
    pub(super) watches: Watches,
}

/// The lease of the leasing keys.
#[derive(Debug, Clone, Copy)]
struct Lease {
    id: i64,
    /// The lease exists at least until this time.
    valid_until: Instant,
}

enum Entry {
    /// The response to the attempt has not arrived. Ownership that began at or before `revoked` is invalid.
    Attempt {
        revoked: i64,
    },
    Key(Key),
}

struct Key {
    /// The revision at which the leasing key was created.
    since: i64,
    value: RangeResponse,
    /// The revision of the newest event.
    seen: i64,
    /// The number of open writes of this proxy. Until they have ended, the value is not known.
    writes: usize,
    read_at: Instant,
}

/// The place where a key can be read.
#[derive(Debug, PartialEq)]
pub(super) enum Found {
    /// The response of a range with this key.
    Response(RangeResponse),
    /// This proxy can try to own the key with this lease. It must call [`Owned::end_attempt`] afterwards.
    Free { lease: i64 },
    /// A member has to answer.
    Elsewhere,
}

/// The result of a write to an owned key.
#[derive(Debug)]
pub(super) enum Written {
    /// The response of a range after the write.
    Value(RangeResponse),
    /// The write was refused.
    Nothing,
    /// There was no response.
    Unknown,
}

impl Key {
    fn revision(&self) -> i64 {
        revision(&self.value)
    }
}

impl Owned {
    pub(super) fn new(watches: Watches) -> Self {
        Self { lease: None, keys: HashMap::new(), paused: HashMap::new(), size: 0, watches }
    }

    /// Begins to own keys with a lease.
    pub(super) const fn begin(&mut self, lease: i64, valid_until: Instant) {
        self.lease = Some(Lease { id: lease, valid_until });
    }

    /// Records that the lease was renewed.
    pub(super) const fn extend(&mut self, valid_until: Instant) {
        if let Some(lease) = &mut self.lease {
            lease.valid_until = valid_until;
        }
    }

    /// Forgets all keys. Returns the lease.
    pub(super) fn end(&mut self) -> Option<i64> {
        self.keys.clear();
        self.size = 0;
        self.watches.disconnect();
        self.lease.take().map(|lease| lease.id)
    }

    /// Returns whether this proxy has this lease.
    pub(super) fn has_lease(&self, id: i64) -> bool {
        self.lease.is_some_and(|lease| lease.id == id)
    }

    /// Returns the value of a key, or where to find it.
    pub(super) fn find(&mut self, key: &Bytes, now: Instant) -> Found {
        let Some(lease) = self.lease.filter(|lease| now < lease.valid_until) else { return Found::Elsewhere };
        match self.keys.get_mut(key) {
            Some(Entry::Key(found)) if found.writes == 0 => {
                found.read_at = now;
                return Found::Response(found.value.clone());
            }
            Some(_) => return Found::Elsewhere,
            None => {}
        }
        if self.keys.len() >= MAX_KEYS || self.paused.get(key).is_some_and(|until| now < *until) {
            return Found::Elsewhere;
        }
        self.keys.insert(key.clone(), Entry::Attempt { revoked: 0 });
        Found::Free { lease: lease.id }
    }

    /// Keeps a key after a successful attempt. Returns false if the key must be given up at once.
    pub(super) fn keep(
        &mut self,
        key: &Bytes,
        lease: i64,
        since: i64,
        value: &RangeResponse,
        now: Instant,
    ) -> bool {
        let is_ours = self.has_lease(lease)
            && matches!(self.keys.get(key), Some(Entry::Attempt { revoked }) if *revoked < since);
        let size = size(value);
        if !is_ours || size > MAX_VALUE || self.size + size > MAX_TOTAL {
            return false;
        }
        let new = Key { since, value: value.clone(), seen: 0, writes: 0, read_at: now };
        if !self.watches.add(key, new.revision() + 1) {
            return false;
        }
        self.size += size;
        self.keys.insert(key.clone(), Entry::Key(new));
        true
    }

    /// Ends an attempt. If it has failed, the key is left to others for a while.
    pub(super) fn end_attempt(&mut self, key: &Bytes, now: Instant) {
        if let Some(Entry::Attempt { .. }) = self.keys.get(key) {
            self.keys.remove(key);
            self.pause(key, now);
        }
    }

    /// Begins a write to an owned key. Returns the revision at which its leasing key was created.
    pub(super) fn begin_write(&mut self, key: &Bytes) -> Option<i64> {
        let Some(Entry::Key(found)) = self.keys.get_mut(key) else { return None };
        found.writes += 1;
        Some(found.since)
    }

    /// Ends a write to a key whose leasing key was created at revision `since`.
    pub(super) fn end_write(
        &mut self,
        key: &Bytes,
        since: i64,
        result: Written,
        now: Instant,
    ) -> Option<i64> {
        let found = match self.keys.get_mut(key) {
            Some(Entry::Key(found)) if found.since == since => found,
            _ => return None,
        };
        found.writes -= 1;
        match result {
            Written::Unknown => return self.forget(key, now),
            Written::Nothing => {}
            Written::Value(value) => {
                // The responses to two writes can arrive in the wrong order.
                if revision(&value) > found.revision() {
                    let new = size(&value);
                    self.size = self.size + new - size(&found.value);
                    found.value = value;
                    if new > MAX_VALUE || self.size > MAX_TOTAL || !can_be_owned(&found.value) {
                        return self.forget(key, now);
                    }
                }
            }
        }
        self.forget_if_changed(key, now)
    }

    /// Records an event of a key.
    pub(super) fn record_change(&mut self, key: &Bytes, revision: i64, now: Instant) -> Option<i64> {
        let Some(Entry::Key(found)) = self.keys.get_mut(key) else { return None };
        found.seen = found.seen.max(revision);
        self.forget_if_changed(key, now)
    }

    /// Ends the ownership of a key if it began at or before `revision`. The leasing key is already deleted, or the
    /// caller deletes it.
    pub(super) fn revoke(&mut self, key: &Bytes, revision: i64, now: Instant) {
        match self.keys.get_mut(key) {
            Some(Entry::Attempt { revoked }) => *revoked = revision.max(*revoked),
            Some(Entry::Key(found)) if found.since <= revision => {
                self.forget(key, now);
            }
            _ => {}
        }
    }

    /// Forgets the keys that no client has read for some time. Returns them, with the revisions at which their leasing keys were
    /// created.
    pub(super) fn take_idle(&mut self, now: Instant) -> Vec<(Bytes, i64)> {
        self.paused.retain(|_, until| now < *until);
        let idle = self.keys.iter().filter_map(|(key, entry)| match entry {
            Entry::Key(found) if found.writes == 0 && now.duration_since(found.read_at) > MAX_IDLE => {
                Some((key.clone(), found.since))
            }
            _ => None,
        });
        let idle: Vec<_> = idle.collect();
        for (key, _) in &idle {
            self.forget(key, now);
        }
        idle
    }

    /// Watches all owned keys on a new stream.
    pub(super) fn watch_all(&mut self, requests: mpsc::Sender<Bytes>) {
        self.watches.connect(requests);
        for (key, entry) in &self.keys {
            if let Entry::Key(found) = entry {
                // The queue of a new stream has a place for each key.
                let _is_watched = self.watches.add(key, found.revision() + 1);
            }
        }
    }

    /// Forgets a key.
    pub(super) fn forget(&mut self, key: &Bytes, now: Instant) -> Option<i64> {
        self.pause(key, now);
        let Some(Entry::Key(old)) = self.keys.remove(key) else { return None };
        self.size -= size(&old.value);
        self.watches.remove(key);
        Some(old.since)
    }

    /// Forgets a key that a client without this protocol has changed.
    fn forget_if_changed(&mut self, key: &Bytes, now: Instant) -> Option<i64> {
        match self.keys.get(key) {
            Some(Entry::Key(found)) if found.writes == 0 && found.seen > found.revision() => {
                self.forget(key, now)
            }
            _ => None,
        }
    }

    fn pause(&mut self, key: &Bytes, now: Instant) {
        if self.paused.len() < MAX_KEYS {
            self.paused.insert(key.clone(), now + PAUSE);
        }
    }
}

fn revision(value: &RangeResponse) -> i64 {
    value.header.map_or(0, |header| header.revision)
}

/// Returns whether a key is not attached to a lease. Otherwise it can be deleted without a write.
pub(super) fn can_be_owned(value: &RangeResponse) -> bool {
    value.kvs.iter().all(|pair| pair.lease == 0)
}

fn size(value: &RangeResponse) -> usize {
    value.kvs.iter().map(|pair| pair.key.len() + pair.value.len()).sum()
}

#[cfg(test)]
mod tests;
