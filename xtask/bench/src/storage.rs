//! Loads with much data: disk use, disk traffic, and the operations whose time grows with the data.

mod churn;
mod disk;
mod history;
mod large;
mod learner;
mod members;
mod objects;
mod random;
pub(crate) mod repair;
mod scale;
mod table;
mod trace;
mod writes;

use std::path::PathBuf;

use self::table::Table;
use crate::options::{Group, Storage};
use crate::{compare, suite, target};

/// Bytes of a megabyte.
const MB: f64 = 1e6;

/// The servers to measure, and their results.
struct Bench<'a> {
    options: &'a Storage,
    /// One server, or two to compare. The position of a server is its *side*.
    binaries: Vec<PathBuf>,
    table: Table,
}

/// Runs the selected loads and prints one Markdown table.
pub(crate) fn run(options: &Storage) -> anyhow::Result<()> {
    let mut binaries = vec![compare::binary(options.binary.as_deref())?];
    if let Some(other) = &options.against {
        binaries.push(compare::binary(Some(other))?);
    }
    let table = Table::new(binaries.iter().map(|binary| target::label(binary)).collect());
    let mut bench = Bench { options, binaries, table };
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build()?;
    let outcome = options.groups.iter().try_for_each(|group| match group {
        Group::History => runtime.block_on(history::run(&mut bench)),
        Group::Random => runtime.block_on(random::run(&mut bench)),
        Group::Learner => runtime.block_on(learner::run(&mut bench)),
        Group::Empty => runtime.block_on(large::run_empty(&mut bench)),
        Group::Large => runtime.block_on(large::run(&mut bench)),
        Group::Scale => runtime.block_on(scale::run(&mut bench)),
        Group::Churn => runtime.block_on(churn::run(&mut bench)),
    });
    // The rows before a failure may have taken a long time.
    print!("{}\n{}", suite::heading(), bench.table.markdown());
    outcome
}

impl Bench<'_> {
    /// Returns the side of each round, in the order A B A B.
    fn rounds(&self) -> impl Iterator<Item = usize> + use<> {
        let sides = self.binaries.len();
        (0..self.options.rounds()).flat_map(move |_round| 0..sides)
    }
}
