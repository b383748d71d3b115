//! The leader's half: renewals, remaining times, expiry and checkpoints.

use std::time::Duration;

use crate::lessor::{Clock, Lease, Options, seconds};
use crate::queue::Queue;
use crate::{LeaseId, Lessor, spread};

/// The result of renewing a lease.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Renewed {
    /// The new remaining time, in seconds.
    pub ttl: i64,
    /// Whether a checkpoint has a lower remaining time. The next leader would count from it, so it must be
    /// reset (with a checkpoint of 0) before the client gets its response.
    pub has_checkpoint: bool,
}

/// The error of renewing a lease.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum RenewError {
    /// This member is not the leader; ask the leader.
    #[error("not a primary lessor")]
    NotPrimary,
    /// There is no such lease.
    #[error("lease not found")]
    NotFound,
    /// The lease has expired and will be revoked. Ask again after that.
    #[error("lease has expired")]
    Expired,
}

/// The times of a lease.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct TimeToLive {
    /// The granted TTL, in seconds.
    pub granted: i64,
    /// Remaining whole seconds, at least 0. `None` on members that do not count the time.
    pub remaining: Option<i64>,
}

impl Lessor {
    /// Returns whether this member counts the time, as the leader does.
    pub fn is_primary(&self) -> bool {
        self.clock.is_some()
    }

    /// Starts to count the time, because this member is now the leader. Every lease lives `extend` longer
    /// than its remaining time, because it could not be renewed without a leader. If too many leases would
    /// expire in the same second, some of them expire later.
    ///
    /// # Source
    /// etcd `server/lease/lessor.go` Promote.
    pub fn promote(&mut self, now: Duration, extend: Duration) {
        let mut ends: Vec<(Duration, LeaseId)> =
            self.leases.iter().map(|(id, lease)| (now + extend + lease.left(&self.options), *id)).collect();
        spread::spread(&mut ends, self.options.spread_rate);
        let mut clock = Clock::default();
        for (deadline, id) in ends {
            if let Some(lease) = self.leases.get_mut(&id) {
                lease.set_deadline(deadline, id, &mut clock.ends);
                lease.checkpoint = None;
                lease.plan_checkpoint(now, id, &self.options, &mut clock.checkpoints);
            }
        }
        self.clock = Some(clock);
    }

    /// Stops counting the time, because another member is now the leader.
    pub fn demote(&mut self) {
        if self.clock.take().is_some() {
            for lease in self.leases.values_mut() {
                lease.deadline = None;
                lease.queued = None;
                lease.checkpoint = None;
            }
        }
    }

    /// Renews a lease.
    ///
    /// # Errors
    /// [`RenewError`]. Nothing is changed.
    ///
    /// # Source
    /// etcd `server/lease/lessor.go` Renew.
    pub fn renew(&mut self, id: LeaseId, now: Duration) -> Result<Renewed, RenewError> {
        let Some(clock) = &mut self.clock else { return Err(RenewError::NotPrimary) };
        let lease = self.leases.get_mut(&id).ok_or(RenewError::NotFound)?;
        if lease.deadline.is_some_and(|deadline| deadline <= now) {
            return Err(RenewError::Expired);
        }
        let ttl = lease.granted(&self.options);
        let deadline = now + seconds(ttl);
        if lease.queued.is_some_and(|queued| queued <= deadline) {
            // The entry in the queue stays. When its time comes, it is moved to the new deadline.
            lease.deadline = Some(deadline);
        } else {
            lease.set_deadline(deadline, id, &mut clock.ends);
        }
        if lease.checkpoint.is_none() {
            lease.plan_checkpoint(now, id, &self.options, &mut clock.checkpoints);
        }
        Ok(Renewed { ttl, has_checkpoint: lease.remaining > 0 })
    }

    /// Returns the times of a lease, or `None` if there is no such lease.
    pub fn time_to_live(&self, id: LeaseId, now: Duration) -> Option<TimeToLive> {
        let lease = self.leases.get(&id)?;
        let granted = lease.granted(&self.options);
        let remaining = match (lease.deadline, self.is_primary()) {
            (Some(deadline), _) => Some(whole_seconds(deadline.saturating_sub(now))),
            (None, true) => Some(whole_seconds(lease.left(&self.options))),
            (None, false) => None,
        };
        Some(TimeToLive { granted, remaining })
    }

    /// Returns up to `limit` expired leases, which must be revoked through the log. Returns none if this
    /// member is not the leader.
    pub fn due(&mut self, now: Duration, limit: usize) -> Vec<LeaseId> {
        self.start_new(now);
        let Some(clock) = &mut self.clock else { return Vec::new() };
        let mut due = Vec::new();
        while due.len() < limit
            && let Some((time, id)) = clock.ends.pop(now)
        {
            let Some(lease) = self.leases.get_mut(&id).filter(|lease| lease.queued == Some(time)) else {
                continue;
            };
            let next = match lease.deadline {
                Some(deadline) if deadline > now => deadline,
                _ => {
                    due.push(id);
                    now + self.options.retry
                }
            };
            lease.queued = Some(next);
            clock.ends.push(next, id);
        }
        due
    }

    /// Returns up to `limit` leases whose remaining seconds must be written to the log.
    ///
    /// # Source
    /// etcd `server/lease/lessor.go` findDueScheduledCheckpoints.
    pub fn due_checkpoints(&mut self, now: Duration, limit: usize) -> Vec<(LeaseId, i64)> {
        self.start_new(now);
        let Some(clock) = &mut self.clock else { return Vec::new() };
        let mut due = Vec::new();
        while due.len() < limit
            && let Some((time, id)) = clock.checkpoints.pop(now)
        {
            let Some(lease) = self.leases.get_mut(&id).filter(|lease| lease.checkpoint == Some(time)) else {
                continue;
            };
            lease.checkpoint = None;
            let left = lease.deadline.map_or(Duration::ZERO, |deadline| deadline.saturating_sub(now));
            if left.is_zero() {
                continue;
            }
            let remaining = whole_seconds(left + Duration::from_nanos(999_999_999));
            if remaining < lease.granted(&self.options) {
                due.push((id, remaining));
            }
            lease.plan_checkpoint(now, id, &self.options, &mut clock.checkpoints);
        }
        due
    }

    /// Returns the time at which [`Lessor::due`] or [`Lessor::due_checkpoints`] should be called next. They
    /// may still return nothing.
    pub fn next_wake(&mut self, now: Duration) -> Option<Duration> {
        self.start_new(now);
        let clock = self.clock.as_ref()?;
        match (clock.ends.next(), clock.checkpoints.next()) {
            (Some(end), Some(checkpoint)) => Some(end.min(checkpoint)),
            (end, checkpoint) => end.or(checkpoint),
        }
    }

    /// Starts the time of leases that were granted since the last call. They live a little longer, because
    /// this call comes after the grant.
    pub(crate) fn start_new(&mut self, now: Duration) {
        let Some(clock) = &mut self.clock else { return };
        for id in std::mem::take(&mut clock.fresh) {
            let Some(lease) = self.leases.get_mut(&id).filter(|lease| lease.queued.is_none()) else {
                continue;
            };
            let deadline = lease.deadline.unwrap_or_else(|| now + lease.left(&self.options));
            lease.set_deadline(deadline, id, &mut clock.ends);
            if lease.checkpoint.is_none() {
                lease.plan_checkpoint(now, id, &self.options, &mut clock.checkpoints);
            }
        }
    }
}

impl Lease {
    fn set_deadline(&mut self, deadline: Duration, id: LeaseId, ends: &mut Queue) {
        self.deadline = Some(deadline);
        self.queued = Some(deadline);
        ends.push(deadline, id);
    }

    /// Only a lease that lives longer than the interval needs a checkpoint.
    fn plan_checkpoint(&mut self, now: Duration, id: LeaseId, options: &Options, checkpoints: &mut Queue) {
        let Some(interval) = options.checkpoint_interval else { return };
        let left = self.deadline.map_or(Duration::ZERO, |deadline| deadline.saturating_sub(now));
        if left > interval {
            self.checkpoint = Some(now + interval);
            checkpoints.push(now + interval, id);
        }
    }
}

fn whole_seconds(time: Duration) -> i64 {
    i64::try_from(time.as_secs()).unwrap_or(i64::MAX)
}
