//! Maintenance of a cluster with clients of other projects.

mod alarms;
mod compaction;
mod corruption;
mod database;
mod disk;
mod leadership;
mod ranges;
mod responses;
