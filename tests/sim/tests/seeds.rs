//! Simulates many seeds. `SIM_SEEDS=n` sets their number, and `SIM_FIRST_SEED=n` the first one. `SIM_SEED=n`
//! simulates one seed and prints all events.

use common::{seeds, setup, simulate};
use etcd_sim::{Databases, run};

mod common;

fn survive(count: u64, databases: Databases) {
    let all = simulate(seeds(count), |seed| run(setup(seed, databases)));
    let has_faults = all.crashes > 0 && all.partitions > 0 && all.snapshots > 0;
    assert!(has_faults || seeds(count) != (0..count), "there were no crashes, partitions or snapshots");
}

#[test]
fn clusters_survive_with_databases() {
    survive(12, Databases::Real);
}

#[test]
fn clusters_survive_without_databases() {
    survive(1000, Databases::Omitted);
}

#[test]
fn a_seed_can_be_repeated() {
    for (seed, databases) in (0..8).map(|seed| (seed, Databases::Omitted)).chain([(4, Databases::Real)]) {
        assert_eq!(run(setup(seed, databases)), run(setup(seed, databases)), "seed {seed}, {databases:?}");
    }
}
