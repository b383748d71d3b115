//! Runs the autopilot for a member that has no usable log, until it has founded or joined a cluster.
//!
//! `etcd-autopilot` makes all decisions. This crate does the I/O for them: it finds the seeds, sends the requests, and
//! keeps the files. It opens no port, and creates no log.
//!
//! # The order of the calls
//! 1. [`Search::begin`] locks the data directory, and finds or draws the member's id.
//! 2. Serve [`Search::routes`] on the peer port.
//! 3. [`Search::run`] returns the cluster. Create the log for it.
//! 4. Stop serving the routes, and call [`Files::use_up_id`]. Only then start Raft.
//! 5. When the member votes, call [`Files::delete_former`].
//!
//! The size comes from a flag, or from a file that [`follow_size_file`] reads again and again.
//!
//! # Invariants
//! - An id is synced before it is sent to anybody, and it is used for one log at most.
//! - Files are only moved aside if a working cluster has their timeline. They are only deleted when this member votes
//!   on that timeline, or to make room for newer files of a successor that never voted.
//! - The wait for a cluster has no limit. Each request has one.

mod error;
mod files;
mod options;
mod routes;
mod search;
mod seeds;
mod size_file;

pub use error::SearchError;
pub use files::Files;
pub use options::Options;
pub use search::{Event, Search};
pub use seeds::SeedSource;
pub use size_file::{SizeFileError, follow_size_file, read_size_file};
