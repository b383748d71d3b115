//! Installs the packages with the real dpkg, over Debian's real packages, in a throw-away copy of this system.

use etcd_testkit::server_binary;

use super::*;
use crate::{paths, peers};

/// Returns `false` if the test must be skipped, which CI does not allow.
fn has(what: &str, is_there: bool) -> bool {
    if !is_there {
        etcd_testkit::skip(&format!("this test needs {what}"));
    }
    is_there
}

/// Runs a script on a host with Debian's etcd 3.4. `$server` and `$client` are the packages of this repository.
fn check(script: &str) {
    let succeeds = |script| Command::new("sh").args(["-c", script]).output().unwrap().status.success();
    let is_ready = succeeds("unshare --mount ip -V && dpkg-query --show etcd-server | grep -F '\t3.4.'");
    if !has("root, ip, and Debian's etcd-server 3.4", is_ready) {
        return;
    }
    let directory = tempfile::tempdir().unwrap();
    let [release, layout, packages, empty] = ["release", "layout", "packages", "empty"].map(|name| {
        let path = directory.path().join(name);
        fs::create_dir(&path).unwrap();
        path
    });
    let programs = server_binary().unwrap().canonicalize().unwrap().parent().unwrap().to_owned();
    fill(&release, &programs);
    let built =
        build(&release, &layout, &packages, "0.1.0", "test <root@localhost>", Compression(0)).unwrap();
    let mut script =
        format!("{}\nserver={:?} client={:?}\n{script}", include_str!("host.sh"), built[0], built[1]);
    if let Some(package) = newer_package() {
        let copy = packages.join("debian.deb");
        fs::copy(package, &copy).unwrap();
        script.insert_str(0, &format!("debian={copy:?}\n"));
    }
    let mut command = Command::new("unshare");
    command.args([
        "--mount",
        "--net",
        "--pid",
        "--kill-child",
        "sh",
        "-c",
        include_str!("scratch_root.sh"),
        "sh",
    ]);
    let output = command.arg(empty).arg(script).args([packages, programs]).output().unwrap();
    let text =
        [output.stdout, output.stderr].map(|text| String::from_utf8_lossy(&text).into_owned()).concat();
    assert!(output.status.success(), "{text}");
}

/// Creates the files of a release. Its programs only start the real ones, which are too large to pack in a test.
fn fill(release: &Path, programs: &Path) {
    copy(&paths::root().join("deploy"), &release.join("deploy")).unwrap();
    let sources = PACKAGES.iter().flat_map(|package| package.files).map(|(from, _)| *from);
    for name in sources.chain(["LICENSE", "DEPENDENCIES.txt", "CHANGELOG.md"]) {
        let path = release.join(name);
        if name.starts_with("completions/") {
            fs::create_dir_all(path).unwrap();
        } else if !path.exists() {
            fs::create_dir_all(path.parent().unwrap()).unwrap();
            fs::write(&path, format!("#!/bin/sh\nexec {:?} \"$@\"\n", programs.join(name))).unwrap();
            fs::set_permissions(&path, fs::Permissions::from_mode(0o755)).unwrap();
        }
    }
}

/// Returns Debian's package of etcd 3.5, which `cargo xtask peers` has fetched.
fn newer_package() -> Option<PathBuf> {
    let server = PathBuf::from(std::env::var_os("ETCD_PEER_BIN")?);
    Some(server.ancestors().nth(3)?.join(peers::SERVER_PACKAGE)).filter(|path| path.is_file())
}

fn check_with_3_5(script: &str) {
    if has("`cargo xtask peers`", newer_package().is_some()) {
        check(&format!("dpkg --install $debian\n{script}"));
    }
}

/// apt removes the old package first. dpkg does both in one step.
#[test]
fn a_member_of_debians_3_5_is_taken_over_and_survives_the_purge() {
    for (removal, data) in [("dpkg --remove etcd-server", "/var/lib/etcd/default"), ("", "/srv/etcd")] {
        check_with_3_5(&format!(
            r#"install -d -o etcd {data}
            if [ {data} = /srv/etcd ]; then start_with 'ETCD_DATA_DIR="{data}"'; else start_with; fi
            {removal}
            dpkg --install $client $server
            has_data
            is_converted {data}
            grep -x ProtectSystem=no /etc/systemd/system/etcd.service.d/*.conf
            dpkg --purge etcd-server etcd-client
            restart
            has_data"#
        ));
    }
}

#[test]
fn debians_3_5_can_be_installed_again() {
    check_with_3_5(
        "start_with
        dpkg --install $client $server
        has_data
        ctl put later yes
        systemctl stop etcd.service
        etcdutl convert --to=go --data-dir=/var/lib/etcd/default
        dpkg --remove etcd-rs-server
        dpkg --install $debian
        dpkg --purge etcd-rs-server
        restart
        has_data
        ctl get later | grep yes
        etcd --version | grep ' 3.5.'",
    );
}

#[test]
fn the_installation_stops_if_the_member_cannot_be_converted() {
    check_with_3_5(
        "start_with ETCD_ENABLE_V2=true
        ETCDCTL_API=2 etcdctl --endpoints=http://127.0.0.1:2479 --total-timeout=60s set old 1
        fails_with 'keys of the v2 API' dpkg --install $client $server
        [ ! -f /run/etcd.pid ]
        dpkg --purge etcd-server
        etcdutl convert --to=rust --data-dir=/var/lib/etcd/default
        dpkg --configure etcd-rs-server
        has_data",
    );
}

/// The package of 3.4 also deletes the user and the settings when it is purged.
#[test]
fn a_member_of_debians_3_4_is_only_taken_over_after_a_conversion() {
    check(
        "start_with
        fails_with 'has data of etcd 3.4.' dpkg --install $server
        dpkg-query --status etcd-server | grep ' ok installed'
        restart
        has_data
        systemctl stop etcd.service
        dpkg --install $client
        etcdutl convert --to=rust --data-dir=/var/lib/etcd/default

        mkdir -p /etc/etcd
        echo ETCD_DATA_DIR=/var/lib/etcd/data >/etc/etcd/etcd.env
        fails_with 'would start without the data' dpkg --install $server
        rm /etc/etcd/etcd.env
        dpkg --install $server
        has_data
        dpkg --purge etcd-server
        restart
        has_data
        dpkg --purge etcd-rs-server
        is_converted /var/lib/etcd/default",
    );
}

#[test]
fn a_new_host_gets_the_user_and_no_running_service() {
    check(
        "dpkg --purge etcd-server etcd-client
        rm -f /etc/systemd/system/multi-user.target.wants/etcd.service
        dpkg --install $client $server
        getent passwd etcd
        [ ! -e /run/etcd.pid ]
        [ ! -e /etc/systemd/system/etcd.service.d ]",
    );
}
