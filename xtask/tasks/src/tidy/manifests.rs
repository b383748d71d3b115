//! Checks every package: description, README, example, the lints of the workspace, exact versions.

use std::fs;

use anyhow::Context as _;

use super::Problem;
use super::packages::Package;

pub(super) fn check(packages: &[Package]) -> anyhow::Result<Vec<Problem>> {
    let mut problems = Vec::new();
    for package in packages {
        let text = fs::read_to_string(&package.manifest)
            .with_context(|| format!("cannot read {}", package.manifest.display()))?;
        let readme = package.directory().join("README.md").exists();
        problems.extend(check_package(package, &text, readme));
    }
    Ok(problems)
}

fn check_package(package: &Package, manifest: &str, has_readme: bool) -> Vec<Problem> {
    let file = format!("{}/Cargo.toml", package.place);
    let mut problems = Vec::new();
    let mut problem = |line, text: &str| problems.push(Problem::new(file.clone(), line, text));
    if package.description.as_deref().is_none_or(str::is_empty) {
        problem(1, "no description");
    }
    if !uses_workspace_lints(manifest) {
        problem(1, "no `[lints] workspace = true`");
    }
    if package.enables_failpoints {
        problem(1, "failpoints must not be part of a default build");
    }
    if package.is_product() && !has_readme {
        problem(1, "no README.md in the directory of the package");
    }
    if package.is_product() && package.has_library && package.examples == 0 {
        problem(1, "no example: add one to examples/ that shows how to use the crate alone");
    }
    for dependency in package.dependencies.iter().filter(|dependency| dependency.is_internal) {
        let exact = dependency.requirement.starts_with('=');
        // Dependencies of tests may have no version, so that crates whose tests need each other can be
        // published.
        if !exact && (dependency.is_normal || dependency.requirement != "*") {
            let text = format!(
                "{} is required as {:?}; crates of this workspace must be required as `=version`",
                dependency.name, dependency.requirement
            );
            problem(line_of(manifest, &dependency.name), &text);
        }
    }
    problems
}

fn uses_workspace_lints(manifest: &str) -> bool {
    let mut lines = manifest.lines().map(str::trim).skip_while(|line| *line != "[lints]").skip(1);
    lines.find(|line| !line.is_empty()).is_some_and(|line| line.replace(' ', "") == "workspace=true")
}

/// Returns the number of the line that begins with `dependency`, or 1.
fn line_of(manifest: &str, dependency: &str) -> usize {
    manifest.lines().position(|line| line.trim_start().starts_with(dependency)).map_or(1, |index| index + 1)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::tidy::packages::Dependency;

    const GOOD: &str = "[package]\nname = \"etcd-wal\"\n[dependencies]\netcd-proto.workspace = true\n\n[lints]\nworkspace = true\n";

    fn package(requirement: &str, is_normal: bool) -> Package {
        Package {
            name: "etcd-wal".into(),
            description: Some("A log".into()),
            place: "crates/etcd-wal".into(),
            manifest: "/w/crates/etcd-wal/Cargo.toml".into(),
            dependencies: vec![Dependency {
                name: "etcd-proto".into(),
                requirement: requirement.into(),
                is_normal,
                is_internal: true,
            }],
            has_library: true,
            examples: 1,
            enables_failpoints: false,
        }
    }

    #[test]
    fn a_good_package_has_no_problem() {
        assert_eq!(check_package(&package("=0.1.0", true), GOOD, true), []);
        assert_eq!(check_package(&package("*", false), GOOD, true), []);
    }

    #[test]
    fn missing_parts_are_reported() {
        let bare =
            Package { description: None, examples: 0, enables_failpoints: true, ..package("^0.1", true) };
        let texts: Vec<_> = check_package(&bare, "[package]\netcd-proto = \"0.1\"\n", false)
            .iter()
            .map(ToString::to_string)
            .collect();
        assert_eq!(texts.len(), 6, "{texts:#?}");
        assert!(texts[0].starts_with("crates/etcd-wal/Cargo.toml:1: no description"));
        assert!(texts[5].starts_with("crates/etcd-wal/Cargo.toml:2: etcd-proto is required as \"^0.1\""));
    }

    #[test]
    fn packages_must_use_the_lints_of_the_workspace() {
        assert!(uses_workspace_lints(GOOD));
        assert!(!uses_workspace_lints("[lints.rust]\nunsafe_code = \"deny\"\n"));
        assert!(!uses_workspace_lints("[lints]\nworkspace = false\n"));
    }
}
