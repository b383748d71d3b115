//! Measures one load on one cluster, or on two clusters in alternating rounds.

use std::path::{Path, PathBuf};

use anyhow::{Context as _, bail, ensure};
use etcd_testkit::Security;

use crate::load::{Kind, Load};
use crate::measures::Measures;
use crate::options::{Job, Run};
use crate::report::{self, Side};
use crate::round;
use crate::target::Target;

/// The results of one load.
#[derive(Debug)]
pub(crate) struct Comparison {
    pub(crate) load: Load,
    /// One cluster, or two to compare.
    pub(crate) sides: Vec<Side>,
}

/// Measures the load of one command and prints the results.
pub(crate) fn run(job: &Job) -> anyhow::Result<()> {
    let comparison = measure(&job.load, &job.run)?;
    print!("\n{}", report::text(&comparison));
    write_json(&job.run, &[comparison])
}

/// Measures `load` round by round, on new clusters or on the given endpoints.
pub(crate) fn measure(load: &Load, run: &Run) -> anyhow::Result<Comparison> {
    crate::keys::Keys::new(load.key_size, load.key_space)?;
    eprintln!("{}", load.describe());
    ensure!(
        !run.echo || matches!(load.kind, Kind::Range { keys: 1, .. }),
        "--echo only answers reads of single keys"
    );
    let mut targets = targets(run)?;
    if load.needs_data() {
        for target in &targets {
            round::fill(target, load, run)?;
        }
    }
    if run.echo {
        targets.push(Target::echo(load.value_size)?);
    }
    if targets.len() > 1 {
        eprintln!("the rounds alternate between the clusters; the other one keeps running without load");
    }
    let mut sides: Vec<Side> = targets.iter().map(Side::of).collect();
    let rounds = run.rounds();
    for number in 1..=rounds {
        for (side, target) in sides.iter_mut().zip(&targets) {
            let label = format!("{} round {number}/{rounds}", target.label);
            let measures = round::measure(target, load, run, &label)?;
            eprintln!("{label}: {}", one_line(&measures));
            side.rounds.push(measures);
        }
    }
    Ok(Comparison { load: load.clone(), sides })
}

pub(crate) fn write_json(run: &Run, comparisons: &[Comparison]) -> anyhow::Result<()> {
    let Some(path) = &run.out else { return Ok(()) };
    let text = serde_json::to_string_pretty(&report::json(comparisons))?;
    std::fs::write(path, text + "\n").with_context(|| format!("cannot write {}", path.display()))?;
    eprintln!("wrote {}", path.display());
    Ok(())
}

fn targets(run: &Run) -> anyhow::Result<Vec<Target>> {
    if !run.endpoints.is_empty() {
        return Ok(vec![Target::running(&run.endpoints)?]);
    }
    let binary = binary(run.binary.as_deref())?;
    if run.tls {
        let mut targets = vec![Target::start(&binary, run, Security::Auto)?];
        targets.push(Target::start(&binary, run, Security::Plain)?);
        for (target, label) in targets.iter_mut().zip(["TLS", "plain"]) {
            label.clone_into(&mut target.label);
        }
        return Ok(targets);
    }
    let mut targets = vec![Target::start(&binary, run, Security::Plain)?];
    if let Some(other) = &run.against {
        targets.push(Target::start(other, run, Security::Plain)?);
        for (target, letter) in targets.iter_mut().zip(["A", "B"]) {
            target.label = format!("{letter} {}", target.label);
        }
    }
    Ok(targets)
}

pub(crate) fn binary(named: Option<&Path>) -> anyhow::Result<PathBuf> {
    let path = match named {
        Some(path) => path.to_owned(),
        None => etcd_testkit::server_binary().context("no server to start: set one with --binary")?,
    };
    if !path.is_file() {
        bail!("there is no server at {}", path.display());
    }
    Ok(path)
}

fn one_line(measures: &Measures) -> String {
    let mut text = format!(
        "{:.0} requests/s, p50 {:.2} ms, p99 {:.2} ms",
        measures.throughput(),
        measures.latency_ms[0],
        measures.latency_ms[2]
    );
    if let Some(seconds) = measures.server_cpu_seconds {
        text += &format!(", server CPU {seconds:.2} s");
    }
    if let Some(failure) = &measures.first_failure {
        text += &format!("; {} FAILED ({failure})", measures.failures);
    }
    text
}
