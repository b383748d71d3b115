//! Measures the memory of members over time: idle, under load, and after it.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::thread::sleep;
use std::time::Duration;

use anyhow::anyhow;
use etcd_testkit::{Security, Usage};

use crate::compare;
use crate::load::{Kind, Load};
use crate::options::Memory;
use crate::round;
use crate::statistics::{Spread, ratio};
use crate::target::Target;

/// Time after a start until a member counts as idle.
const SETTLING: Duration = Duration::from_secs(5);
/// Time after the load until memory should have been given back.
const REST: Duration = Duration::from_secs(15);
/// Time between two memory samples that search for the peak.
const POLL_INTERVAL: Duration = Duration::from_millis(10);

/// The moments in the order of [`measure`].
const MOMENTS: [&str; 5] = ["idle", "peak", "after the load", "15 s later", "after a restart"];

/// Compares new clusters, one after the other, round by round.
pub(crate) fn run(options: &Memory) -> anyhow::Result<()> {
    let mut binaries = vec![compare::binary(options.run.binary.as_deref())?];
    binaries.extend(options.run.against.clone());
    let mut sides: Vec<[Vec<f64>; MOMENTS.len()]> = vec![Default::default(); binaries.len()];
    for round in 1..=options.run.rounds() {
        for (binary, side) in binaries.iter().zip(&mut sides) {
            let measured = measure(options, binary)?;
            let shown: Vec<_> = MOMENTS
                .iter()
                .zip(measured)
                .map(|(moment, mebibytes)| format!("{moment} {mebibytes:.1}"))
                .collect();
            eprintln!("{} round {round}: {} MiB", binary.display(), shown.join(", "));
            side.iter_mut().zip(measured).for_each(|(values, mebibytes)| values.push(mebibytes));
        }
    }
    println!("resident memory of a member, MiB: median (range)");
    for (number, moment) in MOMENTS.iter().enumerate() {
        let spreads: Vec<_> = sides.iter().map(|side| Spread::of(side[number].clone())).collect();
        let cells: Vec<_> = spreads.iter().flatten().map(|spread| spread.show(1)).collect();
        let ratio = ratio(spreads[0], spreads.get(1).copied().flatten());
        let ratio = ratio.map_or_else(String::new, |ratio| format!("  {ratio:.2} ×"));
        println!("{moment:<16} {}{ratio}", cells.join("  "));
    }
    Ok(())
}

/// Returns the resident memory at each moment, in MiB: the mean of all members.
fn measure(options: &Memory, binary: &std::path::Path) -> anyhow::Result<[f64; MOMENTS.len()]> {
    let mut target = Target::start(binary, &options.run, Security::Plain)?;
    sleep(SETTLING);
    let idle = mean(&target.usage()?);
    let peak = Peak::watch(&target);
    let load = Load {
        kind: Kind::Put,
        clients: 1000,
        connections: 100,
        key_size: 8,
        value_size: options.val_size,
        key_space: options.total,
        total: Some(options.total),
        duration: None,
        rate: None,
        warm_up: 0,
    };
    round::measure(&target, &load, &options.run, &target.label)?;
    let after = mean(&target.usage()?);
    let peak = peak.end()?;
    sleep(REST);
    let later = mean(&target.usage()?);
    target.restart()?;
    sleep(SETTLING);
    let restarted = mean(&target.usage()?);
    Ok([idle, peak, after, later, restarted])
}

fn mean(members: &[Usage]) -> f64 {
    let bytes: u64 = members.iter().map(|usage| usage.resident_bytes).sum();
    bytes as f64 / members.len().max(1) as f64 / f64::from(1 << 20)
}

/// Looks for the largest mean, on a thread of its own.
struct Peak {
    has_ended: Arc<AtomicBool>,
    watcher: std::thread::JoinHandle<u64>,
}

impl Peak {
    fn watch(target: &Target) -> Self {
        let has_ended = Arc::new(AtomicBool::new(false));
        let (ended, pids) = (Arc::clone(&has_ended), target.pids().to_vec());
        let watcher = std::thread::spawn(move || {
            let mut most = 0;
            while !ended.load(Ordering::Relaxed) {
                let members: Vec<_> = pids.iter().filter_map(|pid| Usage::read(*pid)).collect();
                most = most.max((mean(&members) * 1024.0) as u64);
                sleep(POLL_INTERVAL); // between two looks
            }
            most
        });
        Self { has_ended, watcher }
    }

    /// Returns the peak in MiB.
    fn end(self) -> anyhow::Result<f64> {
        self.has_ended.store(true, Ordering::Relaxed);
        let kibibytes =
            self.watcher.join().map_err(|_| anyhow!("the thread that measures memory panicked"))?;
        Ok(kibibytes as f64 / 1024.0)
    }
}
