//! Repairs a damaged member before Raft starts.
//!
//! `etcd-recovery` makes the decisions. This crate does the I/O for them: it keeps the markers, fetches a database, and
//! waits for room on the disk. It opens no port, and does not join a cluster.
//!
//! # The order of the calls
//! One [`Repair`] serves all starts of a process.
//! 1. Ask [`Repair::plan`], and do what it says. Repeat that until the member may start.
//! 2. If the start fails with a fault, pass it to [`Repair::note`], and go to 1. Otherwise call [`Repair::opened`].
//! 3. When the member serves clients, call [`Repair::serving`]. If that says so, call [`Repair::complete`] later.
//! 4. If the member ends with a fault, pass it to [`Repair::record`], and go to 1.
//!
//! # Files
//! ```text
//! repairs                the times of the latest repairs
//! member/corrupt         the database must be replaced
//! member/repaired        it was replaced, and the repair is not complete yet
//! member/retired         the id must never speak again
//! member/copied          the same, but the id belongs to another process
//! member/snap/corrupt/   the former database, until the repair is complete
//! member/snap/corrupt-earlier/   one of an unknown or other timeline from an earlier repair; never deleted
//! ```
//!
//! # Invariants
//! - A member without peers gets no marker, and this crate changes none of its files.
//! - The corrupt database stays in place until a new one is complete and synced. It is only deleted when the new one
//!   serves clients, and is known to have the same timeline.
//! - After a crash at any time, the next start continues the repair, or repeats it.

mod error;
mod options;
mod repair;

mod commands;
mod fetch;
mod history;
mod kept;
mod known;
mod marker;
mod monitor;
mod receiver;
mod room;

#[cfg(test)]
mod tests;

pub use error::{RepairError, log_fault};
pub use fetch::{Fetch, FetchOptions, Fetched};
pub use history::HISTORY_FILE;
pub use monitor::Monitor;
pub use options::Options;
pub use repair::{Intent, Plan, Repair};
