//! Reads the state of a member over plain HTTP.

use std::path::Path;
use std::time::Duration;

use serde_json::Value;

use ureq::tls::{Certificate, ClientCert, PrivateKey, RootCerts, TlsConfig};

use crate::{CertFiles, MemberSpec, Metrics, Security};

const TIMEOUT: Duration = Duration::from_secs(2);

/// Sends HTTP requests to one member. It is cheap to create, and keeps its connection.
#[derive(Debug, Clone)]
pub struct Probe {
    client: ureq::Agent,
    /// For the peer port, with the certificate of a member.
    peer: ureq::Agent,
    client_url: String,
    peer_url: String,
}

/// The response of `/version`.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Version {
    /// The member's own version.
    pub server: String,
    /// The cluster version.
    pub cluster: String,
}

/// The response of `/readyz`.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Readiness {
    /// The member serves clients.
    Ready,
    /// The member does not serve clients. The text of the response says why.
    NotReady(String),
}

/// One entry of `/members` on the peer port.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct PeerMember {
    /// Member id.
    pub id: u64,
    /// Empty until the member has published its attributes.
    pub name: String,
    /// Peer URLs.
    pub peer_urls: Vec<String>,
    /// Empty until the member has published its attributes.
    pub client_urls: Vec<String>,
    /// Whether it is a learner.
    pub is_learner: bool,
}

/// A request failed.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum ProbeError {
    /// There is no response: the connection was refused, timed out, or is not HTTP.
    #[error("{url}: {source}")]
    NoResponse {
        /// The requested URL.
        url: String,
        /// The cause.
        source: Box<ureq::Error>,
    },
    /// The status code is not 200.
    #[error("{url}: HTTP status {status}")]
    Status {
        /// The requested URL.
        url: String,
        /// The status code.
        status: u16,
    },
    /// The response does not have the format of etcd.
    #[error("{url}: unexpected response {body:?}")]
    UnexpectedResponse {
        /// The requested URL.
        url: String,
        /// The response.
        body: String,
    },
}

impl Probe {
    /// Creates a probe of the member with these URLs.
    #[must_use]
    pub fn new(client_url: &str, peer_url: &str) -> Self {
        Self::with_security(client_url, peer_url, &Security::Plain)
    }

    /// Like [`new`](Self::new), for a member that may use TLS.
    #[must_use]
    pub fn with_security(client_url: &str, peer_url: &str, security: &Security) -> Self {
        Self::make(client_url, peer_url, security, TIMEOUT)
    }

    /// Creates a probe of the member in `spec` with a timeout for each response.
    #[must_use]
    pub fn with_timeout(spec: &MemberSpec, timeout: Duration) -> Self {
        Self::make(&spec.client_url(), &spec.peer_url(), &spec.security, timeout)
    }

    /// Creates a probe of the member with these URLs, with a timeout for each response.
    #[must_use]
    pub fn new_with_timeout(
        client_url: &str,
        peer_url: &str,
        security: &Security,
        timeout: Duration,
    ) -> Self {
        Self::make(client_url, peer_url, security, timeout)
    }

    fn make(client_url: &str, peer_url: &str, security: &Security, timeout: Duration) -> Self {
        // ureq has no crypto provider of its own here, and takes that of the process.
        let _already = rustls::crypto::aws_lc_rs::default_provider().install_default();
        let (client, peer) = match security {
            Security::Plain => (TlsConfig::default(), TlsConfig::default()),
            Security::Auto => {
                let unverified = TlsConfig::builder().disable_verification(true).build();
                (unverified.clone(), unverified)
            }
            // If a file cannot be read, the server will refuse the connection, and the test shows that error.
            Security::Files(files) => (
                with_certificates(&files.client_ca, &files.user).unwrap_or_default(),
                with_certificates(&files.peer_ca, &files.peer).unwrap_or_default(),
            ),
        };
        let agent = |tls| {
            ureq::Agent::config_builder()
                .timeout_global(Some(timeout))
                .http_status_as_error(false)
                .proxy(None)
                .tls_config(tls)
                .build()
                .new_agent()
        };
        let (client_url, peer_url) = (client_url.to_owned(), peer_url.to_owned());
        Self { client: agent(client), peer: agent(peer), client_url, peer_url }
    }

    /// Creates a probe of the member in `spec`.
    #[must_use]
    pub fn of(spec: &MemberSpec) -> Self {
        Self::with_security(&spec.client_url(), &spec.peer_url(), &spec.security)
    }

    /// Returns whether `/health` reports that the member is healthy. The status 503 is not an error here.
    ///
    /// # Errors
    /// If there is no response, or an unexpected one.
    pub fn health(&self) -> Result<bool, ProbeError> {
        let url = format!("{}/health", self.client_url);
        let (_, body) = self.get(&url)?;
        let json = serde_json::from_str::<Value>(&body).ok();
        match json.as_ref().and_then(|json| json["health"].as_str()) {
            Some(word) => Ok(word == "true"),
            None => Err(ProbeError::UnexpectedResponse { url, body }),
        }
    }

    /// Returns whether `/livez` reports that the member is live.
    ///
    /// # Errors
    /// If there is no response.
    pub fn is_live(&self) -> Result<bool, ProbeError> {
        Ok(self.get(&format!("{}/livez", self.client_url))?.0 == 200)
    }

    /// Requests `/readyz` on the client port.
    ///
    /// # Errors
    /// If there is no response, or its status is neither 200 nor 503.
    pub fn readiness(&self) -> Result<Readiness, ProbeError> {
        let url = format!("{}/readyz", self.client_url);
        match self.get(&url)? {
            (200, _) => Ok(Readiness::Ready),
            (503, reason) => Ok(Readiness::NotReady(reason)),
            (status, _) => Err(ProbeError::Status { url, status }),
        }
    }

    /// Requests `/version` on the client port.
    ///
    /// # Errors
    /// If there is no response, or an unexpected one.
    pub fn version(&self) -> Result<Version, ProbeError> {
        let url = format!("{}/version", self.client_url);
        let body = self.get_ok(&url)?;
        let json = serde_json::from_str::<Value>(&body).unwrap_or_default();
        let word = |key: &str| json[key].as_str().map(str::to_owned);
        match (word("etcdserver"), word("etcdcluster")) {
            (Some(server), Some(cluster)) => Ok(Version { server, cluster }),
            _ => Err(ProbeError::UnexpectedResponse { url, body }),
        }
    }

    /// Requests `/metrics` on the client port.
    ///
    /// # Errors
    /// If there is no response.
    pub fn metrics(&self) -> Result<Metrics, ProbeError> {
        self.get_ok(&format!("{}/metrics", self.client_url)).map(Metrics::new)
    }

    /// Requests `/members` on the peer port: the membership from the view of this member.
    ///
    /// # Errors
    /// If there is no response, or an unexpected one.
    pub fn members(&self) -> Result<Vec<PeerMember>, ProbeError> {
        let url = format!("{}/members", self.peer_url);
        let body = self.get_ok(&url)?;
        parse_members(&body).ok_or(ProbeError::UnexpectedResponse { url, body })
    }

    fn get_ok(&self, url: &str) -> Result<String, ProbeError> {
        match self.get(url)? {
            (200, body) => Ok(body),
            (status, _) => Err(ProbeError::Status { url: url.to_owned(), status }),
        }
    }

    fn get(&self, url: &str) -> Result<(u16, String), ProbeError> {
        let request = || {
            let agent = if url.starts_with(&self.peer_url) && !self.peer_url.is_empty() {
                &self.peer
            } else {
                &self.client
            };
            let mut response = agent.get(url).call()?;
            let body = response.body_mut().read_to_string()?;
            Ok((response.status().as_u16(), body))
        };
        request().map_err(|source| ProbeError::NoResponse { url: url.to_owned(), source: Box::new(source) })
    }
}

/// Returns a configuration with a client certificate and a trusted CA certificate.
fn with_certificates(authority: &Path, own: &CertFiles) -> Option<TlsConfig> {
    let certificate = |path: &Path| Certificate::from_pem(&std::fs::read(path).ok()?).ok();
    let key = PrivateKey::from_pem(&std::fs::read(&own.key).ok()?).ok()?;
    let own = ClientCert::new_with_certs(&[certificate(&own.cert)?], key);
    let trusted = RootCerts::new_with_certs(&[certificate(authority)?]);
    let tls = TlsConfig::builder().root_certs(trusted).client_cert(Some(own));
    Some(tls.build())
}

fn parse_members(body: &str) -> Option<Vec<PeerMember>> {
    let json: Value = serde_json::from_str(body).ok()?;
    let urls = |list: &Value| -> Vec<String> {
        list.as_array().into_iter().flatten().filter_map(|url| url.as_str().map(str::to_owned)).collect()
    };
    let member = |member: &Value| {
        Some(PeerMember {
            id: member["id"].as_u64()?,
            name: member["name"].as_str().unwrap_or_default().to_owned(),
            peer_urls: urls(&member["peerURLs"]),
            client_urls: urls(&member["clientURLs"]),
            is_learner: member["isLearner"].as_bool().unwrap_or(false),
        })
    };
    json.as_array()?.iter().map(member).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn members_with_and_without_optional_fields() {
        let body = r#"[{"id":10276657743932975437,"peerURLs":["http://127.0.0.1:2380"],"name":"a",
            "clientURLs":["http://127.0.0.1:2379"]},{"id":1,"peerURLs":["http://h:1"],"isLearner":true}]"#;
        let members = parse_members(body).unwrap();
        assert_eq!(members[0].id, 0x8e9e_05c5_2164_694d);
        assert_eq!(members[0].client_urls, ["http://127.0.0.1:2379"]);
        assert_eq!((members[1].name.as_str(), members[1].is_learner), ("", true));
    }

    #[test]
    fn invalid_member_lists() {
        for body in ["", "{}", "[{}]", r#"[{"id":"1"}]"#, "404 page not found"] {
            assert_eq!(parse_members(body), None, "{body}");
        }
    }
}
