//! Makes Debian packages of a release.

use std::fs;
use std::os::unix::fs::PermissionsExt as _;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};

use anyhow::Context as _;

use super::Compression;
use super::stage::copy;
use crate::steps::check;

/// One package: its name, its fields, and the files that it has.
struct Package {
    name: &'static str,
    about: &'static str,
    /// Fields of the control file.
    fields: &'static [&'static str],
    /// Pairs of a source (in the release directory) and a destination (below the system's root).
    files: &'static [(&'static str, &'static str)],
    /// Scripts that run when the package is installed or removed.
    scripts: &'static [(&'static str, &'static str)],
}

/// Returns a script of the server's package, after the functions that all of them have.
macro_rules! server_script {
    ($name:literal) => {
        ($name, concat!(include_str!("debian/common.sh"), include_str!(concat!("debian/", $name, ".sh"))))
    };
}

const INSTALL_SERVICE: &str = "#!/bin/sh
set -e
[ ! -d /run/systemd/system ] || systemctl daemon-reload
";

const REMOVE_SERVICE: &str = "#!/bin/sh
set -e
if [ \"$1\" = remove ] && [ -d /run/systemd/system ]; then
    systemctl disable --now etcd-discovery-service.service
fi
";

const PACKAGES: [Package; 3] = [
    Package {
        name: "etcd-rs-server",
        about: "distributed key-value store: server",
        fields: &[
            "Depends: adduser, etcd-rs-client",
            "Provides: etcd-server",
            "Conflicts: etcd-server",
            "Replaces: etcd-server",
        ],
        files: &[
            ("etcd", "usr/bin/etcd"),
            ("man/etcd.1", "usr/share/man/man1/etcd.1"),
            ("deploy/systemd/etcd.service", "lib/systemd/system/etcd.service"),
            // See `restore_unit` in the script `postinst`.
            ("deploy/systemd/etcd.service", "usr/share/etcd-rs-server/etcd.service"),
            ("deploy/systemd/etcd-backup.service", "lib/systemd/system/etcd-backup.service"),
            ("deploy/systemd/etcd-backup.timer", "lib/systemd/system/etcd-backup.timer"),
            ("docs", "usr/share/doc/etcd-rs-server/docs"),
            ("deploy", "usr/share/doc/etcd-rs-server/deploy"),
        ],
        scripts: &[
            server_script!("preinst"),
            server_script!("postinst"),
            server_script!("prerm"),
            server_script!("postrm"),
        ],
    },
    Package {
        name: "etcd-rs-client",
        about: "distributed key-value store: command-line tools",
        // Debian has `etcdutl` in the package of the server.
        fields: &["Provides: etcd-client", "Conflicts: etcd-client", "Replaces: etcd-client, etcd-server"],
        files: &[
            ("etcdctl", "usr/bin/etcdctl"),
            ("etcdutl", "usr/bin/etcdutl"),
            ("man/etcdctl.1", "usr/share/man/man1/etcdctl.1"),
            ("man/etcdutl.1", "usr/share/man/man1/etcdutl.1"),
            ("completions/bash", "usr/share/bash-completion/completions"),
            ("completions/zsh", "usr/share/zsh/vendor-completions"),
            ("completions/fish", "usr/share/fish/vendor_completions.d"),
        ],
        scripts: &[],
    },
    Package {
        name: "etcd-rs-discovery-service",
        about: "distributed key-value store: service where new members find each other",
        fields: &["Provides: etcd-discovery", "Conflicts: etcd-discovery", "Replaces: etcd-discovery"],
        files: &[
            ("etcd-discovery-service", "usr/bin/etcd-discovery-service"),
            ("man/etcd-discovery-service.1", "usr/share/man/man1/etcd-discovery-service.1"),
            (
                "deploy/systemd/etcd-discovery-service.service",
                "lib/systemd/system/etcd-discovery-service.service",
            ),
        ],
        scripts: &[("postinst", INSTALL_SERVICE), ("prerm", REMOVE_SERVICE)],
    },
];

/// Makes all packages in `output`, and returns their paths.
pub(super) fn build(
    release: &Path,
    scratch: &Path,
    output: &Path,
    version: &str,
    maintainer: &str,
    compression: Compression,
) -> anyhow::Result<Vec<PathBuf>> {
    let architecture = if cfg!(target_arch = "aarch64") { "arm64" } else { "amd64" };
    let mut built = Vec::new();
    for package in &PACKAGES {
        let root = scratch.join(package.name);
        lay_out(package, release, &root)?;
        write_control(package, &root, version, maintainer, architecture)?;
        let path = output.join(format!("{}_{version}_{architecture}.deb", package.name));
        let mut command = Command::new("dpkg-deb");
        command.args(["--root-owner-group", &format!("-z{}", compression.0), "-Zgzip", "--build"]);
        command.arg(&root).arg(&path).stdout(Stdio::null());
        check(command).context("dpkg-deb is part of Debian; leave the packages out with --skip-debian")?;
        built.push(path);
    }
    Ok(built)
}

fn lay_out(package: &Package, release: &Path, root: &Path) -> anyhow::Result<()> {
    let documents = format!("usr/share/doc/{}", package.name);
    let copyright = [
        ("LICENSE", "copyright"),
        ("DEPENDENCIES.txt", "DEPENDENCIES.txt"),
        ("CHANGELOG.md", "CHANGELOG.md"),
    ];
    let copyright = copyright.map(|(from, to)| (from.to_owned(), format!("{documents}/{to}")));
    let files = package.files.iter().map(|(from, to)| ((*from).to_owned(), (*to).to_owned()));
    for (from, to) in files.chain(copyright) {
        let to = root.join(to);
        fs::create_dir_all(to.parent().unwrap_or(root))?;
        copy(&release.join(from), &to)?;
    }
    Ok(())
}

fn write_control(
    package: &Package,
    root: &Path,
    version: &str,
    maintainer: &str,
    architecture: &str,
) -> anyhow::Result<()> {
    let control = root.join("DEBIAN");
    fs::create_dir_all(&control)?;
    let Package { name, about, fields, .. } = package;
    let text = format!(
        "Package: {name}\nVersion: {version}\nArchitecture: {architecture}\nSection: net\nPriority: optional\n\
         Maintainer: {maintainer}\n{}{}Description: {about}\n \
         etcd keeps the data that a distributed system must not lose, on several hosts at once.\n",
        fields.join("\n"),
        if fields.is_empty() { "" } else { "\n" },
    );
    fs::write(control.join("control"), text)?;
    for (name, script) in package.scripts {
        let path = control.join(name);
        fs::write(&path, script)?;
        fs::set_permissions(&path, fs::Permissions::from_mode(0o755))?;
    }
    Ok(())
}

#[cfg(test)]
mod tests;
