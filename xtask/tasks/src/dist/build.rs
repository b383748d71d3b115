//! Builds static programs, which run on any Linux, and in an image without other files.

use std::hash::{BuildHasher as _, BuildHasherDefault, DefaultHasher};
use std::path::PathBuf;
use std::process::Command;

use anyhow::{Context as _, bail};

use super::{Program, stage};
use crate::steps::check;
use crate::{cargo, paths};

/// Builds programs with a profile of cargo, and returns the directory that has them. Each caller gets the same flags and
/// the same directory, so cargo builds a program only once.
pub(super) fn build(programs: &[Program], profile: &str) -> anyhow::Result<PathBuf> {
    let directory = paths::root().join(format!("target/dist/static-{profile}"));
    std::fs::create_dir_all(&directory).with_context(|| format!("cannot create {}", directory.display()))?;
    let source = paths::root().join("xtask/tasks/src/dist/static.c");
    // cargo links again if a flag changes, but not if a file in a flag does.
    let version = BuildHasherDefault::<DefaultHasher>::default().hash_one(std::fs::read(&source)?);
    let object = directory.join(format!("static-{version:x}.o"));
    let mut compiler = Command::new(std::env::var_os("CC").unwrap_or_else(|| "cc".into()));
    compiler.args(["-O2", "-fPIC", "-c"]).arg(source).arg("-o").arg(&object);
    check(compiler)?;

    let object = format!("link-arg={}", object.display());
    // Only the last step differs from a normal build, so that nothing else is built twice.
    let flags = ["-C", "target-feature=+crt-static", "-C", &object];
    for program in programs {
        let built = cargo::build_with_flags(program.package, program.name, profile, &flags)?;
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
