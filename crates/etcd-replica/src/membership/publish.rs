//! Publishes the name and the client URLs of this member in the cluster.

use std::time::Duration;

use etcd_api::Error;
use etcd_apply::Request;
use etcd_failpoints::{Failpoint, reach_async};
use etcd_proto::membershippb::{Attributes, ClusterMemberAttrSetRequest};
use tracing::{info, warn};

use crate::log::ReplicatedLog;

/// The pause before a failed attempt is repeated.
const PAUSE: Duration = Duration::from_millis(100);

/// Publishes the attributes of this member, and repeats this until it succeeds.
///
/// # Errors
/// [`Error::Stopped`] if the member stops.
pub(crate) async fn publish(log: &ReplicatedLog, name: &str, client_urls: &[String]) -> Result<(), Error> {
    let id = log.member_id;
    let attributes = Attributes { name: name.to_owned(), client_urls: client_urls.to_vec() };
    let request = ClusterMemberAttrSetRequest { member_id: id.get(), member_attributes: Some(attributes) };
    reach_async(Failpoint::BeforePublishing).await;
    loop {
        let outcome = tokio::select! {
            outcome = log.propose(None, Request::ClusterMemberAttrSet(request.clone())) => outcome,
            // The snapshot may contain the entry, and then the proposal would wait for its timeout.
            () = log.raft.snapshot_installed() => continue,
        };
        match outcome {
            Ok(_) => {
                info!(member_id = %id, name, client_urls = client_urls.join(","), "published local member to cluster through raft");
                return Ok(());
            }
            Err(Error::Stopped) => return Err(Error::Stopped),
            Err(Error::NoLeader) => tokio::time::sleep(PAUSE).await,
            Err(error) => {
                warn!(member_id = %id, %error, "failed to publish local member to cluster through raft");
                tokio::time::sleep(PAUSE).await;
            }
        }
    }
}
