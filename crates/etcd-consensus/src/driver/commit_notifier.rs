//! Decides when a leader tells its followers a new commit index.

use std::time::{Duration, Instant};

/// Maximum time that a new commit index waits for the next append. A client that writes all the time sends its next
/// write within this time.
const WAIT: Duration = Duration::from_micros(500);

/// Maximum number of quick appends that are necessary before the leader waits again.
const MAX_BACK_OFF: u32 = 256;

/// The next append contains the commit index, and then an extra message is not needed. If appends usually follow soon, the
/// leader waits for one. Otherwise it tells the followers at once, so that their watchers and serializable reads see a
/// write early.
///
/// Some clients only write again when they have seen their last write at a follower. Their appends follow soon, but never
/// while the leader waits. So each useless wait doubles the number of quick appends before the next try.
#[derive(Debug, Default)]
pub(crate) struct CommitNotifier {
    /// Counts quick appends since the last useless wait. A quick append follows an extra message within [`WAIT`].
    quick_appends: u32,
    /// The number of quick appends needed before the leader waits again; 0 after a useful wait.
    back_off: u32,
    /// The time since which a commit index waits for an append.
    waits_since: Option<Instant>,
    /// The time of the last extra message.
    sent_at: Option<Instant>,
}

impl CommitNotifier {
    /// Returns whether to send the commit index in an extra message now. `is_unknown` is whether a follower does not have
    /// it yet.
    pub(crate) fn is_due(&mut self, is_unknown: bool, now: Instant) -> bool {
        if !is_unknown {
            self.waits_since = None;
            return false;
        }
        if self.quick_appends >= self.back_off.max(1) {
            if now < *self.waits_since.get_or_insert(now) + WAIT {
                return false;
            }
            *self = Self { back_off: (self.back_off * 2).clamp(1, MAX_BACK_OFF), ..Self::default() };
        }
        self.sent_at = Some(now);
        true
    }

    /// Records an append.
    pub(crate) fn appended(&mut self, now: Instant) {
        if self.waits_since.is_some() {
            self.back_off = 0;
        }
        self.quick_appends += u32::from(self.sent_at.take().is_some_and(|sent| now < sent + WAIT));
    }

    /// Returns the time at which [`CommitNotifier::is_due`] must be called again.
    pub(crate) fn due_at(&self) -> Option<Instant> {
        self.waits_since.map(|since| since + WAIT)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_leader_waits_only_if_appends_usually_follow() {
        let mut commit_notifier = CommitNotifier::default();
        let begun = Instant::now();
        let after = |waits: u32| begun + WAIT * waits;
        assert!(commit_notifier.is_due(true, after(0)), "a single write");
        assert!(!commit_notifier.is_due(false, after(0)));
        commit_notifier.appended(after(2));
        assert!(commit_notifier.is_due(true, after(3)), "the next write came late");

        commit_notifier.appended(after(3) + WAIT / 2);
        assert!(!commit_notifier.is_due(true, after(10)), "the next write came soon, so another may follow");
        assert_eq!(commit_notifier.due_at(), Some(after(11)));
        commit_notifier.appended(after(10));
        assert!(!commit_notifier.is_due(false, after(10)), "the append had the commit index");
        assert_eq!(commit_notifier.due_at(), None);

        assert!(!commit_notifier.is_due(true, after(20)));
        assert!(commit_notifier.is_due(true, after(21)), "nothing followed");
        assert!(commit_notifier.is_due(true, after(30)), "so the next one is sent at once");
    }

    /// Returns how many of 1000 writes wait, and how many need an extra message.
    fn write(commit_notifier: &mut CommitNotifier, now: &mut Instant, reads_at_follower: bool) -> (u32, u32) {
        let (mut waits, mut messages) = (0, 0);
        for _write in 0..1000 {
            let mut is_sent = commit_notifier.is_due(true, *now);
            waits += u32::from(!is_sent);
            if reads_at_follower && !is_sent {
                *now += WAIT;
                is_sent = commit_notifier.is_due(true, *now);
            }
            messages += u32::from(is_sent);
            *now += WAIT / 2;
            commit_notifier.appended(*now);
            commit_notifier.is_due(false, *now);
        }
        (waits, messages)
    }

    #[test]
    fn a_leader_rarely_waits_for_a_client_that_waits_for_a_follower() {
        let (mut commit_notifier, mut now) = (CommitNotifier::default(), Instant::now());
        assert_eq!(write(&mut commit_notifier, &mut now, true), (11, 1000));
        let (_, messages) = write(&mut commit_notifier, &mut now, false);
        assert!(messages <= MAX_BACK_OFF, "a client that only writes needs {messages} messages");
        assert_eq!(write(&mut commit_notifier, &mut now, false), (1000, 0));
    }
}
