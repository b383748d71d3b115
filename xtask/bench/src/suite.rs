//! Measures the loads of docs/benchmarks.md and prints one Markdown table for each.

use crate::compare;
use crate::load::{Kind, Load};
use crate::options::{Spread, Suite};
use crate::report;

/// Runs all loads and prints the page.
pub(crate) fn run(options: &Suite) -> anyhow::Result<()> {
    let mut comparisons = Vec::new();
    for load in loads(options.total) {
        // A single client must not use the leader of one cluster and a follower of the other.
        let mut run = options.run.clone();
        if load.connections == 1 && run.target == Spread::All {
            run.target = Spread::Leader;
        }
        comparisons.push(compare::measure(&load, &run)?);
    }
    print!("{}", heading());
    for comparison in &comparisons {
        print!("\n{}", report::markdown(comparison));
    }
    compare::write_json(&options.run, &comparisons)
}

pub(crate) fn loads(total: u64) -> [Load; 8] {
    let many = |kind| Load {
        kind,
        clients: 1000,
        connections: 100,
        key_size: 8,
        value_size: 256,
        key_space: 10_000,
        total: Some(total),
        duration: None,
        rate: None,
        warm_up: (total / 10).min(10_000),
    };
    let few = (total / 20).max(1);
    [
        many(Kind::Put),
        Load { clients: 1, connections: 1, total: Some(few), warm_up: few / 10, ..many(Kind::Put) },
        many(Kind::Range { serializable: false, keys: 1 }),
        many(Kind::Range { serializable: true, keys: 1 }),
        Load { total: Some(few), warm_up: few / 10, ..many(Kind::Txn { operations: 8 }) },
        Load {
            clients: 100,
            connections: 10,
            total: Some(few),
            warm_up: few / 10,
            ..many(Kind::Range { serializable: true, keys: 1000 })
        },
        // Each put causes a thousand events.
        Load {
            clients: 8,
            key_space: 1,
            total: Some((total / 200).max(1)),
            warm_up: (total / 2000).max(1),
            ..many(Kind::Watch { watchers: 1000, streams: None })
        },
        many(Kind::KeepAlive),
    ]
}

/// Returns the first line of a page of results: the command of this process, and the machine.
pub(crate) fn heading() -> String {
    heading_of(&std::env::args().skip(1).collect::<Vec<_>>())
}

fn heading_of(arguments: &[String]) -> String {
    format!("Measured with `cargo xtask bench {}` on {}.\n", arguments.join(" "), machine())
}

/// Describes the processors and the kernel, because absolute numbers depend on them.
fn machine() -> String {
    let read = |path| std::fs::read_to_string(path).unwrap_or_default();
    let processors = std::thread::available_parallelism().map_or(1, usize::from);
    let model = read("/proc/cpuinfo");
    let model = model.lines().find_map(|line| line.strip_prefix("model name")).unwrap_or("");
    let model = model.trim_start_matches([' ', '\t', ':']);
    format!("{processors} processors ({model}), Linux {}", read("/proc/sys/kernel/osrelease").trim())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_suite_has_the_loads_of_the_page() {
        let loads = loads(100_000).map(|load| load.describe());
        assert_eq!(
            loads,
            [
                "put · 1000 clients · 100 connections · 256 B values",
                "put · 1 client · 1 connection · 256 B values",
                "range, linearizable · 1000 clients · 100 connections · 256 B values",
                "range, serializable · 1000 clients · 100 connections · 256 B values",
                "txn of 8 puts · 1000 clients · 100 connections · 256 B values",
                "range of 1000 keys, serializable · 100 clients · 10 connections · 256 B values",
                "watch, events of one key for 1000 watchers · 8 clients · 100 connections · 256 B values",
                "keep-alive of 10000 leases · 1000 streams · 100 connections",
            ]
        );
    }

    #[test]
    fn the_page_begins_with_the_command() {
        let page = heading_of(&["suite", "--total", "5"].map(str::to_owned));
        assert!(page.starts_with("Measured with `cargo xtask bench suite --total 5` on "), "{page}");
    }
}
