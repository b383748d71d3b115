//! A member of an etcd cluster. It composes the crates of this workspace, and can be embedded in another program.
//!
//! [`Member::start`] starts a member with a [`etcd_config::Config`]. [`Member::run`] runs it until a shutdown is
//! requested or a part of it fails. Then it stops all parts, and no acknowledged write is lost. The binary `etcd`
//! adds the command line.
//!
//! The crates below contain Raft, the storage and the client API. This crate starts and stops them, gives them their
//! options, and connects them. It also decides when they act: for example, when to compact or to raise an alarm.

// A setting that no part of the member reads must not compile.
#![deny(dead_code, unused_variables)]

mod member;
mod settings;
mod start;
mod start_error;

mod clients;
mod disk;
mod duties;
mod engine;
mod origin;
mod peers;
mod ports;

mod auth;
mod compaction;
mod corruption;
mod leadership;
mod leases;
mod machine;
mod membership;
mod replica;
mod space;
mod spans;
mod v2;
mod versions;

pub mod check;
mod listeners;
mod process;
mod tls;
mod watchdog;

pub use auth::TokenError;
pub use disk::data_dir::DataDirError;
pub use disk::log::LogOpenError;
pub use listeners::ListenError;
pub use member::{Ended, Member};
pub use process::{DescriptorLimit, MemoryLock, cores, default_host};
pub use settings::log_settings;
pub use start_error::StartError;
pub use tls::TlsError;

/// The version of etcd whose API this server implements. Clients get this version; peers get that of the cluster.
pub const API_VERSION: &str = "3.7.1";

/// The oldest version of etcd that can be in a cluster with this server. Older members refuse its messages.
pub const MIN_CLUSTER_VERSION: &str = "3.5.0";
