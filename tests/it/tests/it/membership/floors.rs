//! The peers remember that a member has run, and do not take a member that has moved for a copy.

use std::fs;

use etcd_it::{DEADLINE, Server};
use etcd_membership::MemberId;
use etcd_recovery::floors::Record;
use etcd_testkit::{MemberSpec, initial_cluster, wait_until};

use super::Cluster;
use crate::discovery::Hosts;

/// Starts the first three hosts as a cluster. Returns the flag with its members, the servers, and their ids.
fn form(hosts: &Hosts) -> (String, Vec<Server>, Vec<u64>) {
    let initial = format!("--initial-cluster={}", initial_cluster(&hosts.specs[..3]));
    let mut servers: Vec<Server> = (0..3).map(|index| hosts.start(index, &[&initial])).collect();
    servers.iter_mut().enumerate().for_each(|(index, server)| hosts.wait_for_health(index, server));
    let mut members = Cluster::at(hosts.specs[0].client_url()).members(true);
    members.sort_by(|a, b| a.name.cmp(&b.name));
    (initial, servers, members.iter().map(|member| member.id).collect())
}

#[test]
fn an_empty_member_is_stopped_by_a_peer_that_starts_after_it() {
    let hosts = Hosts::new(3);
    let (initial, servers, ids) = form(&hosts);
    let stored = wait_until("a peer to remember the member", DEADLINE, || {
        let file = fs::read(hosts.specs[2].data_dir.join("member/snap").join(Record::FILE));
        match file.ok().and_then(|file| Record::decode(&file)) {
            Some(record) if record.floor_of(MemberId::new(ids[1])).term > 1 => Ok(()),
            other => Err(format!("{other:?}")),
        }
    });
    stored.unwrap();
    drop(servers);

    fs::remove_dir_all(&hosts.specs[1].data_dir).unwrap();
    let mut empty = hosts.start(1, &[&initial]);
    empty.wait_for_output("serving peer traffic");
    let mut peer = hosts.start(2, &[&initial]);
    let ended = empty.wait();
    assert_eq!(ended.code, Some(1), "{ended:?}");
    assert!(ended.stderr.contains("remembers that this id has run before"), "{}", ended.stderr);
    assert!(peer.is_running() && !peer.output().contains("elected leader"), "{}", peer.output());
}

/// The second member moves to a new address. The third gets its former address and a new name while it is stopped, so
/// its own list says that it runs in the place of another member.
#[test]
fn moved_and_renamed_members_go_on() {
    let mut hosts = Hosts::new(4);
    let (_, mut servers, ids) = form(&hosts);
    let [second, third, free] = [1, 2, 3].map(|index| hosts.specs[index].clone());
    hosts.specs[1] = MemberSpec { peer_port: free.peer_port, ..second };
    hosts.specs[2] = MemberSpec { name: "renamed".to_owned(), peer_port: second.peer_port, ..third };
    drop(servers.pop());

    let mut cluster = Cluster::at(hosts.specs[0].client_url());
    for index in [1, 2] {
        let updated = wait_until("a member to be updated", DEADLINE, || {
            cluster
                .update(ids[index], &[&hosts.specs[index].peer_url()])
                .map_err(|status| super::temporary(&status))
        });
        updated.unwrap();
    }
    drop(servers.pop());
    for index in [1, 2] {
        servers.push(hosts.start(index, &[]));
        hosts.wait_for_health(index, &mut servers[index]);
    }
    assert!(hosts.members(2).iter().any(|member| member.name == "renamed"));
}
