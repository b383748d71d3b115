//! The rules by which a cluster founds itself, grows, shrinks and replaces its members.
//!
//! This crate only decides. It has no I/O, no clock and no randomness, so a simulation runs the same code as a member.
//! There are two deciders, and both work in *rounds*. In a round, the driver sends a *probe* to some members and
//! collects a [`Reply`] for each.
//!
//! - [`Newcomer`] is a member without a log. It probes its seeds, and founds a cluster or joins one.
//! - [`Pilot`] is a running member. It probes the other members. One pilot of a cluster is the *coordinator*, which
//!   admits, promotes and removes members with ordinary membership changes.
//!
//! Members exchange two requests: the probe, whose response is a [`Profile`], and the [`JoinRequest`]. The driver
//! protects both with the cluster token. Each decider also describes itself in a [`Status`].
//!
//! # Invariants
//!
//! - A member id belongs to one log. A member that has lost its log returns with a new id, so it cannot vote twice.
//! - A cluster is only founded if all its members were empty at the same time. They all use the same list of founders.
//! - A member that responds is never removed. Neither is a member that may have no autopilot ([`Roster`]).
//! - A lost quorum is left to the operator: the remaining members may lack acknowledged writes.
//!
//! There is one limit. If all seeds are empty, a first start cannot be told from the loss of all data. Only a [`Bar`]
//! prevents a new, empty cluster then.
//!
//! ```
//! use etcd_autopilot::{Newcomer, Reply, Seed, Settings, Step, draw_id};
//!
//! let url = "http://10.0.1.10:2380".to_owned();
//! let settings = Settings::new("infra0", vec![url.clone()], "1".parse()?);
//! let mut newcomer = Newcomer::new(draw_id(0x5eed));
//! let mut round = || {
//!     let own = Seed { url: url.clone(), reply: Reply::Profile(newcomer.profile(&settings)) };
//!     newcomer.step(&settings, None, Ok(&[own]))
//! };
//! assert!(matches!(round(), Step::Wait(_)));
//! assert!(matches!(round(), Step::Found(_)));
//! # Ok::<(), etcd_autopilot::SizeError>(())
//! ```

mod decision;
mod id;
mod join;
mod newcomer;
mod pilot;
mod profile;
mod roster;
mod settings;
mod size;
mod status;
#[cfg(test)]
mod testing;
mod wait;

pub use decision::{Cause, Decision};
pub use id::draw_id;
pub use join::{JoinRequest, JoinResponse};
pub use newcomer::{Newcomer, OldData, Seed, Step};
pub use pilot::{Admission, Pilot, Round, View};
pub use profile::{Bar, Phase, Profile, Reply, Running};
pub use roster::Roster;
pub use settings::{Settings, Timings};
pub use size::{Size, SizeError};
pub use status::{State, Status};
pub use wait::{Peer, Wait};
