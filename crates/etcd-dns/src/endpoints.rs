//! Client endpoints.

use etcd_net::Resolver;

use crate::error::DnsError;
use crate::service::{CLIENTS, record_name, url, with_suffix};
use crate::target::{Target, look_up};

/// A client endpoint, with the record that contains it.
#[derive(Debug, Clone, PartialEq, Eq)]
#[non_exhaustive]
pub struct Endpoint {
    /// The client URL.
    pub url: String,
    /// Host, port, priority and weight.
    pub target: Target,
}

/// Returns the client URLs in the records of `domain`: those with TLS first, each group by priority. `suffix`
/// may be empty.
///
/// # Errors
/// If neither service has a record.
pub async fn find_endpoints(
    domain: &str,
    suffix: &str,
    resolver: &Resolver,
) -> Result<Vec<String>, DnsError> {
    let found = find_ranked_endpoints(domain, suffix, resolver).await?;
    Ok(found.into_iter().map(|endpoint| endpoint.url).collect())
}

/// Returns the same endpoints as [`find_endpoints`], with their priorities and weights.
///
/// # Errors
/// If neither service has a record.
/// # Source
/// etcd `client/pkg/srv/srv.go`, `GetClient`.
pub async fn find_ranked_endpoints(
    domain: &str,
    suffix: &str,
    resolver: &Resolver,
) -> Result<Vec<Endpoint>, DnsError> {
    let [tls, plain] = CLIENTS.map(|(service, scheme)| (with_suffix(service, suffix), scheme));
    let (tls_name, plain_name) = (record_name(&tls.0, domain), record_name(&plain.0, domain));
    let (found_tls, found_plain) = tokio::join!(look_up(&tls_name, resolver), look_up(&plain_name, resolver));
    if let (Err(tls), Err(plain)) = (&found_tls, &found_plain) {
        return Err(DnsError::NoEndpoints { tls: tls.clone(), plain: plain.clone() });
    }
    let mut endpoints = Vec::new();
    for (found, scheme) in [(found_tls, tls.1), (found_plain, plain.1)] {
        let targets = found.unwrap_or_default().into_iter();
        endpoints
            .extend(targets.map(|target| Endpoint { url: url(scheme, &target.host, target.port), target }));
    }
    Ok(endpoints)
}
