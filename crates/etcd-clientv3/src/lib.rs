//! A client for etcd's v3 API, for this server and for Go's etcd 3.4 and later.
//!
//! | to | use |
//! |---|---|
//! | choose endpoints, TLS, user and limits | [`Settings`], [`Client::connect`] |
//! | read and write keys | [`Client::get`], [`Client::get_prefix`], [`Client::put`], [`Client::delete`] |
//! | make any other call, such as a transaction | [`Client::call`] with one of [`calls`] |
//! | follow changes | [`Client::watch`]; [`Watches`] for many watchers on one stream |
//! | keep a lease alive | [`Session`]; [`KeepAlive`] to see each renewal |
//! | take a lock | [`Client::lock`]; [`Candidate`] for elections |
//! | pass on calls without decoding them | [`Client::send_raw`] |
//!
//! # Invariants
//! - A request is only sent again if the server has certainly not executed it, or if executing it twice is
//!   harmless. So if a write fails with a [transient](CallError::is_transient) error, it may have been applied.
//! - If a member fails or does not respond, the next call goes to another endpoint.
//! - A watcher gets each event once and in order, also across connections. If it cannot, it ends with an error.
//! - An expired auth token is renewed, and the call is repeated. Debug output shows no password and no token.
//!
//! The client needs a tokio runtime. It logs lost and restored connections with `tracing`.
//!
//! ```no_run
//! # async fn example() -> Result<(), etcd_clientv3::CallError> {
//! use etcd_clientv3::{Client, Settings};
//!
//! let client = Client::connect(Settings::new(["10.0.1.10:2379", "10.0.1.11:2379"])).await?;
//! let mut watch = client.watch_prefix("jobs/").await?;
//! client.put("jobs/1", "build").await?;
//! assert_eq!(watch.next().await?.events.len(), 1);
//! # Ok(())
//! # }
//! ```

mod client;
mod error;
mod settings;

mod call;
mod login;
mod table;

mod candidate;
mod keep_alive;
mod kv;
mod lock;
mod probe;
mod watch;
mod watches;

mod connection;
mod pool;

pub use bytes::Bytes;
pub use etcd_proto::{authpb, etcdserverpb, keys, mvccpb};
pub use etcd_tls::{LoadError as TlsError, Options as TlsOptions, Pair, Tls};
pub use tonic::body::Body;
pub use tonic::{Code, Status};

pub use call::Responses;
pub use candidate::Candidate;
pub use client::Client;
pub use error::{CallError, ConnectError};
pub use keep_alive::{KeepAlive, Session};
pub use lock::Lock;
pub use settings::{Balancing, Settings, User};
pub use table::{Call, StreamingCall, calls};
pub use watch::Watch;
pub use watches::{WatchUpdate, Watches};
