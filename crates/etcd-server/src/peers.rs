//! The peer side of a member: the transport for Raft messages, and the peer port.

pub(crate) mod node;
pub(crate) mod outbox;
mod port;

use std::net::IpAddr;
use std::sync::Arc;
use std::time::Duration;

use etcd_consensus::Raft;
use etcd_http::{Routes, Workers};
use etcd_membership::{ClusterId, Urls};
use etcd_tls::Tls;
use etcd_transport::{Identity, PeerClient, Transport, only_for_cluster, port_options};
use prometheus_client::registry::Registry;
use tokio::sync::watch;
use tokio::task::JoinSet;
use tokio_util::sync::CancellationToken;
use tracing::{info, warn};

use crate::disk::Disk;
use crate::listeners::PeerPort;
use crate::peers::node::{Mismatch, PeerNode, ReceiveTimes};
use crate::replica::ServerReplica;
use crate::start_error::StartError;
use crate::tls::MemberTls;
use crate::{MIN_CLUSTER_VERSION, versions};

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
    pub(crate) max_request_bytes: usize,
}

impl PeerSettings {
    fn transport(&self, tls: Arc<Tls>) -> etcd_transport::Options {
        let defaults = etcd_transport::Options::default();
        etcd_transport::Options {
            tls: Some(tls),
            local_address: self.local_address,
            dial_timeout: self.dial_timeout,
            read_timeout: self.read_timeout,
            write_timeout: self.write_timeout,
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

/// The connections to other members.
pub(crate) struct Peers {
    pub(crate) transport: Transport,
    /// The latest reason why the cluster may refuse this member.
    pub(crate) mismatch: Arc<watch::Sender<Option<Mismatch>>>,
    /// Options of the peer port without TLS.
    port: etcd_http::Options,
    cluster: ClusterId,
    tls: MemberTls,
    local_address: Option<IpAddr>,
    tasks: JoinSet<()>,
    drain: CancellationToken,
}

impl Peers {
    /// Connects to the members that are known at the start. Received messages are passed to `raft`.
    ///
    /// # Errors
    /// [`StartError::Peer`] if the URL of a member is not valid.
    pub(crate) fn new(
        settings: &PeerSettings,
        disk: &Disk,
        raft: &Raft,
        tls: &MemberTls,
        registry: &mut Registry,
    ) -> Result<Self, StartError> {
        let known = &disk.identity;
        let identity = Identity {
            member: known.member_id,
            cluster: known.cluster_id(),
            server_version: versions::LOCAL.to_string(),
            min_cluster_version: MIN_CLUSTER_VERSION.to_owned(),
            peer_urls: settings.advertise_urls.clone(),
        };
        let mismatch = Arc::new(watch::Sender::new(None));
        let members = known.initial.members().cloned().collect();
        let node = PeerNode::new(
            raft.clone(),
            disk.cluster.clone(),
            members,
            disk.paths.clone(),
            Arc::clone(&mismatch),
            ReceiveTimes::register(registry),
        );
        let transport = Transport::new(identity, Arc::new(node), settings.transport(tls.peer()), registry);
        for member in known.initial.members().filter(|member| member.id != known.member_id) {
            transport.add_peer(member.id, &member.peer_urls)?;
        }
        Ok(Self {
            transport,
            mismatch,
            port: settings.port(),
            cluster: known.cluster_id(),
            tls: tls.clone(),
            local_address: settings.local_address,
            tasks: JoinSet::new(),
            drain: CancellationToken::new(),
        })
    }

    /// Serves the peer port until [`Peers::stop`].
    pub(crate) fn serve(&mut self, ports: Vec<PeerPort>, replica: ServerReplica) {
        let calls = port::router(replica.clone()).merge(etcd_transport::lease_routes(Arc::new(replica)));
        let routes = Routes(self.transport.router().merge(only_for_cluster(self.cluster, calls)));
        let secure = self.tls.secure_peer_port(self.port.clone());
        for PeerPort { listener, is_tls, address, file } in ports {
            info!(address, is_tls, "serving peer traffic");
            let options = if is_tls { secure.clone() } else { self.port.clone() };
            let (routes, drain) = (routes.clone(), self.drain.clone());
            self.tasks.spawn(async move {
                etcd_http::serve(listener, routes, options, &Workers::default(), drain).await;
                drop(file);
            });
        }
    }

    /// Returns a client for requests to other members. It uses the certificates of this member.
    pub(crate) fn client(&self) -> PeerClient {
        PeerClient::new(Some(self.tls.peer()))
            .with_local_address(self.local_address)
            .with_cluster(self.cluster)
    }

    /// Stops accepting connections from members. Open streams continue until [`Peers::stop`].
    pub(crate) fn drain(&self) {
        self.drain.cancel();
    }

    /// Closes all connections and waits until the tasks have ended.
    pub(crate) async fn stop(mut self) {
        self.drain();
        self.transport.stop().await;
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
