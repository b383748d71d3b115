//! Simulates a whole cluster in one thread. The same seed always gives the same run.
//!
//! Every member is a real [`etcd_consensus::Core`] and a real [`etcd_wal::Wal`] on a simulated disk. Its
//! state machine is a small key-value store. The simulated network loses, delays, duplicates and reorders
//! messages. At random times the simulation crashes members, partitions the network, changes the
//! configuration, transfers leadership, compacts the log and sends reads. [`run`] simulates one seed: first
//! with faults, then without. In the end, all members must have the same state.
//!
//! [`live`] simulates months and years of one cluster. Troubles are hours apart, and the quiet time between them is jumped
//! over. The module `rest` explains why the result is the same.
//!
//! [`autopilot`] simulates clusters that change their members by themselves.
//!
//! [`checks`] describes what is checked. A failing seed panics, and can be repeated.
//!
//! ```
//! let summary = etcd_sim::run(1, 3, false);
//! assert!(summary.applied > 3);
//! ```

pub mod autopilot;
mod chaos;
pub mod checks;
mod disk_steps;
mod kv;
mod life;
mod member;
mod network;
mod operator;
mod rest;
mod rng;
mod summary;
mod world;

pub use life::{Life, TICK, live};
pub use summary::Summary;
pub use world::run;
