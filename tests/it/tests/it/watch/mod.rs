//! Watches through every member of a cluster of three.

mod crate_client;
mod ctl;
mod faults;
mod many;
mod progress;
mod rules;
mod stream;
