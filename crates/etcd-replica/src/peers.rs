//! Connects the member to the transport: incoming and outgoing messages, and the calls on the peer port.

pub(crate) mod node;
pub(crate) mod outbox;
pub(crate) mod port;

use std::sync::Arc;

use etcd_membership::{ClusterId, MemberId};
use etcd_transport::{PeerClient, Transport, UrlError};
use prometheus_client::registry::Registry;

use crate::stored::Identity;
use crate::versions::{MIN_CLUSTER_VERSION, PEER_VERSION};
use node::PeerNode;

/// The options of the connections to other members.
#[derive(Debug)]
pub struct Network {
    /// The peer URLs of this member. Others use them until the log has its entry.
    pub advertise_urls: Vec<String>,
    /// Certificates, time limits and sizes.
    pub transport: etcd_transport::Options,
}

impl Network {
    /// Returns how the member with these ids introduces itself to its peers.
    pub fn identity(&self, member: MemberId, cluster: ClusterId) -> etcd_transport::Identity {
        etcd_transport::Identity {
            member,
            cluster,
            server_version: PEER_VERSION.to_string(),
            min_cluster_version: MIN_CLUSTER_VERSION.to_owned(),
            peer_urls: self.advertise_urls.clone(),
        }
    }

    /// Returns a client for single requests to other members.
    pub(crate) fn client(&self, known: &Identity) -> PeerClient {
        PeerClient::new(self.transport.tls.clone())
            .with_local_address(self.transport.local_address)
            .with_cluster(known.cluster_id())
    }

    /// Connects to the members that are known at the start. Received messages are passed to `node`.
    pub(crate) fn connect(
        self,
        known: &Identity,
        node: PeerNode,
        registry: &mut Registry,
    ) -> Result<Transport, UrlError> {
        let identity = self.identity(known.member_id, known.cluster_id());
        let transport = Transport::new(identity, Arc::new(node), self.transport, registry);
        for member in known.initial.members().filter(|member| member.id != known.member_id) {
            transport.add_peer(member.id, &member.peer_urls)?;
        }
        Ok(transport)
    }
}
