//! The rule for pings.

use std::time::{Duration, Instant};

/// The number of early pings that a client may send before its connection is closed.
const STRIKES: u32 = 2;
/// The minimum time between two pings of a client without open calls.
const WITHOUT_CALLS: Duration = Duration::from_secs(2 * 60 * 60);

/// The rule for one connection, and its state.
///
/// # Source
/// grpc-go `internal/transport/http2_server.go` handlePing, with the policy of etcd `server/embed/etcd.go`.
#[derive(Debug)]
pub(super) struct Rule {
    min_time: Duration,
    last: Option<Instant>,
    strikes: u32,
}

impl Rule {
    pub(super) const fn new(min_time: Duration) -> Self {
        Self { min_time, last: None, strikes: 0 }
    }

    /// Counts a ping. Returns whether the client has pinged too often. The first ping after a part of a
    /// response is always allowed and clears the strikes, because clients use such pings to measure the
    /// connection.
    pub(super) fn is_too_many(&mut self, now: Instant, has_calls: bool, has_responded: bool) -> bool {
        let last = self.last.replace(now);
        if has_responded {
            self.strikes = 0;
            return false;
        }
        let least = if has_calls { self.min_time } else { WITHOUT_CALLS };
        if last.is_some_and(|last| now.saturating_duration_since(last) < least) {
            self.strikes += 1;
        }
        self.strikes > STRIKES
    }
}
