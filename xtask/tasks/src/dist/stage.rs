//! Lays out the files of a release in a directory.

use std::fs;
use std::path::Path;
use std::process::Command;

use anyhow::{Context as _, bail};

use super::{PROGRAMS, licences, man};
use crate::paths;

/// Files and directories of the repository that a release has, too.
const COPIED: [&str; 4] = ["LICENSE", "CHANGELOG.md", "deploy", "docs"];

/// Programs that print completions, and the names under which the shells look for them.
const COMPLETED: [&str; 2] = ["etcdctl", "etcdutl"];

/// Fills `directory` with the programs in `binaries` and all that belongs to them.
pub(super) fn fill(directory: &Path, binaries: &Path, version: &str, target: &str) -> anyhow::Result<()> {
    fs::create_dir_all(directory.join("man"))?;
    for program in PROGRAMS {
        let built = binaries.join(program.name);
        copy(&built, &directory.join(program.name))?;
        let page = man::page(&man::Page { name: program.name, about: program.about, version }, &built)?;
        fs::write(directory.join(format!("man/{}.1", program.name)), page)?;
    }
    for program in COMPLETED {
        let built = binaries.join(program);
        for (shell, file) in [
            ("bash", format!("bash/{program}")),
            ("zsh", format!("zsh/_{program}")),
            ("fish", format!("fish/{program}.fish")),
        ] {
            let path = directory.join("completions").join(file);
            fs::create_dir_all(path.parent().unwrap_or(directory))?;
            fs::write(path, completion(&built, shell)?)?;
        }
    }
    for name in COPIED {
        copy(&paths::root().join(name), &directory.join(name))?;
    }
    fs::write(directory.join("README.md"), include_str!("readme.md"))?;
    fs::write(directory.join("DEPENDENCIES.txt"), licences::list(target)?)?;
    Ok(())
}

fn completion(program: &Path, shell: &str) -> anyhow::Result<Vec<u8>> {
    let output = Command::new(program).args(["completion", shell]).output();
    let output = output.with_context(|| format!("cannot run {}", program.display()))?;
    if !output.status.success() || output.stdout.is_empty() {
        bail!("`{} completion {shell}` failed", program.display());
    }
    Ok(output.stdout)
}

/// Copies a file, or a directory with all that is in it.
pub(super) fn copy(from: &Path, to: &Path) -> anyhow::Result<()> {
    let context = || format!("cannot copy {} to {}", from.display(), to.display());
    if !from.is_dir() {
        fs::copy(from, to).with_context(context)?;
        return Ok(());
    }
    fs::create_dir_all(to).with_context(context)?;
    for entry in fs::read_dir(from).with_context(context)? {
        let entry = entry.with_context(context)?;
        copy(&entry.path(), &to.join(entry.file_name()))?;
    }
    Ok(())
}
