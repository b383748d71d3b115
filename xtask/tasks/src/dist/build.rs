//! Builds static programs, which run on any Linux, and in an image without other files.

use std::path::{Path, PathBuf};
use std::process::Command;

use anyhow::{Context as _, bail};

use super::{PROGRAMS, stage};
use crate::steps::check;
use crate::{cargo, paths};

/// Builds all programs with a profile of cargo. Returns the directory that has them, which is in `output`.
pub(super) fn build(output: &Path, profile: &str) -> anyhow::Result<PathBuf> {
    let directory = output.join(format!("static-{profile}"));
    std::fs::create_dir_all(&directory).with_context(|| format!("cannot create {}", directory.display()))?;
    let object = directory.join("static.o");
    let mut compiler = Command::new(std::env::var_os("CC").unwrap_or_else(|| "cc".into()));
    let source = paths::root().join("xtask/tasks/src/dist/static.c");
    compiler.args(["-O2", "-fPIC", "-c"]).arg(source).arg("-o").arg(&object);
    check(compiler)?;

    let object = format!("link-arg={}", object.display());
    // Only the last step differs from a normal build, so that nothing else is built twice.
    let flags = ["-C", "target-feature=+crt-static", "-C", &object];
    for (package, program) in PROGRAMS {
        let built = cargo::build_with_flags(package, program.name, profile, &flags)?;
        stage::copy(&built, &directory.join(program.name))?;
    }
    Ok(directory)
}

/// Returns the platform of the compiler, such as `x86_64-unknown-linux-gnu`.
pub(super) fn host() -> anyhow::Result<String> {
    let output =
        Command::new("rustc").arg("-vV").current_dir(paths::root()).output().context("cannot run rustc")?;
    let text = String::from_utf8_lossy(&output.stdout).into_owned();
    let Some(host) = text.lines().find_map(|line| line.strip_prefix("host: ")) else {
        bail!("rustc -vV names no host");
    };
    Ok(host.to_owned())
}
