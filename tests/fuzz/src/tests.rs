use std::fs;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::path::{Path, PathBuf};

use super::*;
use crate::mutate::Mutator;

/// Number of mutations of each target. It is a number and not a time, so that all runs are the same.
const RUNS: usize = 300;

/// Targets with fewer mutations, because they are slow: each one opens a member and applies requests.
const SLOW_TARGETS: [(&str, usize); 1] = [("rows", 60)];

fn path(below: &str) -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join(below)
}

/// Returns the seeds of a target, and the files of its corpus.
fn inputs(name: &str) -> Vec<Vec<u8>> {
    let mut inputs = (TARGETS.iter().find(|target| target.name == name).expect("a target").seeds)();
    let files = fs::read_dir(path("corpus").join(name)).into_iter().flatten();
    let mut paths: Vec<_> = files.map(|file| file.unwrap().path()).collect();
    paths.sort();
    inputs.extend(paths.into_iter().map(|path| fs::read(path).unwrap()));
    assert!(!inputs.is_empty(), "{name} has a seed");
    inputs
}

/// Runs a target with its inputs and with mutations of them. Under `cargo bolero`, gives the inputs to libFuzzer instead.
fn use_inputs(name: &str) {
    let inputs = inputs(name);
    if std::env::var_os("BOLERO_LIBFUZZER_ARGS").is_some() {
        let corpus = path(&format!("src/__fuzz__/tests__target__{name}/corpus"));
        for (number, input) in inputs.iter().enumerate() {
            fs::write(corpus.join(format!("seed-{number}")), input).unwrap();
        }
        return;
    }
    let mut mutator = Mutator::new(0);
    let runs = SLOW_TARGETS.iter().find(|(slow, _)| *slow == name).map_or(RUNS, |(_, runs)| *runs);
    for data in inputs.iter().cloned().chain((0..runs).map(|_| mutator.next(&inputs))) {
        if catch_unwind(AssertUnwindSafe(|| target(name)(&data))).is_err() {
            let hex: String = data.iter().map(|byte| format!("{byte:02x}")).collect();
            panic!("{name} fails for {hex}");
        }
    }
}

macro_rules! tests {
    ($($name:ident)*) => {
        mod target {
            $(#[test]
            fn $name() {
                super::use_inputs(stringify!($name));
                // Under `cargo test`, this only repeats the inputs that libFuzzer has found on this machine.
                bolero::check!().with_iterations(0).for_each(crate::target(stringify!($name)));
            })*
        }

        #[test]
        fn every_target_has_a_test() {
            let tests = [$(stringify!($name)),*];
            assert_eq!(TARGETS.iter().map(|target| target.name).collect::<Vec<_>>(), tests);
        }
    };
}

tests! {
    wal peer_messages peer_appends log_entry membership_change messages grpc_body gateway_request gateway_response
    v2_form v2_path arguments config_file urls versions token_options jwt snapshot bolt rows v2_rows
    discovery_v2 discovery_v3 dns pem crl certificate
}

#[test]
fn a_seed_gives_the_same_mutations() {
    let inputs = [b"one".to_vec(), b"another".to_vec()];
    let [mut first, mut second] = [Mutator::new(7), Mutator::new(7)];
    assert!((0..100).all(|_| first.next(&inputs) == second.next(&inputs)));
}
