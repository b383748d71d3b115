//! The settings of a client.

use std::fmt;
use std::sync::Arc;
use std::time::Duration;

use etcd_tls::Tls;

/// The settings of a client. Begin with [`Settings::new`], and replace the fields that you need.
///
/// ```no_run
/// use etcd_clientv3::{Pair, Settings, Tls, TlsOptions, User};
///
/// let tls = Tls::load(TlsOptions {
///     trusted_ca: Some("ca.crt".into()),
///     client: Some(Pair { cert: "client.crt".into(), key: "client.key".into() }),
///     ..TlsOptions::default()
/// })?;
/// let user = User::Password { name: "ann".into(), password: std::env::var("PASSWORD")? };
/// let settings = Settings { tls: Some(tls), user: Some(user), ..Settings::new(["https://infra0:2379"]) };
/// # Ok::<(), Box<dyn std::error::Error>>(())
/// ```
#[derive(Debug, Clone)]
pub struct Settings {
    /// The members, or proxies for them: `host:port`, or URLs with `http`, `https`, `unix` or `unixs`.
    pub endpoints: Vec<String>,
    /// The client certificate and the trusted certificates. If this is set, endpoints without a scheme use TLS too.
    /// Otherwise `https` and `unixs` trust the certificates of the system.
    pub tls: Option<Arc<Tls>>,
    /// The user. `None` means no login.
    pub user: Option<User>,
    /// Which endpoint gets a call.
    pub balancing: Balancing,
    /// Whether a call waits up to `request_timeout` if no endpoint can be reached. Otherwise it fails at once.
    pub wait_for_ready: bool,
    /// Whether watchers end if their member has no leader. Otherwise they move to another member.
    pub require_leader: bool,
    /// The time limit for one attempt to connect, after the lookup of the name.
    pub dial_timeout: Duration,
    /// The time limit for a login.
    pub login_timeout: Duration,
    /// The time limit for a call with all its attempts, and for finding an endpoint.
    pub request_timeout: Duration,
    /// The time without data after which the client sends a ping, or `None` for no pings. At least 10 s are used,
    /// because servers close connections whose client pings more often.
    pub keepalive_time: Option<Duration>,
    /// The time limit for the response to a ping.
    pub keepalive_timeout: Duration,
    /// Whether pings are also sent on a connection without calls. Go's etcd does not accept this.
    pub keepalive_while_idle: bool,
    /// The maximum size of a request in bytes.
    pub max_request_bytes: usize,
    /// The maximum size of a response in bytes.
    pub max_response_bytes: usize,
    /// The number of unread bytes of one call at which the server stops sending (backpressure).
    pub stream_window_bytes: u32,
}

impl Settings {
    /// Creates the default settings for these endpoints: no user, 2 s for a connection and 5 s for a call.
    pub fn new(endpoints: impl IntoIterator<Item = impl Into<String>>) -> Self {
        Self {
            endpoints: endpoints.into_iter().map(Into::into).collect(),
            tls: None,
            user: None,
            balancing: Balancing::PickFirst,
            wait_for_ready: true,
            require_leader: false,
            dial_timeout: Duration::from_secs(2),
            login_timeout: Duration::from_secs(5),
            request_timeout: Duration::from_secs(5),
            keepalive_time: Some(Duration::from_secs(10)),
            keepalive_timeout: Duration::from_secs(6),
            keepalive_while_idle: false,
            max_request_bytes: 2 << 20,
            max_response_bytes: i32::MAX as usize,
            stream_window_bytes: 4 << 20,
        }
    }
}

/// How calls are distributed over the endpoints. The names are those of gRPC.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Balancing {
    /// All calls go to the endpoint that has responded first, until it fails. The search begins at a random one.
    PickFirst,
    /// Each endpoint has a connection, and calls use those that are open in turn.
    RoundRobin,
}

/// The user of a client.
#[derive(Clone)]
pub enum User {
    /// A user with a password.
    Password {
        /// The name.
        name: String,
        /// The password.
        password: String,
    },
    /// A JSON Web Token from another source.
    Token(String),
}

impl fmt::Debug for User {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Password { name, .. } => {
                f.debug_struct("Password").field("name", name).finish_non_exhaustive()
            }
            Self::Token(_) => f.write_str("Token(***)"),
        }
    }
}
