//! Limits the size of the log. Clients can cause some log lines as often as they want, and determine the content of
//! some fields.

use std::collections::HashMap;
use std::fmt;
use std::time::{Duration, Instant};

use parking_lot::Mutex;
use tracing::callsite::Identifier;
use tracing::{Level, Metadata};

/// The number of lines that one log statement can write at once.
const BURST: u32 = 100;

/// After a burst, a log statement can write one line per interval.
const INTERVAL: Duration = Duration::from_secs(1);

/// The maximum size of a field in bytes. The texts of the server itself are shorter, except in very large clusters.
const MAX_FIELD_BYTES: usize = 2 << 10;

/// Counts log lines by log statement.
///
/// Lines of level `debug` and `trace` are not limited, because an operator has enabled them to see all.
#[derive(Debug, Default)]
pub(super) struct Limits(Mutex<HashMap<Identifier, Statement>>);

/// The state of one log statement.
#[derive(Debug)]
struct Statement {
    /// The time when the statement can write a complete burst again.
    recovered: Instant,
    left_out: u64,
}

impl Limits {
    /// Counts one line of a log statement. Returns the number of lines that were omitted before it. Returns `None` if
    /// this line must be omitted too.
    pub(super) fn take(&self, metadata: &Metadata<'_>, now: Instant) -> Option<u64> {
        if *metadata.level() > Level::INFO {
            return Some(0);
        }
        let mut statements = self.0.lock();
        statements.entry(metadata.callsite()).or_insert_with(|| Statement::new(now)).take(now)
    }
}

impl Statement {
    fn new(now: Instant) -> Self {
        Self { recovered: now, left_out: 0 }
    }

    fn take(&mut self, now: Instant) -> Option<u64> {
        let recovered = self.recovered.max(now) + INTERVAL;
        if recovered.duration_since(now) > INTERVAL * BURST {
            self.left_out += 1;
            return None;
        }
        self.recovered = recovered;
        Some(std::mem::take(&mut self.left_out))
    }
}

/// A text that is shortened to [`MAX_FIELD_BYTES`], and the number of missing bytes.
#[derive(Default)]
pub(super) struct Shortened {
    text: String,
    missing: usize,
}

impl Shortened {
    /// Returns the shortened text of a value.
    pub(super) fn of(value: fmt::Arguments<'_>) -> String {
        let mut shortened = Self::default();
        // Writing to a string never fails. If a value cannot be formatted, its incomplete text is used.
        let _shown = fmt::write(&mut shortened, value);
        let Self { mut text, missing } = shortened;
        if missing > 0 {
            text.push_str(&format!("\u{2026} ({missing} bytes more)"));
        }
        text
    }
}

impl fmt::Write for Shortened {
    fn write_str(&mut self, part: &str) -> fmt::Result {
        let room = if self.missing == 0 { MAX_FIELD_BYTES - self.text.len() } else { 0 };
        let (shown, rest) = part.split_at(part.floor_char_boundary(room));
        self.text.push_str(shown);
        self.missing += rest.len();
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_statement_has_a_burst_and_then_one_line_per_second() {
        let start = Instant::now();
        let mut statement = Statement::new(start);
        let mut take = |after| statement.take(start + Duration::from_secs(after));
        assert_eq!((0..150).filter(|_| take(0).is_some()).count(), 100);
        assert_eq!((take(1), take(1), take(2)), (Some(50), None, Some(1)));
        assert_eq!((0..150).filter(|_| take(1000).is_some()).count(), 100, "no more than a burst");
    }
}
