//! Addresses of endpoints.

use etcd_net::Endpoint;

use crate::error::DiscoveryError;

/// Checks an [`Endpoint`], and returns it as a URL without a user. If its scheme does not decide, TLS is used if it
/// is configured.
pub(super) fn url_of(text: &str, has_tls: bool) -> Result<String, DiscoveryError> {
    let invalid =
        |reason: &str| DiscoveryError::InvalidUrl { url: text.to_owned(), reason: reason.to_owned() };
    let endpoint = Endpoint::parse(text);
    let scheme = match endpoint.tcp() {
        None => "unix",
        Some(Ok(address)) if address.port() != 0 => "http",
        Some(Ok(_)) => return Err(invalid("it has no port")),
        Some(Err(_)) => return Err(invalid("it is not host:port, or a URL of http, https or unix")),
    };
    let secure = if endpoint.tls().unwrap_or(has_tls) { "s" } else { "" };
    Ok(format!("{scheme}{secure}://{}", endpoint.address()))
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
            ("https://host:1", false, "https://host:1"),
            (":2379", false, "http://:2379"),
            ("unix:///run/etcd.sock", false, "unix:///run/etcd.sock"),
            ("https://[::1]:2379", true, "https://[::1]:2379"),
        ] {
            assert_eq!(url_of(text, has_tls).unwrap(), shown);
        }
        for text in ["", "host", "host:", "host:99999", "ftp://host:1", "u:p@h:1"] {
            let error = url_of(text, false).unwrap_err();
            assert!(matches!(error, DiscoveryError::InvalidUrl { .. }), "{text}: {error:?}");
        }
    }
}
