//! The ports of a member. They are opened before anything is written to disk.

use etcd_api::ServiceSet;
use etcd_membership::Urls;
use etcd_net::ListenOptions;

use crate::listeners::{ListenError, Port, bind_clients, bind_peers};

/// The listen URLs, by purpose.
#[derive(Debug)]
pub(crate) struct PortSettings {
    pub(crate) peers: Urls,
    pub(crate) clients: Urls,
    pub(crate) http: Urls,
    pub(crate) metrics: Urls,
    pub(crate) sockets: ListenOptions,
}

/// Open ports that are not served yet.
pub(crate) struct Ports {
    pub(crate) peers: Vec<Port>,
    pub(crate) clients: Vec<(ServiceSet, Port)>,
}

impl Ports {
    /// Opens a port for each URL.
    ///
    /// # Errors
    /// [`ListenError`] for the first port that cannot be opened. The other ports are closed.
    pub(crate) async fn bind(settings: &PortSettings) -> Result<Self, ListenError> {
        let peers = bind_peers(settings.peers.iter(), settings.sockets).await?;
        let has_http_ports = settings.http.iter().next().is_some();
        let main = if has_http_ports { ServiceSet::Grpc } else { ServiceSet::All };
        let mut clients = Vec::new();
        for (services, urls) in [
            (main, &settings.clients),
            (ServiceSet::Http, &settings.http),
            (ServiceSet::Metrics, &settings.metrics),
        ] {
            let opened = bind_clients(urls.iter(), settings.sockets).await?;
            clients.extend(opened.into_iter().map(|port| (services, port)));
        }
        Ok(Self { peers, clients })
    }
}
