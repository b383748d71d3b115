//! Discovery services for tests: an etcd with one member, or `etcd-discovery-service`.

use std::ffi::OsString;
use std::path::Path;
use std::time::Duration;

use base64::Engine as _;
use base64::prelude::BASE64_STANDARD;

use crate::process::{Launch, Process, ProcessError};
use crate::wait::{WaitError, wait_until};
use crate::{MemberSpec, ReservedPort, Security, reserve_ports};

/// Maximum time until the service is healthy.
const DEADLINE: Duration = Duration::from_secs(60);

/// An etcd as a discovery service for v2 and v3. It is killed when this is dropped.
#[derive(Debug)]
pub struct DiscoveryService {
    _process: Process,
    url: String,
    _ports: Vec<ReservedPort>,
}

/// A discovery service cannot be started, or refuses a request.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum ServiceError {
    /// There are no free ports.
    #[error("no ports for a discovery service")]
    Ports(#[from] std::io::Error),
    /// The process cannot be started.
    #[error("the discovery service does not start")]
    Process(#[from] ProcessError),
    /// It is not healthy before the deadline.
    #[error("{0}")]
    Wait(#[from] WaitError),
    /// It has exited unexpectedly.
    #[error("the discovery service exited unexpectedly ({status}):\n{lines}")]
    Ended {
        /// Its exit status.
        status: std::process::ExitStatus,
        /// Its last log lines.
        lines: String,
    },
    /// It did not create a token.
    #[error("the discovery service did not create a token: {reason}")]
    NoToken {
        /// The cause.
        reason: String,
    },
    /// It refused a request.
    #[error("the discovery service refused to set {key}: {reason}")]
    Put {
        /// The key.
        key: String,
        /// The cause.
        reason: String,
    },
}

impl DiscoveryService {
    /// Starts the etcd `binary` with data and log in `directory`. With `v2`, it needs the flag `--enable-v2`.
    ///
    /// # Errors
    /// If it is not healthy within a minute.
    pub fn start(binary: &Path, directory: &Path, v2: bool) -> Result<Self, ServiceError> {
        let ports = reserve_ports(2)?;
        let spec = MemberSpec {
            name: "discovery".to_owned(),
            client_port: ports[0].get(),
            peer_port: ports[1].get(),
            data_dir: directory.join("discovery"),
            security: Security::Plain,
        };
        let mut arguments = spec.arguments(std::slice::from_ref(&spec), "discovery");
        if v2 {
            arguments.push(OsString::from("--enable-v2=true"));
        }
        let url = spec.client_url();
        let process = start_healthy(binary, arguments, directory, &url)?;
        Ok(Self { _process: process, url, _ports: ports })
    }

    /// Returns its client URL.
    #[must_use]
    pub fn url(&self) -> &str {
        &self.url
    }

    /// Returns the URL of a v2 token. The token may have no size yet.
    #[must_use]
    pub fn token(&self, token: &str) -> String {
        format!("{}/v2/keys/discovery/{token}", self.url)
    }

    /// Sets the size like `curl -X PUT <token>/_config/size -d value=<size>`. Returns the URL of the token.
    ///
    /// # Errors
    /// If the service refuses.
    pub fn set_size_v2(&self, token: &str, size: &str) -> Result<String, ServiceError> {
        let url = self.token(token);
        let key = format!("{url}/_config/size");
        match ureq::put(&key).send_form([("value", size)]) {
            Ok(_) => Ok(url),
            Err(error) => Err(ServiceError::Put { key, reason: error.to_string() }),
        }
    }

    /// Sets the size like `etcdctl put /_etcd/registry/<token>/_config/size <size>`.
    ///
    /// # Errors
    /// If the service refuses.
    pub fn set_size_v3(&self, token: &str, size: &str) -> Result<(), ServiceError> {
        let key = format!("/_etcd/registry/{token}/_config/size");
        let [encoded, value] = [key.as_str(), size].map(|text| BASE64_STANDARD.encode(text));
        let body = serde_json::json!({"key": encoded, "value": value}).to_string();
        match ureq::post(format!("{}/v3/kv/put", self.url)).send(body) {
            Ok(_) => Ok(()),
            Err(error) => Err(ServiceError::Put { key, reason: error.to_string() }),
        }
    }
}

/// A running `etcd-discovery-service`, which creates tokens. It is killed when this is dropped.
#[derive(Debug)]
pub struct TokenService {
    _process: Process,
    url: String,
    _ports: Vec<ReservedPort>,
}

impl TokenService {
    /// Starts `binary`, an `etcd-discovery-service`, with data and log in `directory`.
    ///
    /// # Errors
    /// If it is not healthy within a minute.
    pub fn start(binary: &Path, directory: &Path) -> Result<Self, ServiceError> {
        let ports = reserve_ports(3)?;
        let address = |index: usize| format!("127.0.0.1:{}", ports[index].get());
        let url = format!("http://{}", address(0));
        let mut data = OsString::from("--data-dir=");
        data.push(directory.join("discovery"));
        let flags = [
            format!("--listen={}", address(0)),
            format!("--storage-client-url=http://{}", address(1)),
            format!("--storage-peer-url=http://{}", address(2)),
        ];
        let arguments = flags.into_iter().map(OsString::from).chain([data]).collect();
        let process = start_healthy(binary, arguments, directory, &url)?;
        Ok(Self { _process: process, url, _ports: ports })
    }

    /// Creates a token for a cluster of `size` members and returns its URL.
    ///
    /// # Errors
    /// If the service does not create it.
    pub fn token(&self, size: &str) -> Result<String, ServiceError> {
        let response = ureq::get(format!("{}/new?size={size}", self.url)).call();
        let url = response.and_then(|mut response| response.body_mut().read_to_string());
        url.map_err(|error| ServiceError::NoToken { reason: error.to_string() })
    }
}

/// Starts a service and waits until `/health` under `url` responds.
fn start_healthy(
    binary: &Path,
    arguments: Vec<OsString>,
    directory: &Path,
    url: &str,
) -> Result<Process, ServiceError> {
    let log = directory.join("discovery.log");
    let launch = Launch { binary: binary.to_owned(), arguments, variables: Vec::new(), log };
    let mut process = Process::start(&launch)?;
    wait_until("the discovery service to be healthy", DEADLINE, || {
        if let Ok(Some(status)) = process.exit_status() {
            let lines = crate::last_lines(&launch.log, 5).join("\n");
            return Ok(Err(ServiceError::Ended { status, lines }));
        }
        let response = ureq::get(format!("{url}/health")).call();
        response.map(|_| Ok(())).map_err(|error| error.to_string())
    })??;
    Ok(process)
}
