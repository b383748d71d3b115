//! Transports that exchange messages on loopback, also with hostile clients.

#![expect(clippy::unwrap_used, clippy::print_stderr, reason = "helpers of tests, outside of test functions")]

mod abuse;
mod autopilot;
mod client;
mod delivery;
mod floors;
mod go_peer;
mod handshake;
mod leases;
mod raw;
mod snapshots;
mod support;
mod timelines;
mod untrusted;
