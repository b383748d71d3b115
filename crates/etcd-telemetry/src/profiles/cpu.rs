//! CPU profiles: a timer interrupts the process, and the interrupted thread records its stack.

use std::io;
use std::time::{Duration, UNIX_EPOCH};

use pprof::{ProfilerGuardBuilder, Report, Symbol};

use crate::profiles::format::{Line, Profile, Unit};

/// Samples of each second of CPU time, as in Go.
const FREQUENCY: i32 = 100;

/// Libraries in which no stack is recorded: a thread that is interrupted there may hold locks that this needs.
const SKIPPED: [&str; 4] = ["libc", "libgcc", "pthread", "vdso"];

/// Functions of the profiler.
const OWN_FUNCTIONS: [&str; 2] = ["backtrace::", "pprof::"];

/// There is no profile.
#[derive(Debug, thiserror::Error)]
pub(super) enum ProfileError {
    #[error("cpu profiling already in use")]
    Running,
    #[error("{0}")]
    Profiler(pprof::Error),
    #[error("cannot write the profile: {0}")]
    Write(#[from] io::Error),
    #[error("the thread that writes the profile has failed")]
    Thread,
}

impl From<pprof::Error> for ProfileError {
    fn from(error: pprof::Error) -> Self {
        match error {
            pprof::Error::Running => Self::Running,
            other => Self::Profiler(other),
        }
    }
}

/// Records the stacks of all threads that use the CPU.
///
/// # Errors
/// If another profile is being recorded, or the profiler cannot start.
pub(super) async fn record(length: Duration) -> Result<Vec<u8>, ProfileError> {
    // Dropped with this future, which stops the timer.
    let profiler = ProfilerGuardBuilder::default().frequency(FREQUENCY).blocklist(&SKIPPED).build()?;
    tokio::time::sleep(length).await;
    // Finding the names of functions takes long.
    let encode = move || -> Result<_, ProfileError> { Ok(encode(&profiler.report().build()?, length)?) };
    tokio::task::spawn_blocking(encode).await.map_err(|_| ProfileError::Thread)?
}

fn encode(report: &Report, length: Duration) -> io::Result<Vec<u8>> {
    let period = 1_000_000_000 / i64::from(FREQUENCY);
    let begun = report.timing.start_time.duration_since(UNIX_EPOCH).unwrap_or_default();
    let mut profile = Profile::new(
        &[Unit("samples", "count"), Unit("cpu", "nanoseconds")],
        Unit("cpu", "nanoseconds"),
        period,
    );
    profile.set_time(begun, length);
    for (stack, count) in &report.data {
        let symbols = stack.frames.iter().flatten();
        let line = |symbol: &Symbol| Line {
            function: symbol.name(),
            file: symbol.filename().into_owned(),
            number: i64::from(symbol.lineno()),
        };
        let lines: Vec<Line> = symbols.map(line).collect();
        let count = i64::try_from(*count).unwrap_or(i64::MAX);
        profile.add(&lines, &OWN_FUNCTIONS, vec![count, count.saturating_mul(period)], &stack.thread_name);
    }
    profile.compress()
}
