//! Flags that need a service of the operating system.

use std::os::unix::net::UnixDatagram;
use std::path::Path;
use std::process::Command;

use etcd_it::{DEADLINE, Server, is_go_3_4, server};
use etcd_testkit::wait_until;

use crate::single_member::SingleMember;

const READY: &str = "ready to serve client requests";

/// The result depends on the resource limits of the user.
#[test]
fn a_member_locks_its_memory_or_names_the_limit() {
    if is_go_3_4() {
        eprintln!("NOT TESTED: --memory-mlock: 3.4 does not have it");
        return;
    }
    let lone = SingleMember::new();
    let mut server = Server::start(&lone.scratch, lone.with(&["--memory-mlock"]));
    let decided = wait_until("the member to serve or to end", DEADLINE, || {
        let output = server.output();
        if output.contains(READY) || !server.is_running() { Ok(()) } else { Err(output) }
    });
    decided.unwrap();
    if server.is_running() {
        let status = std::fs::read_to_string(format!("/proc/{}/status", server.id().pid)).unwrap();
        let locked = status.lines().find_map(|line| line.strip_prefix("VmLck:"));
        assert_ne!(locked.unwrap().trim(), "0 kB");
    } else {
        eprintln!("NOT TESTED: locked memory: the system refuses it");
        let ended = server.wait();
        assert!(ended.code == Some(1) && ended.stderr.contains("LimitMEMLOCK=infinity"), "{ended:?}");
    }
}

/// The socket of the journal has a fixed path, so the member gets its own `/run`.
#[test]
fn the_log_goes_to_the_journal() {
    const MOUNT: &str = "mount -t tmpfs none /run && mkdir -p /run/systemd/journal";
    let trial = Command::new("unshare").args(["-rm", "sh", "-c", MOUNT]).output();
    if is_go_3_4() {
        eprintln!("NOT TESTED: the journal: it needs this server");
        return;
    }
    if !trial.is_ok_and(|output| output.status.success()) {
        return etcd_it::skip("mount namespaces cannot be created");
    }
    let lone = SingleMember::new();
    let journal = UnixDatagram::bind(lone.scratch.join("socket")).unwrap();
    journal.set_read_timeout(Some(DEADLINE)).unwrap();
    let script = format!(r#"{MOUNT} && ln -s "$PWD/socket" /run/systemd/journal && exec "$0" "$@""#);
    let shell = ["-rm", "sh", "-c", &script, server().to_str().unwrap()].map(str::to_owned);
    let arguments = shell.into_iter().chain(lone.with(&["--log-outputs=systemd/journal"]));
    let member = Server::start_program(Path::new("unshare"), &lone.scratch, arguments, &[]);
    let (mut buffer, mut record) = (vec![0; 1 << 16], String::new());
    while !record.contains(READY) {
        let length = journal.recv(&mut buffer).unwrap_or_else(|error| panic!("{error}\n{}", member.output()));
        record = String::from_utf8_lossy(&buffer[..length]).into_owned();
    }
    for field in ["PRIORITY", "\nSYSLOG_IDENTIFIER", "\nMEMBER_ID"] {
        assert!(record.contains(field), "{record:?}");
    }
    assert!(!member.output().contains(READY), "the journal is the only output");
}
