//! Settings from the environment, and the loop over seeds.

use std::fmt::Debug;
use std::ops::Range;
use std::panic::{AssertUnwindSafe, catch_unwind};

use etcd_sim::{Databases, Setup, Summary, Violation};

/// Returns the value of an environment variable.
pub(crate) fn number(name: &str) -> Option<u64> {
    std::env::var(name)
        .ok()
        .map(|text| text.parse().unwrap_or_else(|_| panic!("{name} is not a number: {text}")))
}

/// Returns the seeds that the environment chooses, or else the first `count`.
pub(crate) fn seeds(count: u64) -> Range<u64> {
    let first = number("SIM_FIRST_SEED").unwrap_or(0);
    number("SIM_SEED")
        .map_or_else(|| first..first + number("SIM_SEEDS").unwrap_or(count), |seed| seed..seed + 1)
}

/// Returns three members for even seeds, five for odd ones. A single seed is traced.
pub(crate) fn setup(seed: u64, databases: Databases) -> Setup {
    Setup { trace: number("SIM_SEED").is_some(), ..Setup::new(seed, 3 + 2 * (seed % 2), databases) }
}

/// Simulates all cases, and returns the sum of their numbers. Fails at the end if one of them has failed.
#[expect(clippy::print_stdout, reason = "a run by hand shows its numbers")]
pub(crate) fn simulate<T: Copy + Debug>(
    cases: impl IntoIterator<Item = T>,
    run: impl Fn(T) -> Result<Summary, Violation>,
) -> Summary {
    let (mut all, mut count, mut failed) = (Summary::default(), 0, Vec::new());
    for case in cases {
        count += 1;
        match catch_unwind(AssertUnwindSafe(|| run(case))).unwrap_or(Err(Violation::Expected("no panic"))) {
            Ok(summary) => all += summary,
            Err(violation) => failed.push((case, violation)),
        }
    }
    if count > 0 {
        println!("{count} runs: {all:?}");
    }
    assert!(failed.is_empty(), "{} runs failed, replay one with SIM_SEED: {failed:?}", failed.len());
    all
}
