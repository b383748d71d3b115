//! Adding, promoting, updating and removing members over gRPC. `etcdctl::script` tests the member commands of
//! `etcdctl`.

mod floors;
mod json;
mod life;
mod recovery;
mod refusals;
mod sequences;
mod timelines;
mod under_load;

use etcd_it::{DEADLINE, Server};
use etcd_proto::etcdserverpb::cluster_client::ClusterClient;
use etcd_proto::etcdserverpb::{
    Member, MemberAddRequest, MemberAddResponse, MemberListRequest, MemberPromoteRequest,
    MemberRemoveRequest, MemberUpdateRequest,
};
use etcd_testkit::{MemberSpec, Probe, initial_cluster, wait_until};
use tokio::runtime::Runtime;
use tonic::transport::Channel;
use tonic::{Code, Status};

use crate::discovery::Hosts;

/// Sends membership changes to one member.
pub(crate) struct Cluster {
    runtime: Runtime,
    client: ClusterClient<Channel>,
}

impl Cluster {
    pub(crate) fn at(url: String) -> Self {
        let runtime = etcd_it::runtime();
        let client = runtime.block_on(ClusterClient::connect(url)).unwrap();
        Self { runtime, client }
    }

    /// Adds a member and returns its id. Repeats the request until enough connections are open for long enough.
    pub(crate) fn add(&self, spec: &MemberSpec, is_learner: bool) -> u64 {
        let request = MemberAddRequest { peer_ur_ls: vec![spec.peer_url()], is_learner };
        let added = wait_until("a member to be added", DEADLINE, || {
            let added = self.runtime.block_on(self.client.clone().member_add(request.clone()));
            added.map_err(|status| temporary(&status))
        });
        let MemberAddResponse { member, members, .. } = added.unwrap().into_inner();
        let member = member.unwrap();
        assert_eq!((member.name.as_str(), member.is_learner), ("", is_learner));
        assert!(members.contains(&member), "{members:?}");
        member.id
    }

    /// Promotes a learner. Repeats the request until the learner has caught up.
    pub(crate) fn promote(&mut self, id: u64) -> Vec<Member> {
        let promoted = wait_until("a learner to be promoted", DEADLINE, || {
            let promoted = self.runtime.block_on(self.client.member_promote(MemberPromoteRequest { id }));
            promoted.map_err(|status| {
                assert!(status.message().contains("in sync with leader"), "{status:?}");
                status.to_string()
            })
        });
        promoted.unwrap().into_inner().members
    }

    fn remove(&mut self, id: u64) -> Vec<Member> {
        let removed = wait_until("a member to be removed", DEADLINE, || {
            let removed = self.runtime.block_on(self.client.member_remove(MemberRemoveRequest { id }));
            removed.map_err(|status| temporary(&status))
        });
        removed.unwrap().into_inner().members
    }

    fn update(&mut self, id: u64, peer_urls: &[&str]) -> Result<Vec<Member>, Status> {
        let peer_ur_ls = peer_urls.iter().map(|url| (*url).to_owned()).collect();
        let request = MemberUpdateRequest { id, peer_ur_ls };
        Ok(self.runtime.block_on(self.client.member_update(request))?.into_inner().members)
    }

    fn members(&mut self, linearizable: bool) -> Vec<Member> {
        let listed = self.runtime.block_on(self.client.member_list(MemberListRequest { linearizable }));
        listed.unwrap().into_inner().members
    }
}

/// Returns the text of the error if a later attempt may succeed.
fn temporary(status: &Status) -> String {
    assert_eq!(status.code(), Code::Unavailable, "{status:?}");
    status.to_string()
}

/// Starts a member that was added to a cluster with the members `others`.
pub(crate) fn join(hosts: &Hosts, index: usize, others: &[usize]) -> Server {
    let mut members: Vec<_> = others.iter().map(|other| hosts.specs[*other].clone()).collect();
    // The new member may ask any peer for the member list.
    for peer in &members {
        let applied =
            wait_until("a peer to apply the addition", DEADLINE, || match Probe::of(peer).members() {
                Ok(known) if known.len() > others.len() => Ok(()),
                other => Err(format!("{other:?}")),
            });
        applied.unwrap();
    }
    members.push(hosts.specs[index].clone());
    let initial = format!("--initial-cluster={}", initial_cluster(&members));
    hosts.start(index, &[&initial, "--initial-cluster-state=existing"])
}
