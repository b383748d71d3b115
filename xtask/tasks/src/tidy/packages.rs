//! The packages of the workspace, from `cargo metadata`.

use std::path::{Path, PathBuf};

use anyhow::Context as _;
use cargo_metadata::{DependencyKind, Metadata, Target};

/// One package of the workspace.
#[derive(Debug, Clone)]
pub(super) struct Package {
    pub(super) name: String,
    pub(super) description: Option<String>,
    /// Its directory, relative to the root of the workspace: `crates/etcd-wal`, `xtask`.
    pub(super) place: String,
    pub(super) manifest: PathBuf,
    pub(super) dependencies: Vec<Dependency>,
    pub(super) has_library: bool,
    pub(super) examples: usize,
    /// A build without any option contains failpoints because of this package.
    pub(super) enables_failpoints: bool,
}

/// One dependency of a package.
#[derive(Debug, Clone)]
pub(super) struct Dependency {
    pub(super) name: String,
    /// Version requirement, such as `=0.1.0` or `*`.
    pub(super) requirement: String,
    /// Not only used by tests or build scripts.
    pub(super) is_normal: bool,
    /// Part of this workspace.
    pub(super) is_internal: bool,
}

impl Package {
    pub(super) fn directory(&self) -> &Path {
        self.manifest.parent().unwrap_or(&self.manifest)
    }

    /// Returns whether this is a crate of the product, not a tool or a test.
    pub(super) fn is_product(&self) -> bool {
        self.place.starts_with("crates/")
    }
}

pub(super) fn parse(metadata: &Metadata) -> anyhow::Result<Vec<Package>> {
    let parse = |package: &cargo_metadata::Package| {
        let place =
            package.manifest_path.parent().and_then(|path| path.strip_prefix(&metadata.workspace_root).ok());
        let defaults = package.features.get("default").map(Vec::as_slice).unwrap_or_default();
        Ok(Package {
            name: package.name.to_string(),
            description: package.description.clone(),
            place: place
                .with_context(|| format!("{} is outside of the workspace", package.name))?
                .to_string(),
            manifest: package.manifest_path.clone().into(),
            dependencies: package.dependencies.iter().map(Dependency::from).collect(),
            has_library: package.targets.iter().any(Target::is_lib),
            examples: package.targets.iter().filter(|target| target.is_example()).count(),
            enables_failpoints: enables_failpoints(defaults, &package.dependencies),
        })
    };
    metadata.packages.iter().map(parse).collect()
}

/// Looks for `failpoints` in the default features, and in the features that normal dependencies ask for.
fn enables_failpoints(defaults: &[String], dependencies: &[cargo_metadata::Dependency]) -> bool {
    let always = dependencies.iter().filter(|used| used.kind == DependencyKind::Normal && !used.optional);
    always.flat_map(|used| &used.features).chain(defaults).any(|name| name.ends_with("failpoints"))
}

impl From<&cargo_metadata::Dependency> for Dependency {
    fn from(dependency: &cargo_metadata::Dependency) -> Self {
        Self {
            name: dependency.name.clone(),
            requirement: dependency.req.to_string(),
            is_normal: dependency.kind == DependencyKind::Normal,
            is_internal: dependency.path.is_some(),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn failpoints_that_are_always_on_are_found() {
        let mut dependency = crate::metadata::read().unwrap().packages[0].dependencies[0].clone();
        dependency.features = vec!["failpoints".to_owned()];
        for (kind, optional, expected) in [
            (DependencyKind::Normal, false, true),
            (DependencyKind::Normal, true, false),
            (DependencyKind::Development, false, false),
        ] {
            (dependency.kind, dependency.optional) = (kind, optional);
            assert_eq!(
                enables_failpoints(&[], std::slice::from_ref(&dependency)),
                expected,
                "{dependency:?}"
            );
        }
        assert!(enables_failpoints(&["etcd-failpoints/failpoints".to_owned()], &[]));
    }

    #[test]
    fn a_package_with_all_kinds_of_dependencies() {
        let packages = parse(&crate::metadata::read().unwrap()).unwrap();
        let package = packages.iter().find(|package| package.place == "crates/etcd-wal").unwrap();
        assert!(package.has_library && package.is_product() && package.examples > 0);
        let kind = |name: &str| {
            let dependency = package.dependencies.iter().find(|dependency| dependency.name == name).unwrap();
            (dependency.is_normal, dependency.is_internal)
        };
        assert_eq!([kind("etcd-proto"), kind("proptest")], [(true, true), (false, false)]);
    }
}
