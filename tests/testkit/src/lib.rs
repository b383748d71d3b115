//! Starts, controls and observes real etcd processes, for tests and developer tools.
//!
//! It is small and blocking, and uses no gRPC. It controls a process through its command line and signals,
//! and observes it over HTTP: `/health`, `/version`, `/metrics`, and `/members` of the peer port. So it works
//! with any etcd, and does not link the server.
//!
//! Invariants:
//! - Nothing sleeps for a fixed time. Each wait is for a *state* and has a deadline. Its error contains the
//!   last observed state and the last log lines of the members.
//! - A [`Process`] is killed when its handle is dropped, unless it is [detached](Process::detach).
//! - A signal reaches only the intended process, even if the kernel has reused its process id
//!   ([`ProcessId`]).
//! - A port stays reserved while its [`ReservedPort`] exists, also for other test processes.
//! - All processes listen only on loopback.
//!
//! ```no_run
//! use etcd_testkit::{Cluster, server_binary};
//!
//! let mut cluster = Cluster::builder(server_binary()?).members(3).start()?;
//! let leader = cluster.wait_for_leader()?;
//! cluster.kill(leader)?;
//! let next = cluster.wait_for_leader()?;
//! assert_ne!(leader, next);
//! # Ok::<(), Box<dyn std::error::Error>>(())
//! ```

mod binary;
#[cfg(feature = "clusters")]
mod builder;
#[cfg(feature = "clusters")]
mod certs;
#[cfg(feature = "clusters")]
mod cluster;
#[cfg(feature = "clusters")]
mod dns;
#[cfg(feature = "clusters")]
mod failpoints;
mod foreign;
mod identity;
#[cfg(feature = "clusters")]
mod metrics;
#[cfg(feature = "clusters")]
mod network;
mod ports;
#[cfg(feature = "clusters")]
mod probe;
mod process;
#[cfg(feature = "clusters")]
mod service;
#[cfg(feature = "clusters")]
mod spec;
mod system;
mod tail;
#[cfg(feature = "clusters")]
mod voters;
mod wait;

pub use binary::{BinaryError, server_binary};
#[cfg(feature = "clusters")]
pub use builder::ClusterBuilder;
#[cfg(feature = "clusters")]
pub use certs::{Authority, CertError, CertFiles, Leaf};
#[cfg(feature = "clusters")]
pub use cluster::{Cluster, ClusterError, Member};
#[cfg(feature = "clusters")]
pub use dns::{DnsError, DnsServer, Zone};
#[cfg(feature = "clusters")]
pub use failpoints::{FailpointError, Failpoints};
pub use foreign::{SKIPPED_LIST, foreign, skip};
pub use identity::{ProcessId, SignalError};
#[cfg(feature = "clusters")]
pub use metrics::Metrics;
pub use ports::{ReservedPort, reserve_ports};
#[cfg(feature = "clusters")]
pub use probe::{PeerMember, Probe, ProbeError, Readiness, Version};
pub use process::{Launch, Process, ProcessError};
pub use rustix::process::Signal;
#[cfg(feature = "clusters")]
pub use service::{DiscoveryService, ServiceError, TokenService};
#[cfg(feature = "clusters")]
pub use spec::{Certificates, MemberSpec, Security, initial_cluster};
pub use system::{ProcessState, Usage, command_line, listener_on};
pub use tail::last_lines;
#[cfg(feature = "clusters")]
pub use voters::voter_ids;
pub use wait::{WaitError, wait_until};
