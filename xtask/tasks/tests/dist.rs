//! Tests `cargo xtask dist` with the programs of the other tests. They are not static, and not compressed: that would take
//! minutes.
#![expect(clippy::unwrap_used, reason = "a test")]

use std::collections::BTreeSet;
use std::path::Path;
use std::process::Command;

use etcd_testkit::server_binary;

/// Runs a program that must succeed, and returns its output.
fn output(program: &str, arguments: &[&str], directory: &Path) -> String {
    let output = Command::new(program).args(arguments).current_dir(directory).output().unwrap();
    assert!(output.status.success(), "{program} {arguments:?}: {}", String::from_utf8_lossy(&output.stderr));
    String::from_utf8(output.stdout).unwrap()
}

#[test]
fn a_release_has_all_files() {
    let Some(_packer) = etcd_testkit::foreign("dpkg-deb") else { return };
    let binaries = server_binary().unwrap().parent().unwrap().to_owned();
    let directory = tempfile::tempdir().unwrap();
    let place = directory.path().to_str().unwrap();
    let options = ["dist", "--output", place, "--compression=0", "--binaries", binaries.to_str().unwrap()];
    let printed = output(env!("CARGO_BIN_EXE_xtask-tasks"), &options, directory.path());
    assert_eq!(printed.lines().count(), 5, "an archive, three packages, and the checksums: {printed}");
    output("sha256sum", &["--check", "--strict", "SHA256SUMS"], directory.path());

    let find = |end: &str| {
        let files = std::fs::read_dir(directory.path()).unwrap().map(|file| file.unwrap().file_name());
        let found = files.map(|name| name.into_string().unwrap()).find(|name| name.contains(end));
        found.unwrap_or_else(|| panic!("there is no {end}"))
    };
    let archive = output("tar", &["--list", "--file", &find(".tar.gz")], directory.path());
    let files: BTreeSet<&str> = archive.lines().filter_map(|line| Some(line.split_once('/')?.1)).collect();
    for file in [
        "etcd",
        "etcdctl",
        "etcdutl",
        "etcd-discovery-service",
        "man/etcd.1",
        "man/etcd-discovery-service.1",
        "completions/bash/etcdctl",
        "completions/zsh/_etcdutl",
        "deploy/docker/Dockerfile",
        "deploy/systemd/etcd.service",
        "docs/clustering.md",
        "DEPENDENCIES.txt",
        "LICENSE",
    ] {
        assert!(files.contains(file), "{file} is missing: {files:?}");
    }
    let release = find(".tar.gz").replace(".tar.gz", "");
    let read = |file: &str| std::fs::read_to_string(directory.path().join(&release).join(file)).unwrap();
    // The release contains all files that the image copies.
    let image = read("deploy/docker/Dockerfile");
    let copied = image.lines().find_map(|line| line.strip_prefix("COPY ")).unwrap();
    let programs: Vec<&str> = copied.split(' ').take_while(|word| !word.starts_with('/')).collect();
    assert!(programs.len() == 3 && programs.iter().all(|program| files.contains(program)), "{programs:?}");
    let page = read("man/etcdctl.1");
    assert!(page.contains(".SH etcdctl member add") && page.contains("\\-\\-learner"), "{page}");
    assert!(read("DEPENDENCIES.txt").contains("\nredb 4."));

    let server = output("dpkg-deb", &["--contents", &find("server")], directory.path());
    for file in ["./usr/bin/etcd\n", "./lib/systemd/system/etcd.service\n", "/deploy/systemd/etcd.env\n"] {
        assert!(server.contains(file), "{file} is missing: {server}");
    }
    output("dpkg-deb", &["--info", &find("client")], directory.path());
}
