//! Simulates a whole cluster. The same seed always gives the same run.
//!
//! Every member is a real [`etcd_consensus::Core`], a real [`etcd_wal::Wal`] on a simulated disk, the real rules of
//! [`etcd_recovery`], and a real [`etcd_apply::Machine`] with its database. The simulated network loses, delays, duplicates
//! and reorders messages. At random times the simulation crashes members, partitions the network, changes the
//! configuration, transfers leadership, compacts the log and sends requests. [`run`] simulates one seed: first
//! with faults, then without. In the end, all members must have the same state, and none may have started a repair.
//!
//! [`live`] simulates months and years of one cluster. Troubles are hours apart, and the quiet time between them is jumped
//! over. The module `rest` explains why the result is the same.
//!
//! [`recovery`] simulates damaged disks. [`autopilot`] simulates clusters that change their members by themselves.
//!
//! A [`Violation`] ends a run.
//!
//! ```
//! use etcd_sim::{Databases, Setup};
//!
//! let summary = etcd_sim::run(Setup::new(0, 3, Databases::Omitted)).unwrap();
//! assert!(summary.applied > 3);
//! ```

mod apply_steps;
pub mod autopilot;
mod chaos;
mod checks;
mod data_dir;
mod database;
mod delivery;
mod disk_steps;
mod floors;
mod history;
mod life;
mod machine;
mod member;
mod network;
mod operator;
pub mod recovery;
mod repair;
mod requests;
mod rest;
mod rng;
mod setup;
mod start;
mod stops;
mod summary;
mod timeline;
mod world;

pub use chaos::run;
pub use checks::Violation;
pub use life::{Life, TICK, live};
pub use setup::{Databases, Setup};
pub use summary::Summary;
