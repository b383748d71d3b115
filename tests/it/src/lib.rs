//! Helpers for the integration tests of the `etcd` binary.
//!
//! The tests are in `tests/it`: one binary with one module for each topic. They start real processes on
//! loopback (`etcd-testkit`) and use clients of other projects: `etcdctl` and the crate `etcd-client`.
//! Invalid requests are sent as plain gRPC with `etcd-proto`. Nothing here links the server.
//!
//! `ETCD_BIN` is the server to test. The tests must also pass with Go's etcd 3.4 (Debian's `/usr/bin/etcd`),
//! which shows that they are correct. They skip flags and texts that 3.4 does not have, and watch streams
//! that wait for headers before their first request.
//!
//! Rules: No test sleeps for a fixed time; it waits for a state with a deadline. Tests run in parallel, each
//! with its own ports and directory. (A lock protects the fixed addresses of the guide.) The data of a failed
//! test is kept. A test fails if the log of a server contains a panic.
//!
//! ```no_run
//! let mut cluster = etcd_it::start(etcd_it::cluster(3));
//! let runtime = etcd_it::runtime();
//! let (revision, hash) = cluster.equal_hashes(&runtime);
//! assert_eq!(revision, 1, "nothing was written");
//! # let _ = hash;
//! ```

mod binary;
mod browser;
mod cluster;
mod ctl;
mod discovered;
mod running;
mod scratch;
mod seed;
mod server;

pub use binary::{discovery_service, etcdctl, etcdutl, has_failpoints, is_go_3_4, peer_etcd, server};
pub use browser::Browser;
pub use cluster::{
    ELECTION_TIMEOUT, FOUND_CORRUPTION, KeyHash, TestCluster, cluster, hash_kv, prepare, runtime, start,
};
pub use ctl::{Ctl, Reply};
pub use discovered::{DiscoveredMembers, debian_etcd};
pub use etcd_testkit::{foreign, skip};
pub use running::Running;
pub use scratch::Scratch;
pub use seed::seeded;
pub use server::{DEADLINE, Ended, Server, assert_no_panic};
