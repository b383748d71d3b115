//! Notifications to systemd, which a socket of this test receives.

use std::io::ErrorKind;
use std::os::unix::net::UnixDatagram;
use std::time::Duration;

use etcd_it::{Ctl, DEADLINE, Server, has_failpoints};
use etcd_testkit::{reserve_ports, wait_until};

use crate::single_member::SingleMember;

/// The time after which systemd would restart the member.
const LIMIT: Duration = Duration::from_secs(3);

struct Systemd(UnixDatagram);

impl Systemd {
    /// Returns the next notification, or `None` if there is none for this time.
    fn next(&self, limit: Duration) -> Option<String> {
        let mut text = [0; 1024];
        self.0.set_read_timeout(Some(limit)).unwrap();
        match self.0.recv(&mut text) {
            Ok(length) => Some(String::from_utf8_lossy(&text[..length]).trim_end().to_owned()),
            Err(error) if error.kind() == ErrorKind::WouldBlock => None,
            Err(error) => panic!("{error}"),
        }
    }
}

#[test]
fn a_member_whose_raft_thread_hangs_does_not_notify_the_watchdog() {
    if !has_failpoints() {
        return;
    }
    let lone = SingleMember::new();
    let socket = lone.scratch.join("systemd.sock");
    let systemd = Systemd(UnixDatagram::bind(&socket).unwrap());
    let port = reserve_ports(1).unwrap().remove(0);
    let failpoints = format!("127.0.0.1:{}", port.get());
    let variables = [
        ("NOTIFY_SOCKET", socket.to_str().unwrap()),
        ("WATCHDOG_USEC", &LIMIT.as_micros().to_string()),
        ("GOFAIL_HTTP", &failpoints),
    ];
    let mut server = Server::start_with(&lone.scratch, lone.arguments(), &variables);
    assert_eq!(systemd.next(DEADLINE).as_deref(), Some("READY=1"));
    for _ in 0..5 {
        assert_eq!(systemd.next(DEADLINE).as_deref(), Some("WATCHDOG=1"));
    }

    // The thread reaches this place when an entry is durable.
    let place = format!("http://{failpoints}/raftBeforeAdvance");
    ureq::put(&place).send("sleep(\"1h\")").unwrap();
    let _write = Ctl::ours(&[lone.spec.client_url()]).spawn(&["put", "k", "v"]);
    // Each warning replaces a notification, and there are four of them in the limit.
    let warnings = || server.stderr().matches("the raft thread makes no progress").count();
    let mut before = warnings();
    let silent = wait_until("a whole limit without a notification", DEADLINE, || {
        let now = warnings();
        while systemd.next(Duration::from_millis(1)).is_some() {
            before = warnings();
        }
        if now >= before + 4 { Ok(()) } else { Err(format!("{now} warnings, {before} of them earlier")) }
    });
    silent.unwrap();
    assert!(server.is_running());
}
