//! Changes that follow each other at once, and the removal of the leader.

use etcd_it::{Ctl, TestCluster, cluster, is_go_3_4, start};
use etcd_proto::etcdserverpb::{MemberAddRequest, MemberRemoveRequest};

use super::Cluster;

fn start_unchecked(members: usize) -> (TestCluster, Vec<Cluster>) {
    let mut members = start(cluster(members).argument("--strict-reconfig-check=false"));
    members.wait_for_names();
    let clients = members.client_urls().into_iter().map(Cluster::at).collect();
    (members, clients)
}

impl Cluster {
    /// Unlike [`Cluster::remove`], makes one attempt.
    fn remove_once(&mut self, id: u64) -> Vec<u64> {
        let removed = self.runtime.block_on(self.client.member_remove(MemberRemoveRequest { id }));
        removed.unwrap().into_inner().members.iter().map(|member| member.id).collect()
    }
}

/// etcd 3.7.1 makes thousands of such changes without an error.
#[test]
fn no_change_is_lost_after_an_acknowledged_one() {
    if is_go_3_4() {
        eprintln!("NOT TESTED: etcd 3.4 drops such changes");
        return;
    }
    let (_members, mut clients) = start_unchecked(3);
    for round in 0..90 {
        // All orders of members occur.
        let [first, second, third] = [round % 3, round / 3 % 3, round / 9 % 3];
        // The id is derived from the URL and the second, and the id of a removed member is refused.
        let request = MemberAddRequest {
            peer_ur_ls: vec![format!("http://127.0.0.2:{}", round + 1)],
            is_learner: true,
        };
        let Cluster { runtime, client } = &mut clients[first];
        let id = runtime.block_on(client.member_add(request)).unwrap().into_inner().member.unwrap().id;
        clients[second].update(id, &["http://127.0.0.1:2"]).unwrap();
        assert_eq!(clients[third].remove_once(id).len(), 3);
    }
}

#[test]
fn a_leader_transfers_leadership_before_it_is_removed() {
    if is_go_3_4() {
        eprintln!("NOT TESTED: a leader of etcd 3.4 just stops");
        return;
    }
    // The leader gets the request from a client, or from a follower.
    for distance in [0, 1] {
        let (mut members, mut clients) = start_unchecked(3);
        let leader = members.wait_for_leader().unwrap();
        let metrics = members.member(leader).probe().metrics().unwrap();
        let id = u64::from_str_radix(metrics.server_id().unwrap(), 16).unwrap();
        let left = clients[(leader + distance) % 3].remove_once(id);
        assert!(left.len() == 2 && !left.contains(&id), "{left:?}");
        assert_eq!(Ctl::ours(&[&members.client_urls()[(leader + 2) % 3]]).ok(&["put", "k", "v"]), "OK\n");
        assert!(members.wait_for_end(leader).unwrap().success());
        let log = std::fs::read_to_string(members.member(leader).log()).unwrap();
        assert!(log.contains("this leader is being removed; transferring leadership"), "{log}");
    }
}
