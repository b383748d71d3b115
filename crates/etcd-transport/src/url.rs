//! Peer URLs, and the choice between several URLs of a peer.

use std::fmt;
use std::path::PathBuf;

use etcd_membership::Url;
use etcd_net::{Address, Proxies, Proxy};
use http::Uri;
use http::uri::Scheme;
use parking_lot::Mutex;

/// The text is not a valid peer URL.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum UrlError {
    /// The text is neither `scheme://host:port` nor the URL of a Unix socket.
    #[error("bad peer URL {text:?}: want http://host:port, https://host:port, unix:///path or unixs:///path")]
    Form {
        /// The text.
        text: String,
    },
    /// The peer has no URL.
    #[error("peer has no URL")]
    None,
}

/// The address of a peer.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct PeerUrl {
    text: String,
    pub(crate) tls: bool,
    /// The path of a Unix socket. `None` for TCP.
    pub(crate) socket: Option<PathBuf>,
    /// Host and port. For a Unix socket, only the name in the certificate.
    pub(crate) address: Address,
    /// The proxy that the environment has for this URL.
    pub(crate) proxy: Option<&'static Proxy>,
    /// The value of the `Host` header.
    pub(crate) authority: String,
}

impl PeerUrl {
    pub(crate) fn parse(text: &str) -> Result<Self, UrlError> {
        if let Some(url) = Self::parse_unix(text) {
            return Ok(url);
        }
        let bad = || UrlError::Form { text: text.to_owned() };
        let uri: Uri = text.parse().map_err(|_| bad())?;
        let tls = match uri.scheme() {
            Some(scheme) if *scheme == Scheme::HTTP => false,
            Some(scheme) if *scheme == Scheme::HTTPS => true,
            _ => return Err(bad()),
        };
        let authority = uri.authority().ok_or_else(bad)?;
        let host = authority.host().trim_start_matches('[').trim_end_matches(']');
        let port = authority.port_u16().ok_or_else(bad)?;
        if host.is_empty() || authority.as_str().contains('@') {
            return Err(bad());
        }
        let address = Address::of_url(host, port);
        Ok(Self {
            text: text.trim_end_matches('/').to_owned(),
            tls,
            socket: None,
            proxy: Proxies::of_environment().for_http(&address, tls),
            authority: address.authority(),
            address,
        })
    }

    /// # Source
    /// etcd `client/pkg/transport/transport.go`: host and port are a part of the path.
    fn parse_unix(text: &str) -> Option<Self> {
        const LOCALHOST: &str = "localhost";
        let url: Url = text.parse().ok()?;
        let socket = url.socket_path().filter(|path| !path.is_empty())?.into();
        let host = if url.host().is_empty() { LOCALHOST } else { url.host() };
        Some(Self {
            text: text.to_owned(),
            tls: url.scheme().is_tls(),
            socket: Some(socket),
            address: Address::new(host, 0),
            proxy: None,
            authority: LOCALHOST.to_owned(),
        })
    }

    pub(crate) fn parse_all(urls: &[String]) -> Result<Vec<Self>, UrlError> {
        if urls.is_empty() {
            return Err(UrlError::None);
        }
        urls.iter().map(|url| Self::parse(url)).collect()
    }

    /// Returns the proxy if it gets the requests themselves, and not a tunnel.
    pub(crate) fn forwarding_proxy(&self) -> Option<&'static Proxy> {
        self.proxy.filter(|proxy| !self.tls && proxy.forwards_requests())
    }

    pub(crate) fn as_str(&self) -> &str {
        &self.text
    }
}

impl fmt::Display for PeerUrl {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.text)
    }
}

/// Selects the URL of a peer that worked last.
///
/// # Source
/// etcd `server/etcdserver/api/rafthttp/urlpick.go`.
#[derive(Debug)]
pub(crate) struct UrlPicker {
    state: Mutex<(Vec<PeerUrl>, usize)>,
}

impl UrlPicker {
    /// `urls` must not be empty.
    pub(crate) fn new(urls: Vec<PeerUrl>) -> Self {
        assert!(!urls.is_empty(), "a peer has at least one URL");
        Self { state: Mutex::new((urls, 0)) }
    }

    pub(crate) fn update(&self, urls: Vec<PeerUrl>) {
        assert!(!urls.is_empty(), "a peer has at least one URL");
        *self.state.lock() = (urls, 0);
    }

    pub(crate) fn pick(&self) -> PeerUrl {
        let state = self.state.lock();
        state.0[state.1].clone()
    }

    /// Reports that this URL failed. If there is another one, it is used next.
    pub(crate) fn unreachable(&self, url: &PeerUrl) {
        let mut state = self.state.lock();
        let (urls, picked) = &mut *state;
        if urls[*picked] == *url {
            *picked = (*picked + 1) % urls.len();
        }
    }

    pub(crate) fn all(&self) -> Vec<String> {
        self.state.lock().0.iter().map(|url| url.text.clone()).collect()
    }
}

#[cfg(test)]
mod tests;
