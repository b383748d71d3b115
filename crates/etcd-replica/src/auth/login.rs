//! Passwords. They are hashed or compared before a request is proposed, and never on the thread of a connection.

use std::net::IpAddr;
use std::sync::Arc;

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use etcd_api::Error;
use etcd_apply::{AuthRequest, Request, Response};
use etcd_auth::{Identity, LoginCheck, password};
use etcd_proto::etcdserverpb::InternalAuthenticateRequest;
use tracing::{info, warn};

use super::Authenticator;
use crate::errors::{auth_error, unexpected};

/// The maximum number of attempts of a login. It is repeated if users or roles have changed meanwhile.
const ATTEMPTS: usize = 16;

impl Authenticator {
    /// Checks the password, proposes the login, and returns the token. Password checks of different clients take
    /// turns.
    ///
    /// # Source
    /// etcd `server/etcdserver/v3_server.go` `Authenticate`.
    pub(crate) async fn authenticate(
        &self,
        name: String,
        password: String,
        client: Option<IpAddr>,
    ) -> Result<String, Error> {
        self.log.barrier(false).await?;
        let password: Arc<str> = password.into();
        // The last check that the password has passed. An equal check need not be repeated.
        let mut passed = None;
        for _ in 0..ATTEMPTS {
            let accounts = self.state.get();
            let check = accounts.login_check(&name, self.bcrypt_cost).map_err(auth_error)?;
            if passed.as_ref() != Some(&check) {
                passed = Some(self.compare(&name, &password, check, client).await?);
            }
            let secret = self.tokens.secret();
            let entry = InternalAuthenticateRequest {
                name: name.clone(),
                password: String::new(),
                simple_token: secret.clone(),
            };
            // The entry has no user, because the client is not authenticated yet.
            let response = self.log.propose(None, Request::Auth(AuthRequest::Authenticate(entry))).await?;
            let Response::LoggedIn { index, auth_revision } = response else {
                return Err(unexpected(&response));
            };
            if accounts.revision() == self.state.revision() {
                let who = Identity::new(name, auth_revision);
                return self.tokens.issue(&who, &secret, index);
            }
            info!(user = name, "revision when password checked became stale; retrying");
        }
        Err(Error::AuthOldRevision)
    }

    /// Returns the check if the password passes it.
    async fn compare(
        &self,
        name: &str,
        password: &Arc<str>,
        check: LoginCheck,
        client: Option<IpAddr>,
    ) -> Result<LoginCheck, Error> {
        let password = Arc::clone(password);
        let passed = self.with_password(client, move || check.passes(&password).then_some(check)).await?;
        passed.ok_or_else(|| {
            warn!(user = name, "invalid authentication was requested");
            Error::AuthFailed
        })
    }

    /// Returns the hash of a password in the format for log entries.
    pub(super) async fn hash(&self, password: String) -> Result<String, Error> {
        let cost = self.bcrypt_cost;
        let hash = move || password::hash(&password, cost, rand::random());
        // Only administrators can hash passwords. They count as one client.
        let hashed = self.with_password(None, hash).await?;
        match hashed {
            Ok(hash) => Ok(STANDARD.encode(hash)),
            Err(error) => Err(Error::Unknown(error.to_string().into())),
        }
    }

    /// Runs slow work on a thread for blocking work, when it is the turn of the client.
    async fn with_password<T: Send + 'static>(
        &self,
        client: Option<IpAddr>,
        work: impl FnOnce() -> T + Send + 'static,
    ) -> Result<T, Error> {
        let done = self.passwords.run(client, work);
        tokio::time::timeout(self.log.request_timeout, done).await.map_err(|_elapsed| Error::Timeout)?
    }
}
