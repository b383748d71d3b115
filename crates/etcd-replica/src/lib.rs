//! The replicated part of a member: it joins Raft, the state machine and the transport, and decides when they act.
//!
//! It turns the calls of `etcd-api` into proposals and reads, checks permissions, measures the time of leases, changes
//! the membership, and runs the background tasks. It knows no flags, opens no files at the start, and has no ports.
//! `etcd-server` does that.
//!
//! # The order of the calls
//! 1. [`Engine::start`] with an opened log and database. Serve [`Engine::peer_routes`], and poll
//!    [`Engine::run_autopilot`] from now on.
//! 2. [`Engine::join`]. Then serve [`Engine::replica`] to clients, and call [`Engine::start_background_tasks`].
//! 3. Run until a shutdown or [`Engine::failure`].
//! 4. [`Engine::transfer_leadership`], [`Engine::end_watches`], [`Engine::stop`], [`Engine::close`].

mod engine;
mod options;
mod stored;

mod background_tasks;
mod errors;
mod faults;
mod log;
mod machine;
mod peers;
mod reclaim;
mod replica;
mod response_limits;
mod scrub;
mod spans;

mod auth;
mod autopilot;
mod compaction;
mod corruption;
mod donor;
mod floors;
mod leadership;
mod leases;
mod membership;
mod quota;
mod timeline;
mod v2;
mod versions;

pub use auth::{TokenError, Tokens};
pub use autopilot::AutopilotOptions;
pub use autopilot::monitor::AutopilotMonitor;
pub use background_tasks::{CorruptionChecks, TaskOptions};
pub use compaction::Retention;
pub use engine::{Engine, ExitReason, StartError};
pub use faults::storage_fault;
pub use membership::metrics::FeatureGate;
pub use options::Options;
pub use peers::Network;
pub use quota::limit::Quota;
pub use stored::{Identity, Stored};
pub use versions::{API_VERSION, PEER_VERSION};
