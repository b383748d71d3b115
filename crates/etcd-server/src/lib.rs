//! A member of an etcd cluster. It composes the crates of this workspace, and can be embedded in another program.
//!
//! [`Member::start`] starts a member with a [`etcd_config::Config`]. [`Member::run`] runs it until a shutdown is
//! requested or a part of it fails. Then it stops all parts, and no acknowledged write is lost. [`run()`] does both,
//! and starts the member again if it can repair itself, or if it may return after its removal. The binary `etcd` adds the command line.
//!
//! The crates below contain Raft, the storage and the client API. This crate starts and stops them, gives them their
//! options, and connects them. `etcd-replica` decides when they act.

// A setting that no part of the member reads must not compile.
#![deny(dead_code, unused_variables)]

mod member;
mod run;
mod settings;
mod start;
mod start_error;
mod starter;

mod autopilot;
mod bootstrap;
mod clients;
mod disk;
mod peers;
mod ports;
mod repair;
mod waiting;

pub mod check;
mod listeners;
mod process;
mod tls;
mod watchdog;

pub use disk::data_dir::DataDirError;
pub use disk::log::LogOpenError;
pub use etcd_recovery::{Damage, Fault, Part};
pub use etcd_replica::{API_VERSION, ExitReason};
pub use listeners::ListenError;
pub use member::Member;
pub use process::{DescriptorLimit, MemoryLock, cores, default_host};
pub use run::run;
pub use settings::log_settings;
pub use start_error::StartError;
pub use tls::TlsError;
