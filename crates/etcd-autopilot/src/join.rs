//! The request to join a cluster.

use etcd_membership::{ClusterId, MemberId};
use serde::{Deserialize, Serialize};

use crate::{Size, Wait};

/// The request of an empty member to be added as a learner. It can be repeated.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct JoinRequest {
    /// The cluster that the seeds have named.
    pub cluster_id: ClusterId,
    /// Id of the newcomer.
    pub id: MemberId,
    /// Name of the newcomer.
    pub name: String,
    /// The advertised peer URLs of the newcomer.
    pub peer_urls: Vec<String>,
    /// The size in the newcomer's settings.
    pub size: Size,
}

/// The response of the coordinator.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum JoinResponse {
    /// The id is a member now. The next round of the newcomer shows it.
    Admitted,
    /// The id was admitted earlier, and was removed before it started. The newcomer needs a new one.
    IdRemoved,
    /// The newcomer must ask again later.
    Wait(Wait),
}
