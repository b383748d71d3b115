//! Tables of chains, names, key files and client hellos, with the verdicts of etcd 3.7.1 (Go 1.26.10).
//!
//! `openssl` creates all certificates, and is the other side of the handshakes. To check the tables themselves, set
//! `ETCD_BIN` and `ETCD_CTL_BIN` to the programs of Go's etcd 3.7.1. They must have the `GODEBUG` defaults of
//! Go 1.26; `go version -m` shows others as `DefaultGODEBUG`.

mod chains;
mod files;
mod hellos;
mod names;
mod pki;
mod probes;

use std::process::Command;
use std::sync::LazyLock;

use etcd_it::{Scratch, Server};
use etcd_testkit::Security;

use super::material::start;
use crate::single_member::SingleMember;
use pki::Files;

/// The expected result of a handshake.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Verdict {
    Accepted,
    /// Refused with an alert. The reason in the log contains the text.
    Refused(&'static str),
    /// Go's etcd accepts it. This server refuses it on purpose, and its reason contains the text.
    Stricter(&'static str),
}

impl Verdict {
    /// Returns the reason for which the program under test must refuse, if it must.
    fn reason(self) -> Option<&'static str> {
        match self {
            Self::Refused(reason) => Some(reason),
            Self::Stricter(reason) if !is_go() => Some(reason),
            _ => None,
        }
    }
}

/// Returns whether Go's etcd is under test.
fn is_go() -> bool {
    static IS_GO: LazyLock<bool> = LazyLock::new(|| {
        let output = Command::new(etcd_it::server()).arg("--version").output().unwrap();
        String::from_utf8_lossy(&output.stdout).contains("Go Version")
    });
    *IS_GO
}

/// Returns whether the tables apply, and `openssl` is installed.
fn can_run() -> bool {
    if etcd_it::is_go_3_4() {
        eprintln!("NOT TESTED: the rules of Go 1.26");
        return false;
    }
    etcd_it::foreign("openssl").is_some()
}

/// Returns the flags with which both ports use the certificate `own`, and trust the file `trusted`.
fn port_flags(own: &Files, trusted: &str) -> Vec<String> {
    let flags = ["", "peer-"].map(|port| {
        [
            format!("--{port}cert-file={}", own.chain),
            format!("--{port}key-file={}", own.key),
            format!("--{port}trusted-ca-file={trusted}"),
            format!("--{port}client-cert-auth"),
        ]
    });
    flags.concat()
}

/// Returns a member with https URLs, which is not started yet.
fn secure_lone() -> SingleMember {
    let mut lone = SingleMember::new();
    // The flags for certificates replace the automatic ones.
    lone.spec.security = Security::Auto;
    lone
}

/// Starts a member whose ports both use the certificate `own`, and trust the file `trusted`.
fn start_member(own: &Files, trusted: &str, more: &[&str]) -> (SingleMember, Server) {
    let lone = secure_lone();
    let flags = port_flags(own, trusted);
    let flags: Vec<&str> = flags.iter().map(String::as_str).chain(more.iter().copied()).collect();
    let server = start(&lone, &flags);
    (lone, server)
}

/// Writes one file with the trusted certificates of all chains.
fn bundle<'a>(scratch: &Scratch, all: impl IntoIterator<Item = &'a Files>) -> String {
    let texts: Vec<String> = all.into_iter().map(|files| pki::read(&files.trusted)).collect();
    std::fs::write(scratch.join("bundle.pem"), texts.concat()).unwrap();
    scratch.text("bundle.pem")
}

/// Collects the cases with a wrong result, so that one run shows all of them.
#[derive(Default)]
struct Mismatches(Vec<String>);

impl Mismatches {
    fn note(&mut self, case: &str, outcome: Result<(), String>) {
        self.0.extend(outcome.err().map(|error| format!("{case}: {error}")));
    }

    fn assert_none(self) {
        assert!(self.0.is_empty(), "{} wrong:\n{}", self.0.len(), self.0.join("\n"));
    }
}
