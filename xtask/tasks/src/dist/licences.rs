//! Lists the dependencies of the programs with their full licence texts, as the licences require.

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::path::Path;

use anyhow::{Context as _, bail};
use serde_json::Value;

use super::PROGRAMS;
use crate::cargo;

const HEAD: &str = "\
The programs contain the GNU C Library (LGPL-2.1-or-later) and Rust's standard library (MIT OR Apache-2.0). To use another
version of these, build the programs from their source with `cargo xtask dist`.

They also contain these packages:

";

/// A package from a registry.
#[derive(Debug, PartialEq, Eq, PartialOrd, Ord)]
struct Dependency {
    name: String,
    version: String,
    licence: String,
    repository: String,
    manifest: String,
}

/// Returns the list as text.
pub(super) fn list(target: &str) -> anyhow::Result<String> {
    let dependencies = dependencies(&metadata(target)?)?;
    let mut text = HEAD.to_owned();
    let mut texts: BTreeMap<String, Vec<String>> = BTreeMap::new();
    for Dependency { name, version, licence, repository, manifest } in &dependencies {
        text += &format!("{name} {version}: {licence}  {repository}\n");
        for licence in licence_texts(Path::new(manifest).parent().context("a manifest without a directory")?)?
        {
            texts.entry(licence).or_default().push(format!("{name} {version}"));
        }
    }
    for (licence, packages) in texts {
        text += &format!("\n{}\n{}\n\n{}\n", "=".repeat(80), packages.join(", "), licence.trim());
    }
    Ok(text)
}

fn metadata(target: &str) -> anyhow::Result<Value> {
    let output =
        cargo::cargo(&["metadata", "--format-version", "1", "--locked", "--filter-platform", target])
            .output()
            .context("cannot run cargo metadata")?;
    if !output.status.success() {
        bail!("`cargo metadata` failed: {}", String::from_utf8_lossy(&output.stderr));
    }
    serde_json::from_slice(&output.stdout).context("cannot read the output of cargo metadata")
}

/// Returns what is linked into the programs: neither build scripts nor tests.
fn dependencies(metadata: &Value) -> anyhow::Result<BTreeSet<Dependency>> {
    let array = |value: &Value| value.as_array().cloned().unwrap_or_default();
    let text = |value: &Value| value.as_str().unwrap_or_default().to_owned();
    let packages: BTreeMap<String, Value> =
        array(&metadata["packages"]).into_iter().map(|package| (text(&package["id"]), package)).collect();
    let nodes: BTreeMap<String, Value> =
        array(&metadata["resolve"]["nodes"]).into_iter().map(|node| (text(&node["id"]), node)).collect();
    let is_program = |package: &Value| PROGRAMS.iter().any(|program| package["name"] == program.package);
    let mut open: Vec<String> =
        packages.iter().filter(|(_, package)| is_program(package)).map(|(id, _)| id.clone()).collect();
    let mut seen = BTreeSet::new();
    while let Some(id) = open.pop() {
        if seen.contains(&id) {
            continue;
        }
        let node = nodes.get(&id).with_context(|| format!("cargo metadata does not resolve {id}"))?;
        for dependency in array(&node["deps"]) {
            if array(&dependency["dep_kinds"]).iter().any(|kind| kind["kind"].is_null()) {
                open.push(text(&dependency["pkg"]));
            }
        }
        seen.insert(id);
    }
    let from_registries =
        seen.iter().filter_map(|id| packages.get(id)).filter(|package| !package["source"].is_null());
    Ok(from_registries
        .map(|package| Dependency {
            name: text(&package["name"]),
            version: text(&package["version"]),
            licence: text(&package["license"]),
            repository: text(&package["repository"]),
            manifest: text(&package["manifest_path"]),
        })
        .collect())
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
        let package = |name: &str, source: Option<&str>| {
            serde_json::json!({"id": name, "name": name, "version": "1.0.0", "license": "MIT", "source": source,
                "manifest_path": format!("/registry/{name}/Cargo.toml")})
        };
        let uses =
            |name: &str, kind: Option<&str>| serde_json::json!({"pkg": name, "dep_kinds": [{"kind": kind}]});
        let registry = Some("registry");
        let metadata = serde_json::json!({
            "packages": [package("etcd-server", None), package("etcd-wal", None), package("crc", registry),
                package("cc", registry), package("proptest", registry), package("other", registry)],
            "resolve": {"nodes": [
                {"id": "etcd-server", "deps": [uses("etcd-wal", None), uses("cc", Some("build"))]},
                {"id": "etcd-wal", "deps": [uses("crc", None), uses("proptest", Some("dev"))]},
                {"id": "crc", "deps": []},
            ]},
        });
        let found: Vec<String> =
            dependencies(&metadata).unwrap().into_iter().map(|dependency| dependency.name).collect();
        assert_eq!(found, ["crc"]);
    }
}
