//! Reads the members from a database.

use std::collections::BTreeSet;

use etcd_apply::records::CLUSTER_VERSION_KEY;
use etcd_membership::{Cluster, ClusterId, Member, MemberId};
use etcd_proto::raftpb::ConfState;
use etcd_storage::Bucket;

use crate::{CopyError, Rows};

/// Reads the members, the removed members and the cluster version. The cluster id is 0, because the database
/// does not contain it.
///
/// # Errors
/// If the database cannot be read, or a record is invalid.
pub fn cluster(rows: &dyn Rows) -> Result<Cluster, CopyError> {
    let mut members: Vec<Member> = Vec::new();
    rows.read(Bucket::MEMBERS.name(), &mut |key, value| {
        let member = serde_json::from_slice(value).map_err(|_| CopyError::malformed(Bucket::MEMBERS, key))?;
        members.push(member);
        Ok(())
    })?;
    let mut removed: Vec<MemberId> = Vec::new();
    rows.read(Bucket::MEMBERS_REMOVED.name(), &mut |key, _| {
        let id = std::str::from_utf8(key).ok().and_then(|id| id.parse().ok());
        removed.push(id.ok_or_else(|| CopyError::malformed(Bucket::MEMBERS_REMOVED, key))?);
        Ok(())
    })?;
    let mut cluster = Cluster::new(ClusterId::new(0), members).with_removed(removed);
    if let Some(version) = rows.get(Bucket::CLUSTER, CLUSTER_VERSION_KEY)? {
        let version = std::str::from_utf8(&version).ok().and_then(|version| version.parse().ok());
        cluster
            .set_version(version.ok_or_else(|| CopyError::malformed(Bucket::CLUSTER, CLUSTER_VERSION_KEY))?);
    }
    Ok(cluster)
}

/// Returns the Raft configuration for these members.
///
/// Do not use the record `confState` of Go's etcd instead. After a restore it still describes the old
/// cluster.
pub fn conf_state(cluster: &Cluster) -> ConfState {
    let ids = |is_learner| {
        let members = cluster.members().filter(move |member| member.is_learner == is_learner);
        members.map(|member| member.id.get()).collect()
    };
    ConfState { voters: ids(false), learners: ids(true), ..ConfState::default() }
}

/// Checks that the members of a database are those of Raft's configuration.
///
/// # Errors
/// [`CopyError::StaleMember`]. Before 3.5.26, Go's etcd only relied on its v2 store: its database can still contain removed
/// members, and voters as learners.
pub fn check_members(cluster: &Cluster, raft: &ConfState) -> Result<(), CopyError> {
    let roles = |state: &ConfState| -> BTreeSet<(u64, bool)> {
        let voters = state.voters.iter().map(|id| (*id, false));
        voters.chain(state.learners.iter().map(|id| (*id, true))).collect()
    };
    match roles(&conf_state(cluster)).symmetric_difference(&roles(raft)).next() {
        Some((id, _)) => Err(CopyError::StaleMember { id: MemberId::new(*id) }),
        None => Ok(()),
    }
}
