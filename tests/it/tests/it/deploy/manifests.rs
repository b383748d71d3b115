//! Checks the Kubernetes manifests.

use std::path::PathBuf;
use std::process::Command;

use super::{check, deployed};

#[test]
fn manifests_have_the_schema_of_kubernetes() {
    let files = std::fs::read_dir(deployed("kubernetes")).unwrap().map(|file| file.unwrap().path());
    let files: Vec<PathBuf> = files.collect();
    assert!(!files.is_empty());
    check_schema(&files);
}

/// Checks that files only have objects of Kubernetes itself, without unknown fields.
pub(super) fn check_schema(files: &[PathBuf]) {
    let Some(python) = validator() else { return };
    check(Command::new(python).args(["-m", "kubernetes_validate", "--strict"]).args(files));
}

/// Returns a Python interpreter with the package `kubernetes-validate`, which contains the schemas.
fn validator() -> Option<PathBuf> {
    let python = etcd_it::foreign("python3")?;
    let has_package =
        Command::new(&python).args(["-c", "import kubernetes_validate"]).output().unwrap().status;
    if has_package.success() {
        return Some(python);
    }
    etcd_it::skip("python3 has no package kubernetes-validate");
    None
}
