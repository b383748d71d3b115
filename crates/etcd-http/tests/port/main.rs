//! Tests with real ports on loopback and raw clients.

#![expect(clippy::unwrap_used, reason = "helpers of tests, outside of test functions")]

mod backpressure;
mod client;
mod full;
mod http1;
mod port;
mod tls;
