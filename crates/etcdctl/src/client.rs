//! Calls to a cluster, over one connection to an endpoint that responds.
//!
//! If an endpoint does not respond, the next one is tried after a moment, at the same time. A call waits for
//! a connection until its time limit, so a command may be started before its server. A request is only sent
//! again if the server has certainly not executed it, or if executing it twice is harmless.

mod call;
mod certificate;
mod connect;
mod error;
mod keep_alive;
mod settings;
mod table;
mod watch;
mod web;

pub use error::CallError;
pub use etcd_net::Endpoint;
pub use settings::{Settings, Tls, User};
pub use table::{Call, calls};

pub(crate) use keep_alive::KeepAlive;
pub(crate) use watch::{WatchUpdate, Watches};

use std::sync::Arc;
use std::time::Duration;

use parking_lot::Mutex;
use tonic::metadata::{Ascii, MetadataValue};
use tonic::transport::Channel;

/// A client of a cluster. Clones share its connection.
#[derive(Debug, Clone)]
pub struct Client {
    settings: Arc<Settings>,
    state: Arc<Mutex<State>>,
}

#[derive(Debug, Default)]
struct State {
    /// The index of the endpoint that is tried first.
    next: usize,
    connection: Option<Connection>,
    /// The auth token of the last login.
    token: Option<MetadataValue<Ascii>>,
    /// The reasons why endpoints could not be reached in the last round, one for each.
    unreachable: Vec<String>,
}

#[derive(Debug, Clone)]
struct Connection {
    /// The number of this connection.
    number: u64,
    channel: Channel,
}

impl Client {
    /// Creates a client. Nothing is sent yet.
    #[must_use]
    pub fn new(settings: Settings) -> Self {
        // A random start distributes many clients over all members.
        let next = rand::random_range(0..settings.endpoints.len().max(1));
        let token = match &settings.user {
            Some(User::Token(token)) => token.parse().ok(),
            _ => None,
        };
        let state = State { next, token, ..State::default() };
        Self { settings: Arc::new(settings), state: Arc::new(Mutex::new(state)) }
    }

    /// Returns a client with the same settings for one endpoint. It has its own connection.
    #[must_use]
    pub fn only(&self, endpoint: &str) -> Self {
        let endpoints = vec![Endpoint::parse(endpoint)];
        let state = State { token: self.state.lock().token.clone(), ..State::default() };
        let settings = Settings { endpoints, ..Settings::clone(&self.settings) };
        Self { settings: Arc::new(settings), state: Arc::new(Mutex::new(state)) }
    }

    /// Returns a client with the same endpoints and another time limit for short commands.
    ///
    /// It has its own connection.
    #[must_use]
    pub(crate) fn with_limit(&self, limit: Duration) -> Self {
        let state = State { token: self.state.lock().token.clone(), ..State::default() };
        let settings = Settings { command_timeout: limit, ..Settings::clone(&self.settings) };
        Self { settings: Arc::new(settings), state: Arc::new(Mutex::new(state)) }
    }

    /// Returns the endpoints of the cluster.
    pub fn endpoints(&self) -> impl Iterator<Item = &Endpoint> {
        self.settings.endpoints.iter()
    }
}
