//! The proxies of etcd, with etcd's flags.
//!
//! - `etcd gateway start` forwards TCP connections to the members. It does not read their content.
//! - `etcd grpc-proxy start` answers the calls of clients. It passes most of them on. Watchers of the same keys share one
//!   watch, and reads that may be old share one response.
//!
//! [`run`] is the entry point for the `etcd` binary. It parses the command line, and returns the exit code.
//!
//! # Invariants
//! - A proxy has no state that a client could lose. Clients can use another proxy, or a member, at any time.
//! - The members check the permissions of each client, also if it shares a watch.
//! - Everything that a client controls is limited: connections, messages, and the responses that wait for it.
//!
//! ```no_run
//! use std::convert::Infallible;
//!
//! let arguments = ["gateway", "start", "--endpoints=10.0.1.10:2379,10.0.1.11:2379"];
//! let start_log = |_level| Ok::<_, Infallible>(());
//! let exit_code = etcd_proxy::run(arguments.map(Into::into), start_log, || None, std::future::pending());
//! # let _ = exit_code;
//! ```

mod command;
mod discovery;
mod gateway;
mod grpc;
mod limits;
mod port;

pub use command::{is_command, run};
