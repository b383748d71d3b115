//! The peer port of a member, and the settings of its connections to other members.

use std::net::IpAddr;
use std::num::NonZeroU64;
use std::sync::Arc;
use std::time::Duration;

use axum::Router;
use etcd_http::{Routes, Workers};
use etcd_membership::Urls;
use etcd_replica::Network;
use etcd_tls::Tls;
use etcd_transport::port_options;
use tokio::task::JoinSet;
use tokio_util::sync::CancellationToken;
use tracing::{info, warn};

use crate::listeners::Port;
use crate::tls::MemberTls;

/// Settings of the connections between members.
#[derive(Debug)]
pub(crate) struct PeerSettings {
    /// `--initial-advertise-peer-urls`.
    pub(crate) advertise_urls: Vec<String>,
    /// The gate `SetMemberLocalAddr`: the address from which this member connects to others.
    pub(crate) local_address: Option<IpAddr>,
    pub(crate) dial_timeout: Duration,
    pub(crate) read_timeout: Duration,
    pub(crate) write_timeout: Duration,
    /// In bytes per second; 0 means no limit.
    pub(crate) snapshot_rate_limit: u64,
    pub(crate) max_request_bytes: usize,
}

impl PeerSettings {
    /// Returns how the engine connects to other members.
    pub(crate) fn network(&self, tls: Arc<Tls>) -> Network {
        Network { advertise_urls: self.advertise_urls.clone(), transport: self.transport(tls) }
    }

    fn transport(&self, tls: Arc<Tls>) -> etcd_transport::Options {
        let defaults = etcd_transport::Options::default();
        etcd_transport::Options {
            tls: Some(tls),
            local_address: self.local_address,
            dial_timeout: self.dial_timeout,
            read_timeout: self.read_timeout,
            write_timeout: self.write_timeout,
            snapshot_rate_limit: NonZeroU64::new(self.snapshot_rate_limit),
            // A message must be able to contain an entry of the maximum size of a client request.
            max_message_bytes: defaults.max_message_bytes.max(self.max_request_bytes.saturating_mul(2)),
            ..defaults
        }
    }

    /// Returns the options of the peer port without TLS.
    fn port(&self) -> etcd_http::Options {
        etcd_http::Options { write_timeout: Some(self.write_timeout), ..port_options() }
    }
}

/// Finds the address from which this member connects to others: the first advertised one that other hosts can reach.
///
/// # Source
/// etcd `server/embed/config.go` `InferLocalAddr`.
pub(crate) fn find_local_address(advertised: &Urls) -> Option<IpAddr> {
    let mut addresses = advertised.iter().filter_map(|url| url.host().parse::<IpAddr>().ok());
    let found = addresses.find(|address| !address.is_loopback() && !address.is_unspecified());
    match found {
        Some(address) => info!(%address, "setting member local address"),
        None => warn!(
            advertise_peer_urls = %advertised,
            "unable to set a member local address due to lack of suitable local addresses"
        ),
    }
    found
}

/// The listeners for other members.
pub(crate) struct Peers {
    tasks: JoinSet<()>,
    drain: CancellationToken,
}

impl Peers {
    /// Serves the peer ports until [`Peers::drain`].
    pub(crate) fn serve(settings: &PeerSettings, ports: Vec<Port>, tls: &MemberTls, routes: Router) -> Self {
        let (mut tasks, drain) = (JoinSet::new(), CancellationToken::new());
        let routes = Routes(routes);
        let secure = tls.secure_peer_port(settings.port());
        for Port { listener, is_tls, address, file, .. } in ports {
            info!(address, is_tls, "serving peer traffic");
            let options = if is_tls { secure.clone() } else { settings.port() };
            let (routes, drain) = (routes.clone(), drain.clone());
            tasks.spawn(async move {
                etcd_http::serve(listener, routes, options, &Workers::default(), drain).await;
                drop(file);
            });
        }
        Self { tasks, drain }
    }

    /// Stops accepting connections from members. Open streams continue until the engine stops.
    pub(crate) fn drain(&self) {
        self.drain.cancel();
    }

    /// Waits until all connections have ended.
    pub(crate) async fn join(mut self) {
        while self.tasks.join_next().await.is_some() {}
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn time_limits_hold_in_both_directions() -> Result<(), Box<dyn std::error::Error>> {
        let (read, write) = (Duration::from_secs(7), Duration::from_secs(9));
        let settings = PeerSettings {
            advertise_urls: Vec::new(),
            local_address: None,
            dial_timeout: Duration::from_secs(1),
            read_timeout: read,
            write_timeout: write,
            snapshot_rate_limit: 0,
            max_request_bytes: 1,
        };
        let tls = Tls::load(etcd_tls::Options { skip_verify: true, ..Default::default() })?;
        let dialled = settings.transport(tls);
        assert_eq!((dialled.read_timeout, dialled.write_timeout), (read, write));
        assert_eq!(settings.port().write_timeout, Some(write));
        Ok(())
    }

    #[test]
    fn the_local_address_is_the_first_one_that_others_can_reach() -> Result<(), Box<dyn std::error::Error>> {
        let find = |urls: &[&str]| Urls::new(urls).map(|urls| find_local_address(&urls));
        let urls = ["http://127.0.0.1:1", "http://infra0:1", "http://10.0.0.2:1", "http://10.0.0.3:1"];
        assert_eq!(find(&urls)?, Some("10.0.0.2".parse()?));
        assert_eq!(find(&["https://[fd00::1]:1"])?, Some("fd00::1".parse()?));
        assert_eq!(find(&urls[..2])?, None);
        Ok(())
    }
}
