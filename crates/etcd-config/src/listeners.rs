//! Checks for listeners. They are made after the cluster is known.

use crate::config::Config;
use crate::parse::Failure;

impl Config {
    /// Checks that every listen URL can be served with the configured certificates.
    ///
    /// etcd checks this when it binds the URLs. Here it is a separate step after the check of the initial
    /// cluster, so that errors in the cluster are reported first.
    ///
    /// # Errors
    /// One of etcd's texts for each URL.
    /// # Source
    /// etcd `client/pkg/transport/listener_tls.go`, `server/embed/etcd.go` `configureClientListeners`.
    pub fn check_listeners(&self) -> Result<(), Failure> {
        let mut errors = Vec::new();
        let peer = &self.peer_tls;
        if !peer.auto_tls && peer.cert_file.is_empty() && peer.key_file.is_empty() {
            errors.extend(self.listen_peer_urls.iter().filter(|url| url.scheme().is_tls()).map(|url| {
                format!(
                    "cannot listen on TLS for {}: KeyFile and CertFile are not presented",
                    url.authority()
                )
            }));
        }
        let client = &self.client_tls;
        if !client.auto_tls && client.cert_file.is_empty() && client.key_file.is_empty() {
            let urls = self.listen_client_urls.iter().chain(self.listen_client_http_urls.iter());
            errors.extend(urls.filter(|url| url.scheme().is_tls()).map(|url| {
                format!("TLS key/cert (--cert-file, --key-file) must be provided for client url {url} with HTTPS scheme")
            }));
            if self.listen_metrics_urls.iter().any(|url| url.scheme().is_tls()) {
                errors.push(
                    "client TLS key/cert (--cert-file, --key-file) must be provided for metrics secure url"
                        .to_owned(),
                );
            }
        }
        if errors.is_empty() {
            return Ok(());
        }
        Err(Failure { errors, exit_code: 1, usage: false })
    }
}
