//! The threads that drive a core: `raft`, `wal` and `apply`.
//!
//! The `raft` thread never blocks on the others. It sends rounds to `wal`, and committed entries to `apply`, which runs
//! the state machine. `wal` writes everything that arrived during its last sync at once. Both report back through an
//! atomic counter. Short turns of the `raft` thread run on the thread that has an input for it, see [`event_loop`].

pub(crate) mod apply_thread;
mod batcher;
pub(crate) mod checkpoint;
mod commit_notifier;
pub(crate) mod control;
mod event_loop;
pub(crate) mod handle;
mod latencies;
pub(crate) mod log;
pub(crate) mod machine;
pub(crate) mod metrics;
pub(crate) mod options;
pub(crate) mod outbox;
mod pace;
mod queue;
pub(crate) mod raft_thread;
pub(crate) mod shared;
mod start;
pub(crate) mod status;
mod sync;
pub(crate) mod wal_thread;

#[cfg(test)]
mod tests;

pub use start::{Prepared, StartError, prepare, start};
