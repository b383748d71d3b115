//! A cluster grows from one member to three, replaces one of them, and shrinks again.

use etcd_client::Client;
use etcd_it::{DEADLINE, Server, is_go_3_4};
use etcd_testkit::wait_until;

use super::{Cluster, join};
use crate::discovery::Hosts;

/// Writes another key through any member of `hosts`, and checks that all earlier keys exist.
struct Writer {
    runtime: tokio::runtime::Runtime,
    written: usize,
}

impl Writer {
    fn write(&mut self, hosts: &Hosts, members: &[usize]) {
        let urls: Vec<_> = members.iter().map(|index| hosts.specs[*index].client_url()).collect();
        let key = format!("key/{}", self.written);
        self.runtime.block_on(async {
            let mut client = Client::connect(&urls, None).await.unwrap();
            // There is no leader for a short time after it was removed.
            let mut last = String::new();
            let deadline = std::time::Instant::now() + DEADLINE;
            while let Err(error) = client.put(key.as_str(), "value", None).await {
                last = error.to_string();
                assert!(std::time::Instant::now() < deadline, "{last}");
            }
            let prefix = etcd_client::GetOptions::new().with_prefix().with_count_only();
            let found = client.get("key/", Some(prefix)).await.unwrap();
            assert_eq!(found.count(), self.written as i64 + 1, "{last}");
        });
        self.written += 1;
    }
}

/// Checks that a removed member has stopped like in etcd, and stops again if it is restarted.
fn assert_removed(hosts: &Hosts, index: usize, server: Server) {
    let check = |server: Server| {
        let ended = server.wait();
        assert_eq!(ended.code, Some(0), "{ended:?}");
        let text = "the member has been permanently removed from the cluster";
        assert!(ended.stderr.contains(text), "{}", ended.stderr);
    };
    check(server);
    check(hosts.start(index, &[]));
}

#[test]
fn a_cluster_grows_replaces_a_member_and_shrinks() {
    if is_go_3_4() {
        eprintln!("NOT TESTED: 3.4 refuses to add a member while another one is not started");
        return;
    }
    let hosts = Hosts::new(4);
    let mut writer = Writer { runtime: etcd_it::runtime(), written: 0 };
    let mut first = hosts.start(0, &[&format!("--initial-cluster=infra0={}", hosts.specs[0].peer_url())]);
    hosts.wait_for_health(0, &mut first);
    hosts.members(0);
    writer.write(&hosts, &[0]);

    let mut at_first = Cluster::at(hosts.specs[0].client_url());
    let second_id = at_first.add(&hosts.specs[1], true);
    let second = join(&hosts, 1, &[0]);
    hosts.members(0);
    assert!(at_first.members(true).iter().any(|member| member.id == second_id && member.is_learner));
    let members = at_first.promote(second_id);
    assert!(members.iter().all(|member| !member.is_learner), "{members:?}");
    writer.write(&hosts, &[0, 1]);

    let third_id = at_first.add(&hosts.specs[2], false);
    let mut third = join(&hosts, 2, &[0, 1]);
    hosts.wait_for_health(2, &mut third);
    writer.write(&hosts, &[0, 1, 2]);

    // Replaces the first member with requests to a follower. The leader decides whether a learner can be promoted.
    let mut at_third = Cluster::at(hosts.specs[2].client_url());
    let fourth_id = at_third.add(&hosts.specs[3], true);
    let mut fourth = join(&hosts, 3, &[0, 1, 2]);
    hosts.members(0);
    let members = at_third.promote(fourth_id);
    assert_eq!(members.len(), 4);
    hosts.wait_for_health(3, &mut fourth);
    let first_id = members.iter().find(|member| member.name == "infra0").unwrap().id;
    let members = at_third.remove(first_id);
    assert_eq!(members.len(), 3, "{members:?}");
    assert_removed(&hosts, 0, first);
    writer.write(&hosts, &[1, 2, 3]);

    // Back to one member: it removes the others.
    at_third.remove(fourth_id);
    assert_removed(&hosts, 3, fourth);
    writer.write(&hosts, &[1, 2]);
    at_third.remove(second_id);
    assert_removed(&hosts, 1, second);
    writer.write(&hosts, &[2]);
    let left = wait_until("one member to be left", DEADLINE, || {
        let left = at_third.members(true);
        if left.len() == 1 { Ok(left) } else { Err(format!("{left:?}")) }
    });
    assert_eq!(left.unwrap()[0].id, third_id);
}

#[test]
fn a_learner_serves_only_local_reads() {
    let hosts = Hosts::new(2);
    let mut first = hosts.start(0, &[&format!("--initial-cluster=infra0={}", hosts.specs[0].peer_url())]);
    hosts.wait_for_health(0, &mut first);
    hosts.members(0);
    let at_first = Cluster::at(hosts.specs[0].client_url());
    at_first.add(&hosts.specs[1], true);
    let mut learner = join(&hosts, 1, &[0]);
    learner.wait_for_output("ready to serve client requests");
    let runtime = etcd_it::runtime();
    runtime.block_on(async {
        let mut writer = Client::connect([hosts.specs[0].client_url()], None).await.unwrap();
        writer.put("k", "v", None).await.unwrap();
        let mut reader = Client::connect([hosts.specs[1].client_url()], None).await.unwrap();
        let local = etcd_client::GetOptions::new().with_serializable();
        let deadline = std::time::Instant::now() + DEADLINE;
        while reader.get("k", Some(local.clone())).await.unwrap().kvs().is_empty() {
            assert!(std::time::Instant::now() < deadline, "the learner does not catch up");
        }
        reader.status().await.unwrap();
        let refused = "rpc not supported for learner";
        for error in [reader.get("k", None).await.err(), reader.put("k", "v", None).await.err()] {
            let text = error.map(|error| error.to_string()).unwrap_or_default();
            assert!(text.contains(refused), "{text:?}");
        }
    });
}
