//! HTTP ports: accepts connections, with or without TLS, and passes their requests to a [`Service`].
//!
//! The client port and the peer port of a member and the port of the discovery service all use [`serve`]. It
//! accepts any [`Service`], for example an axum router in [`Routes`].
//!
//! # Invariants
//!
//! - Everything that a client controls is limited: connections, headers, handshakes, and the time for each of
//!   them.
//! - A connection and its requests stay on one thread, see [`Workers`].
//! - This crate allocates no memory for a request, except for what the HTTP library needs.
//! - A draining port accepts no new connections, and ends after [`Options::drain_timeout`] at the latest.
//!
//! ```
//! use axum::{Router, routing::get};
//! use etcd_http::{Options, Routes, Workers, serve};
//! use tokio::net::TcpListener;
//! use tokio_util::sync::CancellationToken;
//!
//! # #[tokio::main(flavor = "current_thread")]
//! # async fn main() -> std::io::Result<()> {
//! let drain = CancellationToken::new();
//! let listener = TcpListener::bind("127.0.0.1:0").await?;
//! let routes = Routes(Router::new().route("/health", get(async || "OK")));
//! # drain.cancel();
//! serve(listener, routes, Options::default(), &Workers::default(), drain).await;
//! # Ok(())
//! # }
//! ```

mod options;
mod serve;
mod service;

mod client;
mod connection;
mod drain;
mod encoding;
mod host;
mod listener;
mod protocol;
mod tls;
mod upgrade;

mod http2;
pub mod layer;
mod limits;
mod runtime;

pub use client::{Client, Remote};
pub use encoding::Encoding;
pub use http2::streams::reset_with;
pub use limits::backpressure::{SlowClient, has_capacity, wait_for_capacity};
pub use limits::fair_limit::{FairLimit, Full, Share, User, network};
pub use listener::Listener;
pub use options::{Http2Options, Options, WhenFull};
pub use runtime::cpu_bound::run_cpu_bound;
pub use runtime::priority::lower_priority;
pub use runtime::wake_ups::{StreamWaker, in_batch};
pub use runtime::workers::{StartError, Workers};
pub use serve::serve;
pub use service::{Routes, Service};
pub use upgrade::{Upgrade, Upgrades};
