//! The login, and the renewal of its token.

use etcd_proto::etcdserverpb::AuthenticateRequest;
use http::HeaderValue;
use parking_lot::Mutex;
use tonic::Status;

use crate::{CallError, Client, User, calls};

/// The errors of a server for a token that a new login replaces. It has not executed the request.
pub(crate) const STALE_TOKEN: [&str; 2] = ["invalid auth token", "revision of auth store is old"];

/// The auth token of the last login.
pub(crate) struct Token {
    value: Mutex<Option<HeaderValue>>,
    /// Held during a renewal, so that calls that fail together cause one login.
    renewal: tokio::sync::Mutex<()>,
}

impl Token {
    pub(crate) fn of(user: Option<&User>) -> Self {
        let value = match user {
            Some(User::Token(token)) => header(token.trim()),
            _ => None,
        };
        Self { value: Mutex::new(value), renewal: tokio::sync::Mutex::new(()) }
    }

    pub(crate) fn get(&self) -> Option<HeaderValue> {
        self.value.lock().clone()
    }

    pub(crate) fn set(&self, value: Option<HeaderValue>) {
        *self.value.lock() = value;
    }
}

impl Client {
    /// Logs in if there is a user with a password. Does nothing if authentication is disabled in the cluster.
    ///
    /// # Errors
    /// If the login fails, or there is no response within `login_timeout`.
    pub async fn login(&self) -> Result<(), CallError> {
        if matches!(self.settings.user, Some(User::Token(_))) && self.token.get().is_none() {
            return Err(Status::invalid_argument("the token is not valid in a header").into());
        }
        let Some((name, password)) = self.credentials() else { return Ok(()) };
        let request = AuthenticateRequest { name: name.to_owned(), password: password.to_owned() };
        // Boxed so that the future of each call does not contain a second call.
        let response = Box::pin(self.attempt(&calls::AUTHENTICATE, None, request));
        let unusable = || Status::internal("the server gave an unusable token");
        let token = match self.within(self.settings.login_timeout, response).await {
            Ok((response, _)) => Some(header(&response.token).ok_or_else(unusable)?),
            Err(error) if error.says("authentication is not enabled") => None,
            Err(error) => return Err(error),
        };
        self.token.set(token);
        Ok(())
    }

    /// Logs in again if the server has rejected the token `sent`. Returns whether the request should be repeated.
    pub(crate) async fn renew_login(
        &self,
        sent: Option<HeaderValue>,
        error: &CallError,
    ) -> Result<bool, CallError> {
        let is_stale = STALE_TOKEN.iter().any(|text| error.says(text));
        if self.credentials().is_none() || !(is_stale || error.says("user name is empty")) {
            // Without a user, the server takes the name from the certificate, and does so again.
            return Ok(is_stale && self.settings.user.is_none());
        }
        let _renewal = self.token.renewal.lock().await;
        if self.token.get() == sent {
            self.login().await?;
        }
        Ok(self.token.get().is_some())
    }

    /// Returns name and password. As in etcd's client, there is no login if one of them is empty.
    pub(crate) fn credentials(&self) -> Option<(&str, &str)> {
        let Some(User::Password { name, password }) = &self.settings.user else { return None };
        (!name.is_empty() && !password.is_empty()).then_some((name, password))
    }
}

fn header(token: &str) -> Option<HeaderValue> {
    let mut value = HeaderValue::from_str(token).ok()?;
    value.set_sensitive(true);
    Some(value)
}
