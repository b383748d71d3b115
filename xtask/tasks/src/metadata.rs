//! Reads the metadata of the workspace from cargo.

use std::process::Stdio;

use anyhow::{Context as _, bail};
use serde_json::Value;

use crate::cargo::cargo;

/// Returns the output of `cargo metadata` for the packages of this workspace.
///
/// # Errors
/// If cargo fails, or its output is not JSON.
pub(crate) fn read() -> anyhow::Result<Value> {
    let output = cargo(&["metadata", "--format-version", "1", "--no-deps"])
        .stderr(Stdio::inherit())
        .output()
        .context("cannot run cargo metadata")?;
    if !output.status.success() {
        bail!("`cargo metadata` failed");
    }
    serde_json::from_slice(&output.stdout).context("cannot read the output of cargo metadata")
}
