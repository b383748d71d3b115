//! The client and the printer for a command.

use std::sync::Arc;
use std::time::Duration;

use etcd_cli::{Code, Failure, screen};
use etcd_clientv3::{Call, CallError, Client, Settings, Tls, User};
use etcd_proto::prost::Message;
use etcd_tls::{LoadError, Options, Pair};

use crate::cli::Global;
use crate::failure::with_code;
use crate::output::{Format, Printer, Reply};
use crate::questions;

/// The global options.
pub(crate) struct Context {
    pub(crate) global: Global,
}

impl Context {
    /// Returns a client that is logged in.
    pub(crate) async fn client(&self) -> Result<Client, Failure> {
        let client = self.client_without_login().await?;
        client.login().await.map_err(with_code(Code::BadConnection))?;
        Ok(client)
    }

    /// Returns a client that has tried to log in. Without a quorum the login fails, but some requests still
    /// work.
    pub(crate) async fn client_after_login_attempt(&self) -> Result<Client, Failure> {
        let client = self.client_without_login().await?;
        match client.login().await {
            Err(error @ CallError::Status(_))
                if error.says("authentication failed, invalid user ID or password") =>
            {
                Err(with_code(Code::BadConnection)(error))
            }
            _ => Ok(client),
        }
    }

    /// Logs in and makes a call with the time limit for short commands.
    pub(crate) async fn call<Q, A>(&self, call: &Call<Q, A>, request: Q) -> Result<A, Failure>
    where
        Q: Message + Clone + 'static,
        A: Message + Default + 'static,
    {
        Ok(self.client().await?.call(call, request).await?)
    }

    /// Logs in and makes a call without a time limit.
    pub(crate) async fn call_without_limit<Q, A>(&self, call: &Call<Q, A>, request: Q) -> Result<A, Failure>
    where
        Q: Message + Clone + 'static,
        A: Message + Default + 'static,
    {
        Ok(self.client().await?.call_without_limit(call, request).await?)
    }

    /// Returns a client that has not logged in.
    pub(crate) async fn client_without_login(&self) -> Result<Client, Failure> {
        let endpoints = self.endpoints().await?;
        let user = self.user()?;
        let _known: Format = self.global.write_out.parse()?;
        let settings = Settings { endpoints, user, tls: self.tls()?, ..self.limits() };
        // As in Go, the default of the send limit is not compared.
        if self.global.max_recv_bytes > 0 && self.global.max_request_bytes > self.global.max_recv_bytes {
            return Err(Failure::new(
                Code::BadConnection,
                format!(
                    "gRPC message recv limit ({} bytes) must be greater than send limit ({} bytes)",
                    settings.max_response_bytes, settings.max_request_bytes
                ),
            ));
        }
        Ok(Client::new(settings))
    }

    /// Returns settings that only have the limits of the options. For the client of another cluster.
    pub(crate) fn limits(&self) -> Settings {
        let Global { dial_timeout, command_timeout, keepalive_time, keepalive_timeout, .. } = self.global;
        let default = Settings::new([""; 0]);
        let or =
            |bytes: i64, default| usize::try_from(bytes).ok().filter(|bytes| *bytes > 0).unwrap_or(default);
        Settings {
            dial_timeout,
            login_timeout: dial_timeout,
            request_timeout: command_timeout.unwrap_or(default.request_timeout),
            require_leader: true,
            keepalive_time: Some(keepalive_time),
            keepalive_timeout,
            max_request_bytes: or(self.global.max_request_bytes, default.max_request_bytes),
            max_response_bytes: or(self.global.max_recv_bytes, default.max_response_bytes),
            ..default
        }
    }

    /// Returns the time limit for short commands if the user has set one.
    pub(crate) const fn given_timeout(&self) -> Option<Duration> {
        self.global.command_timeout
    }

    /// Prints a reply in the selected format.
    pub(crate) fn show(&self, reply: &Reply) -> Result<(), Failure> {
        screen::print(&self.printer()?.print(reply)?)
    }

    pub(crate) fn printer(&self) -> Result<Printer, Failure> {
        Ok(Printer { format: self.global.write_out.parse()?, hex: self.global.hex })
    }

    /// Returns whether the format is `simple`. Some commands then print additional text.
    pub(crate) fn is_simple(&self) -> bool {
        self.global.write_out == "simple"
    }

    /// Returns the endpoints from DNS if there is a domain, and from `--endpoints` otherwise.
    async fn endpoints(&self) -> Result<Vec<String>, Failure> {
        let found = self.discovered().await?;
        Ok(if found.is_empty() { self.global.endpoints.clone() } else { found })
    }

    async fn discovered(&self) -> Result<Vec<String>, Failure> {
        let Global { discovery_srv: domain, discovery_srv_name: name, insecure_discovery, .. } = &self.global;
        if domain.is_empty() {
            return Ok(Vec::new());
        }
        let error = |error: &dyn std::error::Error| Failure::new(Code::Error, error);
        let resolver = etcd_net::Resolver::system();
        let mut found = etcd_dns::find_endpoints(domain, name, &resolver).await.map_err(|e| error(&e))?;
        if !insecure_discovery {
            let (plain, secure) = found.into_iter().partition(|url| url.starts_with("http://"));
            let plain: Vec<String> = plain;
            plain
                .iter()
                .for_each(|url| screen::warn(format_args!("ignoring discovered insecure endpoint {url:?}")));
            found = secure;
        }
        Ok(found)
    }

    fn user(&self) -> Result<Option<User>, Failure> {
        let Global { auth_jwt_token: token, user, password, .. } = &self.global;
        if !token.is_empty() {
            return Ok(Some(User::Token(token.clone())));
        }
        user_with(user, password, "Password: ")
    }

    fn tls(&self) -> Result<Option<Arc<Tls>>, Failure> {
        let Global { cert, key, cacert, .. } = &self.global;
        for (name, value) in [("cert", cert), ("key", key), ("cacert", cacert)] {
            if value.as_deref() == Some("") {
                return Err(Failure::arguments(format!("empty string is passed to --{name} option")));
            }
        }
        // Certificates must be for the domain, not for the host that was found. This protects against forged
        // DNS records.
        let domain = &self.global.discovery_srv;
        let server_name = (!self.global.insecure_discovery && !domain.is_empty()).then(|| domain.clone());
        let files = Files { cert: cert.as_deref(), key: key.as_deref(), cacert: cacert.as_deref() };
        tls(&files, server_name, self.global.insecure_transport, self.global.insecure_skip_tls_verify)
    }
}

/// The certificate files of the options.
pub(crate) struct Files<'a> {
    pub(crate) cert: Option<&'a str>,
    pub(crate) key: Option<&'a str>,
    pub(crate) cacert: Option<&'a str>,
}

/// Reads the certificates. Returns `None` if no TLS option is set.
pub(crate) fn tls(
    files: &Files<'_>,
    server_name: Option<String>,
    is_insecure: bool,
    skip_verify: bool,
) -> Result<Option<Arc<Tls>>, Failure> {
    let refused = |error: LoadError| Failure::arguments(error);
    let Files { cert, key, cacert } = files;
    let client = match (cert, key) {
        (Some(cert), Some(key)) => Some(Pair { cert: cert.into(), key: key.into() }),
        (None, None) => None,
        _ => {
            let text = |file: &Option<&str>| file.unwrap_or_default().to_owned();
            return Err(refused(LoadError::HalfPair { cert: text(cert), key: text(key) }));
        }
    };
    let has_files = client.is_some() || cacert.is_some() || server_name.is_some();
    let options = Options {
        client,
        trusted_ca: cacert.map(Into::into),
        skip_verify,
        server_name,
        ..Options::default()
    };
    (has_files || !is_insecure || skip_verify).then(|| Tls::load(options).map_err(refused)).transpose()
}

/// Splits `name:password`, or asks for the password.
pub(crate) fn user_with(user: &str, password: &str, question: &str) -> Result<Option<User>, Failure> {
    if user.is_empty() {
        return Ok(None);
    }
    let (name, password) = if !password.is_empty() {
        (user, password.to_owned())
    } else if let Some((name, password)) = user.split_once(':') {
        (name, password.to_owned())
    } else {
        (user, questions::ask_secret(question)?)
    };
    Ok(Some(User::Password { name: name.to_owned(), password }))
}
