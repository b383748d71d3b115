//! The certificate of a server.

use etcd_tls::Options;
use tokio::time::timeout;

use super::{Client, Settings, Tls};

impl Client {
    /// Returns the certificate of the first endpoint, DER. It is not verified, so it may have expired.
    /// Returns `None` without TLS or without a response.
    pub(crate) async fn certificate(&self) -> Option<Vec<u8>> {
        let endpoint =
            self.settings.endpoints.first().filter(|endpoint| self.settings.speaks_tls(endpoint))?;
        let files = etcd_tls::Tls::load(Options { skip_verify: true, ..Options::default() }).ok()?;
        let tls = Tls { files: Some(files), is_default: true };
        let settings = Settings { tls, ..Settings::clone(&self.settings) };
        let opened = async { settings.dial_tls(endpoint, &endpoint.route().await?, b"h2").await };
        let stream = timeout(settings.dial_timeout, opened).await.ok()?.ok()?;
        stream.certificate().map(<[u8]>::to_vec)
    }
}
