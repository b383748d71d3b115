//! `cargo xtask manifests`: generates `deploy/kubernetes` from the chart with its default values.

use std::collections::BTreeMap;
use std::fs;
use std::path::{Path, PathBuf};
use std::process::{Command, ExitCode};

use anyhow::{Context as _, ensure};

use crate::paths;

const HEADER: &str = "# Generated from deploy/chart by `cargo xtask manifests`.\n";

pub(crate) fn run() -> anyhow::Result<ExitCode> {
    let files = render(Path::new("helm"))?;
    let directory = directory();
    for entry in fs::read_dir(&directory).with_context(|| format!("cannot read {}", directory.display()))? {
        fs::remove_file(entry?.path())?;
    }
    for (name, text) in files {
        let path = directory.join(name);
        fs::write(&path, text).with_context(|| format!("cannot write {}", path.display()))?;
        println!("{}", paths::short(&path));
    }
    Ok(ExitCode::SUCCESS)
}

fn directory() -> PathBuf {
    paths::root().join("deploy/kubernetes")
}

/// Returns the text of each file. A file has the name of its template.
fn render(helm: &Path) -> anyhow::Result<BTreeMap<String, String>> {
    let output =
        Command::new(helm).args(["template", "etcd"]).arg(paths::root().join("deploy/chart")).output();
    let output = output.context("cannot run helm; `.ci/install` installs it")?;
    ensure!(output.status.success(), "`helm template` failed: {}", String::from_utf8_lossy(&output.stderr));
    let mut files = BTreeMap::<String, String>::new();
    for document in String::from_utf8(output.stdout)?.split("---\n# Source: ").skip(1) {
        let (source, object) = document.split_once('\n').context("Helm has printed an empty object")?;
        let file = files.entry(source.rsplit('/').next().unwrap_or(source).to_owned()).or_default();
        let start = if file.is_empty() { HEADER } else { "---\n" };
        file.extend([start, object.trim(), "\n"]);
    }
    Ok(files)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_manifests_are_those_of_the_chart() {
        let Some(helm) = etcd_testkit::foreign("helm") else { return };
        let committed = fs::read_dir(directory())
            .unwrap()
            .map(Result::unwrap)
            .map(|file| (file.file_name().into_string().unwrap(), fs::read_to_string(file.path()).unwrap()));
        assert!(render(&helm).unwrap() == committed.collect(), "run `cargo xtask manifests`");
    }
}
