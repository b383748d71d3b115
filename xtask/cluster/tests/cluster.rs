//! Tests `cargo xtask cluster` with each kind of bootstrap: `up`, `status`, `stop`, `start`, `wipe`, `down`. Nothing
//! must be left.
#![expect(clippy::unwrap_used, clippy::print_stderr, reason = "a test")]

use std::path::PathBuf;
use std::process::{Command, Output};
use std::time::Duration;

use etcd_testkit::{ReservedPort, reserve_ports, server_binary, wait_until};
use tempfile::TempDir;

const DEADLINE: Duration = Duration::from_secs(60);

/// The ports of five members: their base ports differ by 10, and each uses two ports.
const OFFSETS: [u16; 10] = [0, 1, 10, 11, 20, 21, 30, 31, 40, 41];

/// A directory for a cluster, and its ports.
struct Place {
    directory: TempDir,
    base_port: u16,
    _ports: Vec<ReservedPort>,
}

impl Place {
    fn new() -> Self {
        let ports = reserve_ports(100).unwrap();
        let has = |port: u16| ports.iter().any(|ours| ours.get() == port);
        let base =
            ports.iter().map(ReservedPort::get).find(|base| OFFSETS.iter().all(|more| has(base + more)));
        Self { directory: tempfile::tempdir().unwrap(), base_port: base.unwrap(), _ports: ports }
    }

    fn data(&self) -> PathBuf {
        self.directory.path().join("cluster")
    }

    /// `cargo xtask cluster <words>`.
    fn cluster(&self, words: &[&str]) -> Output {
        Command::new(env!("CARGO_BIN_EXE_xtask-cluster"))
            .arg("cluster")
            .arg("--data")
            .arg(self.data())
            .args(words)
            .env("ETCD_BIN", server_binary().unwrap())
            .output()
            .unwrap()
    }

    /// Returns the command lines that contain the directory.
    fn processes(&self) -> Vec<String> {
        let mut found = Vec::new();
        for entry in std::fs::read_dir("/proc").unwrap() {
            // The process may have ended since.
            let words = std::fs::read(entry.unwrap().path().join("cmdline")).unwrap_or_default();
            let words = String::from_utf8_lossy(&words).replace('\0', " ");
            if words.contains(&self.data().display().to_string()) {
                found.push(words);
            }
        }
        found
    }

    /// Runs a command like [`Place::cluster`], checks that it succeeds and returns its output.
    fn ok(&self, words: &[&str]) -> String {
        let output = self.cluster(words);
        let printed = String::from_utf8_lossy(&output.stdout).into_owned();
        assert!(output.status.success(), "{words:?}: {printed}{}", String::from_utf8_lossy(&output.stderr));
        printed
    }
}

impl Drop for Place {
    fn drop(&mut self) {
        // Also after a failed check, because members keep running after xtask has exited.
        let _stopped = self.cluster(&["down", "--purge"]);
    }
}

fn is_go_3_4() -> bool {
    let output = Command::new(server_binary().unwrap()).arg("--version").output().unwrap();
    output.stdout.starts_with(b"etcd Version: 3.4.")
}

/// Returns the id of a member in a printed table.
fn id_in<'a>(printed: &'a str, name: &str) -> &'a str {
    let row = printed.lines().find(|line| line.starts_with(name)).unwrap();
    row.split_whitespace().nth(1).unwrap()
}

fn up_and_down(bootstrap: &str, tls: &str, expected: &str) {
    if is_go_3_4() {
        eprintln!("NOT TESTED: cluster up: the binary is a Go etcd");
        return;
    }
    let place = Place::new();
    let port = place.base_port.to_string();
    let up = ["up", "--bootstrap", bootstrap, "--tls", tls, "--base-port", &port, "--timeout", "300"];
    let printed = place.ok(&up);
    assert!(printed.contains(expected), "{expected:?} is not in:\n{printed}");
    let scheme = if tls == "off" { "http" } else { "https" };
    for text in [
        format!("{scheme}://127.0.0.1:{port} "),
        "leader".to_owned(),
        "follower".to_owned(),
        format!("cluster --data {} kill leader", place.data().display()),
    ] {
        assert!(printed.contains(&text), "{text:?} is not in:\n{printed}");
    }
    // For a moment, a slow member may be shown as not answering.
    let settled = wait_until("a leader and two followers", DEADLINE, || {
        let status = place.cluster(&["status"]);
        let printed = String::from_utf8_lossy(&status.stdout).into_owned();
        if status.status.success() && printed.matches("follower").count() == 2 {
            Ok(())
        } else {
            Err(printed)
        }
    });
    settled.unwrap();
    // Members with a log do not use discovery.
    place.ok(&["stop", "infra1"]);
    place.ok(&["start", "infra1"]);
    assert!(place.ok(&up).contains("is already running"));
    // A member without a log gets the list of members instead.
    assert_ne!(id_in(&place.ok(&["wipe", "infra1"]), "infra1"), id_in(&printed, "infra1"));

    // The discovery services have stopped.
    assert_eq!(place.processes().len(), 3, "{:?}", place.processes());
    let down = place.ok(&["down", "--purge"]);
    assert_eq!(down.matches("stopped infra").count(), 3, "{down}");
    assert!(!place.data().exists());
    assert_eq!(place.processes(), [""; 0]);
}

#[test]
fn the_commands_of_the_readme_work() {
    if is_go_3_4() {
        eprintln!("NOT TESTED: cluster wipe and resize: the binary is a Go etcd");
        return;
    }
    let readme = include_str!("../../../README.md");
    let commands = readme.lines().filter_map(|line| line.strip_prefix("cargo xtask cluster "));
    let place = Place::new();
    let port = place.base_port.to_string();
    let mut processes = Vec::new();
    for command in commands {
        let words: Vec<_> = command.split_whitespace().take_while(|word| *word != "#").collect();
        match words[..] {
            ["up"] => drop(place.ok(&["up", "--base-port", &port, "--timeout", "300"])),
            ["status"] => assert_eq!(place.cluster(&words).status.code(), Some(1), "a member is down"),
            _ => drop(place.ok(&words)),
        }
        processes.push(format!("{} {}", words[0], place.processes().len()));
    }
    assert_eq!(
        processes,
        ["up 3", "kill 2", "status 2", "start 3", "wipe 3", "resize 5", "resize 3", "down 0"]
    );
    assert!(!place.data().exists());
}

#[test]
fn with_a_static_list() {
    up_and_down("static", "off", "infra2");
}

#[test]
fn through_a_discovery_service() {
    up_and_down("discovery", "off", "members register with a discovery service: http://127.0.0.1:");
}

#[test]
fn through_discovery_over_grpc() {
    up_and_down("discovery-v3", "off", "members register with an etcd: 127.0.0.1:");
}

#[test]
fn through_dns() {
    up_and_down(
        "dns",
        "off",
        "members look up _etcd-server._tcp.cluster.example.com at the name server 127.0.0.1:",
    );
}

#[test]
fn through_dns_with_certificates() {
    up_and_down("dns", "self-signed", "members look up _etcd-server-ssl._tcp.cluster.example.com");
}

#[test]
fn through_a_discovery_service_with_automatic_certificates() {
    up_and_down("discovery", "auto", "members register with a discovery service: http://127.0.0.1:");
}
