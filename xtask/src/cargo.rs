//! Runs cargo.

use std::ffi::OsString;
use std::path::{Path, PathBuf};
use std::process::Command;

use anyhow::{Context as _, bail};

use crate::paths;

/// Returns the command `cargo <words…>` in the root of the workspace. It uses the same cargo that runs xtask.
pub fn cargo(words: &[&str]) -> Command {
    let program = std::env::var_os("CARGO").unwrap_or_else(|| OsString::from("cargo"));
    let mut command = Command::new(program);
    command.args(words).current_dir(paths::root());
    // These variables describe xtask. Build scripts and tests of other packages must not see them.
    for (name, _) in std::env::vars_os() {
        if name.to_string_lossy().starts_with("CARGO_PKG_") || name == "CARGO_MANIFEST_DIR" {
            command.env_remove(name);
        }
    }
    command
}

/// Packages whose programs other commands run. Each build selects all of them: cargo then compiles their common
/// dependencies once, with the features of all, instead of once for each program.
const PACKAGES: [&str; 6] =
    ["etcd-server", "etcdctl", "etcdutl", "etcd-discovery-service", "xtask-cluster", "xtask-codegen"];

/// Builds programs of this workspace, and returns their paths in the same order. cargo prints its progress to the
/// terminal.
///
/// # Errors
/// If cargo fails, or builds no program with such a name.
pub fn build<const N: usize>(
    programs: [&str; N],
    profile: &str,
    features: &str,
) -> anyhow::Result<[PathBuf; N]> {
    let mut words = vec!["build", "--profile", profile, "--features", features];
    PACKAGES.iter().for_each(|package| words.extend(["--package", package]));
    programs.iter().for_each(|program| words.extend(["--bin", program]));
    run(cargo(&words), programs, profile)
}

/// Builds the whole workspace with its tests, which then need not be compiled again. Returns the paths of `programs`.
///
/// # Errors
/// Like [`build`].
pub fn build_all<const N: usize>(
    programs: [&str; N],
    features: &str,
    environment: &[(&str, PathBuf)],
) -> anyhow::Result<[PathBuf; N]> {
    let mut command = cargo(&["build", "--workspace", "--all-targets", "--features", features]);
    command.envs(environment.iter().map(|(name, value)| (name, value)));
    run(command, programs, "dev")
}

/// Builds one program with arguments for the compiler. They affect only the program, not its libraries.
///
/// # Errors
/// Like [`build`].
pub fn build_with_flags(package: &str, name: &str, profile: &str, flags: &[&str]) -> anyhow::Result<PathBuf> {
    let words = ["rustc", "--package", package, "--bin", name, "--profile", profile, "--"];
    let [path] = run(cargo(&[&words, flags].concat()), [name], profile)?;
    Ok(path)
}

/// Runs cargo, and returns the paths of the programs that it builds with this profile.
fn run<const N: usize>(
    mut command: Command,
    programs: [&str; N],
    profile: &str,
) -> anyhow::Result<[PathBuf; N]> {
    if !command.status().context("cannot run cargo")?.success() {
        let words: Vec<_> = command.get_args().map(|word| word.to_string_lossy()).collect();
        bail!("`cargo {}` failed", words.join(" "));
    }
    let own = std::env::current_exe().context("cannot find this program")?;
    let paths = programs.map(|name| beside(&own, profile, name));
    match paths.iter().find(|path| !path.is_file()) {
        Some(missing) => bail!("cargo did not build {}", missing.display()),
        None => Ok(paths),
    }
}

/// Returns the path of a program in the same target directory as the program `own`.
fn beside(own: &Path, profile: &str, name: &str) -> PathBuf {
    let directory = if profile == "dev" { "debug" } else { profile };
    own.parent().unwrap_or(own).with_file_name(directory).join(name)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_profile_has_its_directory() {
        assert_eq!(beside(Path::new("/t/debug/xtask"), "cluster", "etcd"), Path::new("/t/cluster/etcd"));
        assert_eq!(beside(Path::new("/t/cluster/xtask-cluster"), "dev", "etcd"), Path::new("/t/debug/etcd"));
    }
}
