//! The progress of a long command, on one line of the terminal.

use std::io::{self, IsTerminal as _, Write as _};
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::mpsc::{RecvTimeoutError, channel};
use std::time::{Duration, Instant};

/// Work that ends within this time has no line.
const SHORT_WORK: Duration = Duration::from_secs(2);

/// The minimum interval between two updates.
const PAUSE: Duration = Duration::from_millis(100);

/// Whether a program reads the output of this process. It may use one terminal for both streams.
static IS_FOR_MACHINES: AtomicBool = AtomicBool::new(false);

/// A line on standard error that is updated, and removed at the end.
///
/// Nothing is printed for short work, beside an output format for programs, or if standard error is not a terminal,
/// because it may be a log.
#[derive(Debug)]
pub struct Progress {
    is_live: bool,
    is_drawn: bool,
    /// The earliest time of the next update.
    next: Instant,
}

impl Progress {
    /// Sets the value of `--write-out` for the whole process. Only `simple` and `table` have a line beside them.
    pub fn set_format(format: &str) {
        IS_FOR_MACHINES.store(!["simple", "table"].contains(&format), Ordering::Relaxed);
    }

    /// Starts without a line.
    #[must_use]
    pub fn new() -> Self {
        Self::on(io::stderr().is_terminal())
    }

    fn on(is_terminal: bool) -> Self {
        let is_live = is_terminal && !IS_FOR_MACHINES.load(Ordering::Relaxed);
        Self { is_live, is_drawn: false, next: Instant::now() + SHORT_WORK }
    }

    /// Updates the line, unless the last update was just before. `total` is 0 if it is not known.
    pub fn show(&mut self, what: &str, done: u64, total: u64, unit: impl Fn(u64) -> String) {
        if self.is_due(Instant::now()) {
            self.draw(&line(what, done, total, unit));
        }
    }

    /// Runs a step that has no updates. The line is `what`.
    pub fn during<T>(what: &str, step: impl FnOnce() -> T) -> T {
        let mut progress = Self::new();
        if !progress.is_live {
            return step();
        }
        std::thread::scope(|scope| {
            let (_running, ended) = channel::<()>();
            scope.spawn(move || {
                if ended.recv_timeout(SHORT_WORK) == Err(RecvTimeoutError::Timeout) {
                    progress.draw(what);
                    let _ended = ended.recv();
                }
            });
            step()
        })
    }

    fn is_due(&self, now: Instant) -> bool {
        self.is_live && now >= self.next
    }

    fn draw(&mut self, text: &str) {
        self.next = Instant::now() + PAUSE;
        self.is_drawn = true;
        // Errors of the terminal are ignored.
        let _drawn = write!(io::stderr(), "\r\x1b[2K{text}");
    }
}

impl Default for Progress {
    fn default() -> Self {
        Self::new()
    }
}

impl Drop for Progress {
    fn drop(&mut self) {
        if self.is_drawn {
            let _removed = write!(io::stderr(), "\r\x1b[2K");
        }
    }
}

fn line(what: &str, done: u64, total: u64, unit: impl Fn(u64) -> String) -> String {
    match done.saturating_mul(100).checked_div(total) {
        Some(percent) => format!("{what}: {} of {} ({}%)", unit(done), unit(total), percent.min(100)),
        None => format!("{what}: {}", unit(done)),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_long_work_on_a_terminal_for_people_has_a_line() {
        for (is_terminal, format, took, is_shown) in [
            (true, "simple", SHORT_WORK, true),
            (true, "table", SHORT_WORK, true),
            (true, "simple", SHORT_WORK / 2, false),
            (false, "simple", SHORT_WORK, false),
            (true, "json", SHORT_WORK, false),
            (true, "fields", SHORT_WORK, false),
            (true, "protobuf", SHORT_WORK, false),
        ] {
            Progress::set_format(format);
            let progress = Progress::on(is_terminal);
            let now = progress.next - SHORT_WORK + took;
            assert_eq!(progress.is_due(now), is_shown, "{is_terminal}, {format}, {took:?}");
        }
    }

    #[test]
    fn the_line_has_a_percentage_if_the_total_is_known() {
        let line = |done, total| line("reading", done, total, |bytes| format!("{bytes} B"));
        assert_eq!(line(5, 20), "reading: 5 B of 20 B (25%)");
        assert_eq!(line(21, 20), "reading: 21 B of 20 B (100%)");
        assert_eq!(line(5, 0), "reading: 5 B");
    }
}
