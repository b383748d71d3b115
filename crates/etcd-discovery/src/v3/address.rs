//! Addresses of endpoints.

use std::fmt;

use etcd_net::Endpoint;

use crate::error::DiscoveryError;

/// The address of one endpoint.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct Address {
    pub(super) endpoint: Endpoint,
    pub(super) tls: bool,
}

impl Address {
    /// Parses an [`Endpoint`]. If its scheme does not decide, TLS is used if it is configured.
    pub(super) fn parse(text: &str, has_tls: bool) -> Result<Self, DiscoveryError> {
        let invalid =
            |reason: &str| DiscoveryError::InvalidUrl { url: text.to_owned(), reason: reason.to_owned() };
        let endpoint = Endpoint::parse(text);
        if let Some(address) = endpoint.tcp() {
            let address =
                address.map_err(|_| invalid("it is not host:port, or a URL of http, https or unix"))?;
            if address.port() == 0 {
                return Err(invalid("it has no port"));
            }
        }
        let tls = endpoint.tls().unwrap_or(has_tls);
        if tls && !has_tls {
            return Err(invalid("there are no certificates to trust for https"));
        }
        Ok(Self { endpoint, tls })
    }
}

impl fmt::Display for Address {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let scheme = if self.endpoint.tcp().is_some() { "http" } else { "unix" };
        write!(f, "{scheme}{}://{}", if self.tls { "s" } else { "" }, self.endpoint.address())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn schemes_select_tls() {
        for (text, has_tls, shown) in [
            ("10.0.1.5:2379", false, "http://10.0.1.5:2379"),
            ("10.0.1.5:2379", true, "https://10.0.1.5:2379"),
            ("http://etcd.example.com:2379/", true, "http://etcd.example.com:2379"),
            (":2379", false, "http://:2379"),
            ("unix:///run/etcd.sock", false, "unix:///run/etcd.sock"),
            ("https://[::1]:2379", true, "https://[::1]:2379"),
        ] {
            assert_eq!(Address::parse(text, has_tls).unwrap().to_string(), shown);
        }
        for text in ["", "host", "host:", "host:99999", "ftp://host:1", "https://host:1", "u:p@h:1"] {
            let error = Address::parse(text, false).unwrap_err();
            assert!(matches!(error, DiscoveryError::InvalidUrl { .. }), "{text}: {error:?}");
        }
    }
}
