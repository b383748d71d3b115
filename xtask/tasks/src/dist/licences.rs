//! Lists the dependencies of the programs with their full licence texts, as the licences require.

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::path::Path;

use anyhow::Context as _;
use cargo_metadata::{DependencyKind, Metadata, Package};

use super::PROGRAMS;

const HEAD: &str = "\
The programs contain the GNU C Library (LGPL-2.1-or-later) and Rust's standard library (MIT OR Apache-2.0). To use another
version of these, build the programs from their source with `cargo xtask dist`.

They also contain these packages:

";

/// Returns the list as text.
pub(super) fn list(target: &str) -> anyhow::Result<String> {
    let metadata = crate::metadata::resolve(target)?;
    let mut text = HEAD.to_owned();
    let mut texts: BTreeMap<String, Vec<String>> = BTreeMap::new();
    for Package { name, version, license, repository, manifest_path, .. } in dependencies(&metadata)? {
        let [licence, repository] = [license, repository].map(|text| text.as_deref().unwrap_or_default());
        text += &format!("{name} {version}: {licence}  {repository}\n");
        let directory = manifest_path.parent().context("a manifest without a directory")?;
        for licence in licence_texts(directory.as_std_path())? {
            texts.entry(licence).or_default().push(format!("{name} {version}"));
        }
    }
    for (licence, packages) in texts {
        text += &format!("\n{}\n{}\n\n{}\n", "=".repeat(80), packages.join(", "), licence.trim());
    }
    Ok(text)
}

/// Returns the packages of others that are linked into the programs, sorted by name. Build scripts and tests do not count.
fn dependencies(metadata: &Metadata) -> anyhow::Result<Vec<&Package>> {
    let graph = metadata.resolve.as_ref().context("cargo metadata has resolved nothing")?;
    let is_program = |package: &&Package| PROGRAMS.iter().any(|program| package.name == program.package);
    let mut open: Vec<_> = metadata.packages.iter().filter(is_program).map(|package| &package.id).collect();
    let mut seen = BTreeSet::new();
    while let Some(id) = open.pop() {
        if seen.insert(id) {
            let linked = graph[id]
                .deps
                .iter()
                .filter(|used| used.dep_kinds.iter().any(|how| how.kind == DependencyKind::Normal));
            open.extend(linked.map(|used| &used.pkg));
        }
    }
    let mut packages: Vec<_> =
        seen.into_iter().map(|id| &metadata[id]).filter(|package| package.source.is_some()).collect();
    packages.sort_by_key(|package| (&package.name, &package.version));
    Ok(packages)
}

/// Returns the texts of the files in which a package has its licences and notices.
fn licence_texts(directory: &Path) -> anyhow::Result<Vec<String>> {
    let mut texts = Vec::new();
    for entry in fs::read_dir(directory).with_context(|| format!("cannot read {}", directory.display()))? {
        let path = entry?.path();
        let name = path.file_name().unwrap_or_default().to_string_lossy().to_uppercase();
        let is_licence = ["LICENSE", "LICENCE", "COPYING", "COPYRIGHT", "NOTICE", "UNLICENSE"];
        if path.is_file() && is_licence.iter().any(|start| name.starts_with(start)) {
            let bytes = fs::read(&path).with_context(|| format!("cannot read {}", path.display()))?;
            texts.push(String::from_utf8_lossy(&bytes).replace("\r\n", "\n"));
        }
    }
    Ok(texts)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_linked_packages_of_others_are_listed() {
        let metadata = crate::metadata::resolve(&super::super::build::host().unwrap()).unwrap();
        let found = dependencies(&metadata).unwrap();
        // A library of etcd-wal, a crate of this workspace, and libraries of a build script, a test and a tool.
        let listed = ["crc32c", "etcd-wal", "cc", "proptest", "cargo_metadata"]
            .map(|name| found.iter().any(|package| package.name == name));
        assert_eq!(listed, [true, false, false, false, false]);
    }
}
