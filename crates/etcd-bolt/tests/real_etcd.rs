//! Reads snapshots of a real etcd and writes them again. etcd's own tools must find no difference.
//!
//! The tests need the programs `etcd` and `etcdctl` of etcd 3.4 (later versions restore with `etcdutl`). If
//! they are missing, the tests print a message and pass, or fail if `CI` is `true`.
#![allow(clippy::unwrap_used, reason = "a test fails by panicking, in its helpers too")]

mod common;

use std::fs::{self, File};
use std::io::Write as _;
use std::net::TcpListener;
use std::path::Path;
use std::process::{Child, Command, Stdio};
use std::time::{Duration, Instant};

use common::{read, write};
use etcd_bolt::Database;
use etcd_testkit::foreign;

/// A running etcd. It is killed when this is dropped.
struct Etcd {
    child: Child,
    endpoint: String,
}

impl Etcd {
    /// Starts etcd on free ports, with a new or restored data directory.
    fn start(directory: &Path) -> Self {
        let sockets = [(); 2].map(|()| TcpListener::bind("127.0.0.1:0").unwrap());
        let [client, peer] =
            sockets.map(|socket| format!("http://127.0.0.1:{}", socket.local_addr().unwrap().port()));
        let child = Command::new(foreign("etcd").unwrap())
            .args(["--listen-client-urls", &client, "--advertise-client-urls", &client])
            .args(["--listen-peer-urls", &peer, "--data-dir"])
            .arg(directory)
            .stdout(Stdio::null())
            .stderr(File::create(directory.with_extension("log")).unwrap())
            .spawn()
            .unwrap();
        let etcd = Self { child, endpoint: client };
        let deadline = Instant::now() + Duration::from_secs(60);
        while !etcd.command(&["endpoint", "health"]).output().unwrap().status.success() {
            let log = || fs::read_to_string(directory.with_extension("log")).unwrap_or_default();
            assert!(Instant::now() < deadline, "etcd did not start: {}", log());
        }
        etcd
    }

    fn command(&self, arguments: &[&str]) -> Command {
        let mut command = etcdctl(arguments);
        command.env("ETCDCTL_ENDPOINTS", &self.endpoint);
        command
    }

    fn put(&self, key: &str, value: &[u8]) {
        let mut child =
            self.command(&["put", key]).stdin(Stdio::piped()).stdout(Stdio::null()).spawn().unwrap();
        child.stdin.take().unwrap().write_all(value).unwrap();
        assert!(child.wait().unwrap().success());
    }
}

impl Drop for Etcd {
    fn drop(&mut self) {
        let _ = self.child.kill();
        let _ = self.child.wait();
    }
}

fn etcdctl(arguments: &[&str]) -> Command {
    let mut command = Command::new(foreign("etcdctl").unwrap());
    command.env("ETCDCTL_API", "3").args(arguments);
    command
}

fn output(mut command: Command) -> String {
    let output = command.output().unwrap();
    assert!(output.status.success(), "{command:?}: {}", String::from_utf8_lossy(&output.stderr));
    String::from_utf8(output.stdout).unwrap()
}

/// Returns the hash, the revision and the number of rows. `etcdctl` also checks all pages.
fn status(file: &Path) -> String {
    let text = output(etcdctl(&["snapshot", "status", file.to_str().unwrap()]));
    text.rsplit_once(',').expect("the size comes last").0.to_owned()
}

fn is_installed() -> bool {
    foreign("etcd").and_then(|_| foreign("etcdctl")).is_some()
}

#[test]
fn a_copied_snapshot_can_be_restored() {
    if !is_installed() {
        return;
    }
    let temporary = tempfile::tempdir().unwrap();
    let place = |name: &str| temporary.path().join(name);
    let etcd = Etcd::start(&place("first"));
    for number in 0..8 {
        etcd.put(&format!("key{number}"), &vec![b'a' + number; 7_usize.pow(u32::from(number))]);
    }
    output(etcd.command(&["del", "key3"]));
    let theirs = place("theirs.db");
    output(etcd.command(&["snapshot", "save", theirs.to_str().unwrap()]));
    drop(etcd);

    // The file of the stopped member is longer than its database and has free pages.
    for file in [theirs.clone(), place("first/member/snap/db")] {
        let database = Database::open(File::open(&file).unwrap()).unwrap();
        database.verify().unwrap();
        let rows = read(&database).unwrap();
        assert_eq!(rows[&b"key"[..]].len(), 9, "{}", file.display());
        fs::write(place("ours.db"), write(&rows)).unwrap();
        assert_eq!(status(&place("ours.db")), status(&file));
    }

    let ours = place("ours.db");
    let restore = ["snapshot", "restore", ours.to_str().unwrap(), "--skip-hash-check", "--data-dir"];
    let mut command = etcdctl(&restore);
    command.arg(place("second"));
    output(command);
    let etcd = Etcd::start(&place("second"));
    let value = output(etcd.command(&["get", "--print-value-only", "key7"]));
    assert_eq!(value.trim_end(), "h".repeat(7_usize.pow(7)));
    assert_eq!(output(etcd.command(&["get", "key3"])), "");
    // The compaction deletes rows from pages that this crate has written.
    output(etcd.command(&["compaction", "--physical", "10"]));
    output(etcd.command(&["endpoint", "health"]));
}
