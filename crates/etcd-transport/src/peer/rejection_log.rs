//! Finds out that the process of a peer has ended.

use std::io::ErrorKind;

use crate::exchange::ExchangeError;
use crate::net::DialError;

/// Counts refused connections since a stream was lost.
///
/// When a process ends, the kernel closes its connections and refuses new ones. A failed machine or network does not
/// refuse connections. A peer that has not started yet is not counted, because it never had a stream.
#[derive(Debug, Default)]
pub(super) struct RejectionLog {
    had_stream: bool,
    count: usize,
}

/// The next step after a failed attempt to connect.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Next {
    /// All addresses refuse connections: the process has ended.
    Ended,
    /// Try the next address at once.
    Continue,
    /// Wait before the next attempt.
    Wait,
}

impl RejectionLog {
    pub(super) const fn stream_lost(&mut self) {
        *self = Self { had_stream: true, count: 0 };
    }

    /// Counts a failed attempt. The peer has this number of addresses.
    pub(super) const fn failed(&mut self, is_refused: bool, addresses: usize) -> Next {
        if !self.had_stream || !is_refused {
            self.count = 0;
            return Next::Wait;
        }
        self.count += 1;
        if self.count < addresses { Next::Continue } else { Next::Ended }
    }
}

/// Returns whether the kernel of the peer has refused a connection.
pub(super) fn is_refused(error: &ExchangeError) -> bool {
    matches!(error, ExchangeError::Dial(DialError::Io(error)) if error.kind() == ErrorKind::ConnectionRefused)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_process_has_ended_when_all_its_addresses_refuse() {
        let mut refusals = RejectionLog::default();
        assert_eq!(refusals.failed(true, 1), Next::Wait, "it has not started yet");
        refusals.stream_lost();
        assert_eq!(refusals.failed(true, 2), Next::Continue);
        assert_eq!(refusals.failed(false, 2), Next::Wait, "the other address may work later");
        assert_eq!(refusals.failed(true, 2), Next::Continue);
        assert_eq!(refusals.failed(true, 2), Next::Ended);
        assert_eq!(refusals.failed(true, 2), Next::Ended, "it is reported again");
        refusals.stream_lost();
        assert_eq!(refusals.failed(true, 1), Next::Ended);
    }
}
