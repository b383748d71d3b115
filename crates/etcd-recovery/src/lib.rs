//! The rules by which a member notices lost data, and repairs itself after damage.
//!
//! This crate only decides. It has no I/O, no clock and no randomness, so a simulation runs the same code as a member.
//!
//! 1. A member stops at its first [`Damage`]. Checksums prove most of it. [`Inventory`] finds missing files, [`floors`]
//!    finds a log that has gone back in time, and [`Comparison`] finds a database with other data.
//! 2. [`Circumstances::remedy`] says what happens then. [`Repairs`] limits how often.
//! 3. For a new database, the member sends a [`Request`] to one peer after the other. Each peer decides it as a [`Donor`].
//!    If none sends one, [`Step::after`] says whether to ask again.
//!
//! A [`Status`] describes all this for people.
//!
//! # Invariants
//!
//! - Only proven damage starts a repair. A full disk, a missing permission, a lock and an unknown format prove nothing.
//! - A member keeps its id only if its log is whole. The log has its votes, and the entries that it has acknowledged.
//! - A database is never replaced by one that is known to have another history.
//!
//! ```
//! use etcd_recovery::{Circumstances, Part, Remedy};
//!
//! let member = Circumstances { has_peers: true, may_repair: true, has_autopilot: false };
//! assert_eq!(member.remedy(Part::Database), Remedy::Fetch);
//! assert_eq!(member.remedy(Part::Log), Remedy::Retire);
//! ```

mod damage;
mod donor;
mod fetch;
pub mod floors;
mod hashes;
mod remedy;
mod repairs;
mod status;
mod timeline_text;
mod wait;

pub use damage::{Damage, Fault, Inventory, Part, trusts_leader};
pub use donor::{Donor, Refusal, Request};
pub use fetch::{Position, Reply, Step, WholeLog};
pub use hashes::{Comparison, PeerHash};
pub use remedy::{Circumstances, Remedy};
pub use repairs::Repairs;
pub use status::{STATUS_PATH, State, Status};
pub use wait::Wait;
