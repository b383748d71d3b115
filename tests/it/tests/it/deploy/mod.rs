//! Checks the files in `deploy/` with their own tools and with the server.

mod chart;
mod dashboard;
mod disk_failures;
mod failures;
mod flags;
pub(crate) mod helm;
mod manifests;
mod monitoring;
mod prometheus;
mod units;

use std::path::{Path, PathBuf};
use std::process::Command;

/// Returns a path below `deploy/`.
pub(crate) fn deployed(path: &str) -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("../../deploy").join(path).canonicalize().unwrap()
}

pub(crate) fn read(path: &str) -> String {
    std::fs::read_to_string(deployed(path)).unwrap()
}

/// Runs a command that checks a file. Panics with its output if it fails.
fn check(command: &mut Command) {
    let output = command.output().unwrap();
    let text =
        [output.stdout, output.stderr].map(|text| String::from_utf8_lossy(&text).into_owned()).concat();
    assert!(output.status.success(), "{command:?}: {text}");
}
