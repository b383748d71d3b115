//! Finds the programs for the tests.

use std::path::PathBuf;
use std::process::Command;
use std::sync::OnceLock;

/// Returns the server to test; see [`etcd_testkit::server_binary`].
///
/// # Panics
/// If `ETCD_BIN` is not the path of a file.
#[must_use]
pub fn server() -> PathBuf {
    etcd_testkit::server_binary().unwrap_or_else(|error| panic!("{error}"))
}

/// Returns the `etcd-discovery-service` to test: `ETCD_DISCOVERY_SERVICE_BIN`, or the file next to the
/// server.
///
/// # Panics
/// If there is none. `cargo xtask test` builds it.
#[must_use]
pub fn discovery_service() -> PathBuf {
    companion("ETCD_DISCOVERY_SERVICE_BIN", "etcd-discovery-service")
}

/// Returns the `etcdctl` of this workspace: `ETCD_CTL_BIN`, or the program beside the server.
///
/// # Panics
/// When there is none: `cargo xtask test` builds it.
#[must_use]
pub fn etcdctl() -> PathBuf {
    companion("ETCD_CTL_BIN", "etcdctl")
}

/// Returns the `etcdutl` of this workspace: `ETCD_UTL_BIN`, or the program beside the server.
///
/// # Panics
/// When there is none: `cargo xtask test` builds it.
#[must_use]
pub fn etcdutl() -> PathBuf {
    companion("ETCD_UTL_BIN", "etcdutl")
}

fn companion(variable: &str, name: &str) -> PathBuf {
    let named = std::env::var_os(variable).map(PathBuf::from);
    let path = named.unwrap_or_else(|| server().with_file_name(name));
    assert!(path.is_file(), "there is no {}; `cargo xtask test` builds it", path.display());
    path
}

/// Returns whether the server to test is Go's etcd 3.4, as in Debian.
///
/// All tests of common behaviour must pass with it too. Tests of later flags and texts, or of those that only
/// this server has, are skipped and print a line about it.
#[must_use]
pub fn is_go_3_4() -> bool {
    static IS_GO: OnceLock<bool> = OnceLock::new();
    *IS_GO.get_or_init(|| {
        let output = Command::new(server()).arg("--version").output().expect("the server runs");
        output.stdout.starts_with(b"etcd Version: 3.4.")
    })
}

/// Returns whether the server to test has failpoints. Go's etcd 3.4 has none, and neither has a release:
/// `cargo xtask dist --check` sets `ETCD_IT_NO_FAILPOINTS`. The caller must return then.
#[must_use]
#[expect(clippy::print_stderr, reason = "reports a skipped test")]
pub fn has_failpoints() -> bool {
    let has_some = !is_go_3_4() && std::env::var_os("ETCD_IT_NO_FAILPOINTS").is_none();
    if !has_some {
        eprintln!("NOT TESTED: the server was built without failpoints");
    }
    has_some
}

/// Returns the newer Go etcd that `cargo xtask peers` has fetched, for mixed clusters; `ETCD_PEER_BIN` names it. Its
/// `etcdctl` and `etcdutl` are beside it.
///
/// Returns `None` if there is none, or if the server to test is Go's etcd itself. The caller must return then. A line on
/// stderr reports the skipped test.
///
/// # Panics
/// If there is none and `CI=true`, because CI must run all tests.
#[must_use]
#[expect(clippy::print_stderr, reason = "reports a skipped test")]
pub fn peer_etcd() -> Option<PathBuf> {
    if is_go_3_4() {
        eprintln!("NOT TESTED: clusters of this server and Go's etcd");
        return None;
    }
    let found = std::env::var_os("ETCD_PEER_BIN").map(PathBuf::from).filter(|path| path.is_file());
    if found.is_none() {
        etcd_testkit::skip("there is no newer etcd; `cargo xtask peers` fetches one");
    }
    found
}
