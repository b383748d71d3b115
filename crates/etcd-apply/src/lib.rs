//! The replicated state machine: applies each committed log entry in one storage transaction.
//!
//! [`Machine`] receives the committed entries in order, on one thread. It decodes an entry ([`Envelope`]) and
//! applies it to the keys, the leases, the v2 keys or the membership. All changes of the entry are written in
//! one batch, together with its index. The member that proposed the entry receives its [`Outcome`] through
//! the [`Observer`].
//!
//! Invariants:
//! - The result is deterministic: it only depends on the log and the storage, not on the time or random
//!   numbers.
//! - With authentication, permissions are checked with the users and roles at the entry's position in the
//!   log.
//! - Only rows that affect the result of an entry are read. The other rows of a response are read by its
//!   caller on another thread.
//! - Each entry is applied once. Entries up to the stored index are skipped.
//! - If an entry fails, for example because of a compacted revision or a missing key, it fails on all members
//!   and only changes the applied index.
//!
//! This crate is independent of Raft: it passes membership changes to the caller through [`Reconfigure`].

mod alarms;
mod auth;
mod conf_change;
mod conf_state;
mod downgrade;
mod envelope;
mod leases;
mod machine;
mod members;
mod outcome;
pub mod records;
mod v2;

pub use alarms::{AlarmState, AlarmsError};
pub use auth::{AuthEvent, AuthLoadError, AuthRequest, AuthState, LeaseKeys};
pub use conf_change::ConfChangeError;
pub use conf_state::ConfStateError;
pub use downgrade::{Downgrade, DowngradeError, DowngradeState};
pub use envelope::{DecodeError, Envelope, Request, can_crash_new_member};
pub use leases::{LeaseStats, Leases, LoadLeasesError, TTL_BOUNDS};
pub use machine::{Fatal, Machine, Observer, OpenError, Options, Reconfigure, has_ranges, leaves_out_ranges};
pub use members::{ClusterState, LoadError, MembershipChange};
pub use outcome::{ApplyError, Outcome, Response};
pub use v2::{LoadError as V2LoadError, V2Keys};
