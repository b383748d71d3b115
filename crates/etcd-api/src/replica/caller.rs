//! The caller of a request.

use std::sync::Arc;

use super::Credentials;

/// The client that makes a request. Cloning it is cheap.
#[derive(Debug, Clone, Default)]
pub enum Caller {
    /// A client without credentials. While authentication is enabled, it has almost no permissions.
    #[default]
    Anonymous,
    /// A client with credentials that are not verified yet.
    Client(Arc<Credentials>),
    /// A user whose credentials were verified at the beginning of a long call.
    User(Arc<str>),
}

impl Caller {
    /// Returns the token that the client has sent. It may be invalid.
    pub fn token(&self) -> Option<&str> {
        match self {
            Self::Client(credentials) => credentials.token(),
            Self::Anonymous | Self::User(_) => None,
        }
    }
}

impl From<Option<Credentials>> for Caller {
    fn from(credentials: Option<Credentials>) -> Self {
        credentials.map_or(Self::Anonymous, |credentials| Self::Client(Arc::new(credentials)))
    }
}
