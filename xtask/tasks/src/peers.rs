//! `cargo xtask peers`: fetches a newer etcd from Debian, for tests of mixed clusters. Nothing is installed.

use std::fs;
use std::path::{Path, PathBuf};
use std::process::{Command, ExitCode};

use anyhow::{Context as _, bail};

use crate::paths;
use crate::steps::check;

/// Debian's release after the stable one. It has etcd 3.5; older ones have 3.4, or no `etcdutl`.
const SUITE: &str = "forky";
const MIRROR: &str = "http://deb.debian.org/debian";
const KEYS: &str = "/usr/share/keyrings/debian-archive-keyring.gpg";
const PACKAGES: [&str; 2] = ["etcd-server", "etcd-client"];

/// The name under which the package of the server is kept, for the tests of our own package.
pub(crate) const SERVER_PACKAGE: &str = "etcd-server.deb";

pub(crate) fn run() -> anyhow::Result<ExitCode> {
    let directory = directory()?;
    if find(&directory).is_none() || !directory.join(SERVER_PACKAGE).is_file() {
        fetch(&directory).context("cannot fetch etcd from Debian")?;
    }
    let Some(server) = find(&directory) else { bail!("Debian's package has no etcd") };
    println!("{}", paths::short(&server));
    check(version_of(&server))?;
    Ok(ExitCode::SUCCESS)
}

/// Returns the directory of the programs, whether they are there or not.
pub(crate) fn directory() -> anyhow::Result<PathBuf> {
    Ok(crate::metadata::read()?.target_directory.join("peers").into())
}

/// Returns the fetched server. `etcdctl` and `etcdutl` are beside it.
pub(crate) fn find(directory: &Path) -> Option<PathBuf> {
    Some(directory.join("usr/bin/etcd")).filter(|path| path.is_file())
}

fn version_of(server: &Path) -> Command {
    let mut command = Command::new(server);
    command.arg("--version");
    command
}

/// Downloads the packages with an `apt` that has its own lists, and unpacks them. `directory` only appears when it is
/// complete.
fn fetch(directory: &Path) -> anyhow::Result<()> {
    let parent = directory.parent().unwrap_or_else(|| Path::new("."));
    let scratch = tempfile::tempdir_in(parent)?;
    let root = scratch.path();
    for name in ["lists/partial", "cache/archives/partial", "programs"] {
        fs::create_dir_all(root.join(name))?;
    }
    fs::write(root.join("status"), "")?;
    fs::write(root.join("sources.list"), format!("deb [signed-by={KEYS}] {MIRROR} {SUITE} main\n"))?;
    check(apt(root, &["update"]))?;
    check(apt(root, &[&["download"], &PACKAGES[..]].concat()))?;
    let programs = root.join("programs");
    for entry in fs::read_dir(root)? {
        let path = entry?.path();
        if path.extension().is_some_and(|extension| extension == "deb") {
            let mut unpack = Command::new("dpkg-deb");
            unpack.arg("--extract").arg(&path).arg(&programs);
            check(unpack)?;
            if path.file_name().is_some_and(|name| name.to_string_lossy().starts_with("etcd-server_")) {
                fs::copy(&path, programs.join(SERVER_PACKAGE))?;
            }
        }
    }
    if directory.exists() {
        fs::remove_dir_all(directory)?;
    }
    fs::rename(&programs, directory)?;
    Ok(())
}

/// Returns an `apt-get` that reads and writes only below `root`.
fn apt(root: &Path, words: &[&str]) -> Command {
    let mut command = Command::new("apt-get");
    command.current_dir(root).arg("--quiet");
    for (option, value) in [
        ("Dir::Etc::sourcelist", "sources.list"),
        ("Dir::Etc::sourceparts", "/dev/null"),
        ("Dir::Etc::preferencesparts", "/dev/null"),
        ("Dir::State::lists", "lists"),
        ("Dir::State::status", "status"),
        ("Dir::Cache", "cache"),
    ] {
        command.arg(format!("--option={option}={}", root.join(value).display()));
    }
    // `apt` gives up root for downloads, and could not write here then.
    for option in [
        "APT::Sandbox::User=root",
        "Acquire::Languages=none",
        "Acquire::IndexTargets::deb::DEP-11::DefaultEnabled=false",
    ] {
        command.arg(format!("--option={option}"));
    }
    command.args(words);
    command
}
