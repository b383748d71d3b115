//! Consensus for etcd: the `raft` crate, and everything that turns it into a replicated log.
//!
//! There are two layers, which can be used separately:
//!
//! - [`Core`] is one member without clock, threads, disk or network. It takes inputs (ticks, messages,
//!   proposals, reports of what is durable and applied) and returns [`Output`]s. A simulator can drive it.
//! - [`start`] runs a core on three threads, with a [`Log`], a [`StateMachine`] and an [`Outbox`], and
//!   returns a [`Raft`] handle.
//!
//! The log, the state machine and the transport are behind these three traits. The types of the `raft` crate
//! are not visible outside: all inputs and outputs use etcd's own `raftpb`.
//!
//! # Invariants
//!
//! - A follower sends a message only after everything that it refers to is durable; a leader sends at once.
//!   Rounds become durable in order, and [`Core::persisted`] is called before any response can arrive.
//! - Entries are applied in order, once per start of the process, and only when they are committed *and*
//!   durable on this member. After a restart, applying continues after the last entry that the state machine
//!   holds durably.
//! - A received snapshot first gets a snapshot mark in the log. Then it is installed durably, the mark is committed, and the
//!   snapshot is acknowledged. If the member stops after the installation, the next start commits the mark.
//! - A member that learns from a heartbeat that it has lost acknowledged entries stops, and sends nothing more: see
//!   [`LostLog`].
//! - No message from a peer makes raft panic: see [`StepError`]. If a thread panics nevertheless, the
//!   member stops with a reason.
//! - The configuration that the state machine stores follows the entries it applies, even if raft has
//!   already adopted the configuration of a newer snapshot.
//!
//! Raft 0.7.0 has rules that its documentation does not mention. This crate keeps them, and each has a test
//! named `rule_…`. Some of them: raft must not batch appends; a leader that leaves the cluster steps down; a
//! read barrier waits for a commit in the current term; there is no election while the log is not durable or
//! a snapshot is being installed; election timeouts come from a seed.
//!
//! # Cost of a proposal
//!
//! One push into a bounded queue, and one `unpark`, which is a system call only if the `raft` thread sleeps.
//! All proposals that arrive in the meantime share one *round*: one message to each follower, one push to the
//! `wal` thread, one write, one sync, one push to the `apply` thread, and two reports (an atomic store and an
//! `unpark` each). No lock is taken. The payload is never copied: all structures share the same
//! [`Bytes`](bytes::Bytes).
//!
//! # Cost of a read
//!
//! One push, one `unpark`, and a wake-up of the reader. All readers that wait on one member share one *read
//! index request*: a message to the leader, and its response. All requests that wait on the leader share one
//! *heartbeat round*: a heartbeat to each follower, and its response. A leader runs one heartbeat round at a
//! time (if one is lost, another follows), and a round never answers a request that arrived after it began.
//!
//! ```
//! use etcd_consensus::{Core, CoreOptions, RecoveredLog, bootstrap};
//!
//! // A cluster of one, driven by hand: everything is durable and applied at once.
//! let begin = bootstrap([(1, "{}".into())]);
//! let found = RecoveredLog {
//!     entries: begin.entries,
//!     hard_state: begin.hard_state,
//!     conf_state: begin.conf_state,
//!     ..RecoveredLog::default()
//! };
//! let mut core = Core::new(CoreOptions::new(1, 42), found)?;
//! let mut applied = Vec::new();
//! for _ in 0..30 {
//!     core.tick();
//!     if core.is_leader() && applied.len() < 3 {
//!         core.propose(vec!["hello".into()])?;
//!     }
//!     while let Some(output) = core.take_output() {
//!         if let Some(persist) = output.persist {
//!             core.persisted(persist.round);
//!         }
//!         if let Some(last) = output.committed.last() {
//!             core.applied(last.index);
//!         }
//!         applied.extend(output.committed);
//!     }
//! }
//! assert!(applied.iter().any(|entry| entry.data == "hello"));
//! # Ok::<(), Box<dyn std::error::Error>>(())
//! ```

mod barrier;
mod bootstrap;
mod convert;
mod core;
mod driver;
mod logger;

pub use barrier::{ReadBarrier, ReadPoll};
pub use bootstrap::{Bootstrap, bootstrap};
pub use core::idle::IdleState;
pub use core::lost_log::LostLog;
pub use core::options::CoreOptions;
pub use core::output::{Leadership, Output, Persist, ReadState, Role};
pub use core::recover::{LoadError, RecoveredLog};
pub use core::status::{AwaitedReports, CoreStatus};
pub use core::storage::Position;
pub use core::validate::StepError;
pub use core::{ConfChangeError, Core, ProposeError, ReadIndexError, TransferError};
pub use driver::control::Progress;
pub use driver::handle::{Raft, SubmitError, TransferLeaderError};
pub use driver::log::{Appended, Log, Round};
pub use driver::machine::{ApplyConfError, ApplyContext, StateMachine, Stop, StopKind};
pub use driver::metrics::{Counter, Metrics};
pub use driver::options::Options;
pub use driver::outbox::Outbox;
pub use driver::status::Status;
pub use driver::{Prepared, StartError, prepare, start};
