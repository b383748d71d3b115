//! The services of etcd's API. Each validates a request, calls the replica, and completes the response.

mod auth;
mod candidate;
mod cluster;
mod election;
mod kv;
mod lease;
mod lock;
mod maintenance;
mod range;
mod snapshot;
mod watch;

pub(crate) use election::observe;
pub(crate) use lease::keep_alive;
pub(crate) use range::{RangeStream, handle_range};
pub(crate) use snapshot::Snapshot;
pub use watch::WatchStream;
pub(crate) use watch::watch;
