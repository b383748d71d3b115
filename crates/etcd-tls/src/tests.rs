//! Handshakes in memory, with new certificates for each test.

mod accept;
mod alerts;
mod auto;
mod chains;
mod material;
mod reload;
mod rules;
mod suites;
