//! The client, and its endpoints.

use std::fmt;
use std::sync::Arc;
use std::time::Duration;

use crate::login::Token;
use crate::pool::Pool;
use crate::{CallError, Settings};

/// A client of a cluster. Clones are cheap, and share the connections and the login.
#[derive(Clone)]
pub struct Client {
    pub(crate) settings: Arc<Settings>,
    pub(crate) pool: Arc<Pool>,
    pub(crate) token: Arc<Token>,
}

impl Client {
    /// Creates a client, waits for a connection, and logs in if there is a user with a password.
    ///
    /// # Errors
    /// [`CallError::Unreachable`] with the reasons if no endpoint can be reached in time, or the error of the login.
    pub async fn connect(settings: Settings) -> Result<Self, CallError> {
        let client = Self::new(settings);
        client.connection().await.map_err(|error| match error {
            CallError::Deadline(reasons) if !reasons.is_empty() => CallError::Unreachable(reasons),
            other => other,
        })?;
        client.login().await?;
        Ok(client)
    }

    /// Creates a client without sending anything. The first call connects.
    ///
    /// It logs in when a server demands a user. A server that knows the client's certificate does not, so call
    /// [`Client::login`] if you have both a certificate and a password.
    #[must_use]
    pub fn new(settings: Settings) -> Self {
        let settings = Arc::new(settings);
        let token = Arc::new(Token::of(settings.user.as_ref()));
        Self { pool: Arc::new(Pool::new(Arc::clone(&settings))), settings, token }
    }

    /// Returns a client for one endpoint, for calls such as the status of a member. It has its own connection.
    #[must_use]
    pub fn only(&self, endpoint: &str) -> Self {
        self.derive(Settings { endpoints: vec![endpoint.to_owned()], ..Settings::clone(&self.settings) })
    }

    /// Returns a client with another time limit for calls. It has its own connections.
    #[must_use]
    pub fn with_timeout(&self, request_timeout: Duration) -> Self {
        self.derive(Settings {
            endpoints: self.endpoints(),
            request_timeout,
            ..Settings::clone(&self.settings)
        })
    }

    /// Returns the current endpoints.
    pub fn endpoints(&self) -> Vec<String> {
        self.pool.targets().iter().map(|target| target.endpoint.to_string()).collect()
    }

    /// Replaces the endpoints, for example after a change of the members. Connections to those that stay are kept.
    pub fn set_endpoints(&self, endpoints: &[String]) {
        self.pool.set_endpoints(endpoints);
    }

    fn derive(&self, settings: Settings) -> Self {
        let client = Self::new(settings);
        client.token.set(self.token.get());
        client
    }
}

impl fmt::Debug for Client {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Client").field("endpoints", &self.endpoints()).finish_non_exhaustive()
    }
}
