//! Simulates long lives of clusters, one after another. `SIM_DAYS=n` sets their length, and `SIM_TROUBLES=n` the mean number
//! of troubles in a day. `SIM_SEEDS=n` sets their number, and `SIM_FIRST_SEED=n` the first one. `SIM_SEED=n` simulates one
//! seed and prints all events.

use std::time::Duration;

use common::{number, seeds, setup, simulate};
use etcd_sim::{Databases, Life, Summary, TICK, live};

mod common;

const HOUR: Duration = Duration::from_secs(3600);

#[expect(clippy::print_stdout, reason = "a run by hand shows its numbers")]
fn live_long(count: u64, days: u64, troubles: u64, databases: Databases) {
    let [days, troubles] = [("SIM_DAYS", days), ("SIM_TROUBLES", troubles)]
        .map(|(name, default)| u32::try_from(number(name).unwrap_or(default)).expect("a small number"));
    let life = Life { length: 24 * HOUR * days, quiet: 24 * HOUR / troubles, jumps: true };
    let all = simulate(seeds(count), |seed| live(setup(seed, databases), life));
    let hours = |ticks: u64| TICK.as_secs_f64() * ticks as f64 / HOUR.as_secs_f64();
    println!(
        "{:.2} cluster-years. {:.1} hours of them were simulated tick by tick; the rest repeats itself and was jumped over.\n\
         {} crashes, {} power failures of all members, {} partitions, {} errors of disks, {} repairs.",
        hours(all.ticks) / (365.25 * 24.0),
        hours(all.ticks - all.jumped),
        all.crashes,
        all.blackouts,
        all.partitions,
        all.disk_errors,
        all.fetched + all.retired,
    );
    assert!(all.troubles > 0 && all.crashes > 0, "there was no trouble");
}

#[test]
fn clusters_live_long_with_databases() {
    live_long(2, 1, 8, Databases::Real);
}

#[test]
fn clusters_live_long_without_databases() {
    live_long(10, 2, 24, Databases::Omitted);
}

#[test]
fn a_jump_changes_nothing() {
    for seed in 0..8 {
        let (setup, life) =
            (setup(seed, Databases::Omitted), Life { length: HOUR / 2, quiet: HOUR / 20, jumps: false });
        let each_tick = live(setup, life).unwrap();
        let with_jumps = live(setup, Life { jumps: true, ..life }).unwrap();
        assert!(with_jumps.jumped > with_jumps.ticks / 2, "seed {seed} has few jumps: {with_jumps:?}");
        assert_eq!(Summary { jumped: 0, ..with_jumps }, each_tick, "seed {seed}");
    }
}
