//! Recovery after members have lost their data, as in `docs/recovery.md`.

use etcd_client::Client;
use etcd_it::{TestCluster, cluster, has_failpoints, is_go_3_4, start};
use etcd_testkit::MemberSpec;

use super::{Cluster, join};
use crate::discovery::Hosts;

/// Reads one key through a member.
fn read(spec: &MemberSpec, key: &str) -> String {
    etcd_it::runtime().block_on(async {
        let mut client = Client::connect([spec.client_url()], None).await.unwrap();
        let found = client.get(key, None).await.unwrap();
        found.kvs().first().map(|pair| pair.value_str().unwrap().to_owned()).unwrap_or_default()
    })
}

fn write(spec: &MemberSpec, key: &str, value: &str) {
    etcd_it::runtime().block_on(async {
        let mut client = Client::connect([spec.client_url()], None).await.unwrap();
        client.put(key, value, None).await.unwrap();
    });
}

/// Two of three members are lost with their data. The last one becomes a new cluster, and new members join it.
#[test]
fn one_member_is_left_of_three() {
    let hosts = Hosts::new(3);
    let initial = format!("--initial-cluster={}", etcd_testkit::initial_cluster(&hosts.specs));
    let mut servers = hosts.start_all(&[&initial]);
    hosts.assert_one_cluster();
    write(&hosts.specs[0], "before", "kept");
    assert_eq!(read(&hosts.specs[2], "before"), "kept");
    let third = servers.pop().unwrap();
    drop(servers);
    drop(third);

    let mut left = hosts.start(2, &["--force-new-cluster"]);
    hosts.wait_for_health(2, &mut left);
    assert_eq!(hosts.members(2).len(), 1);
    assert_eq!(read(&hosts.specs[2], "before"), "kept");
    write(&hosts.specs[2], "after", "too");

    for lost in &hosts.specs[..2] {
        std::fs::remove_dir_all(&lost.data_dir).unwrap();
    }
    let cluster = Cluster::at(hosts.specs[2].client_url());
    cluster.add(&hosts.specs[0], false);
    let mut first = join(&hosts, 0, &[2]);
    hosts.wait_for_health(0, &mut first);
    assert_eq!(read(&hosts.specs[0], "after"), "too");

    // The next start has no flag. It keeps the new member, and does not bring back the old ones.
    let members = hosts.members(2);
    drop(left);
    let mut left = hosts.start(2, &[&initial]);
    hosts.wait_for_health(2, &mut left);
    assert_eq!(read(&hosts.specs[2], "after"), "too");
    assert_eq!(hosts.members(2), members);
}

/// One member has lost its data. It is removed, and joins again as a new member with the same URLs.
#[test]
fn a_member_without_its_data_is_replaced() {
    let mut members = start(cluster(3));
    members.wait_for_names();
    let specs: Vec<MemberSpec> = members.members().iter().map(|member| member.spec().clone()).collect();
    write(&specs[0], "k", "v");
    members.kill(1).unwrap();
    members.wipe(1).unwrap();
    let mut at_first = Cluster::at(specs[0].client_url());
    let gone = at_first.members(true).iter().find(|member| member.name == specs[1].name).unwrap().id;
    at_first.remove(gone);
    let new = at_first.add(&specs[1], false);
    assert_ne!(new, gone);
    // The new member may ask this peer for the member list. After a read, the peer has applied the change.
    assert_eq!(read(&specs[2], "k"), "v");

    let scratch = etcd_it::Scratch::new();
    let mut arguments = specs[1].arguments(&specs, "etcd-testkit");
    arguments.extend(["--initial-cluster-state=existing".into(), etcd_it::ELECTION_TIMEOUT.into()]);
    let _server = etcd_it::Server::start(&scratch, arguments);
    let joined = etcd_testkit::wait_until("the new member to serve", etcd_it::DEADLINE, || {
        match members.member(1).probe().health() {
            Ok(true) => Ok(()),
            other => Err(format!("{other:?}")),
        }
    });
    joined.unwrap();
    assert_eq!(read(&specs[1], "k"), "v");
}

#[test]
fn a_member_stops_if_its_disk_fails_and_only_waits_if_it_is_full() {
    if !has_failpoints() {
        return;
    }
    let mut members = start(cluster(1));
    let spec = members.member(0).spec().clone();
    let log = |members: &TestCluster| std::fs::read_to_string(members.member(0).log()).unwrap();
    write(&spec, "before", "kept");

    fail_a_write(&members, "input/output error");
    assert_eq!(members.wait_for_end(0).unwrap().code(), Some(1));
    let said = log(&members);
    assert!(
        said.lines().any(|line| line.starts_with("etcd: ") && line.contains("input/output error")),
        "{said}"
    );
    members.start(0).unwrap();
    members.wait_for_health(0).unwrap();

    fail_a_write(&members, "no space left");
    members.wait_for_metric(0, "etcd_recovery_disk_full_total", |count| count >= 1.0);
    members.member(0).failpoints().clear("walBeforeSync").unwrap();
    members.wait_for_health(0).unwrap();
    assert!(log(&members).contains("the disk has room again"), "{}", log(&members));
    assert_eq!(read(&spec, "before"), "kept");
    write(&spec, "after", "too");
}

/// Lets all syncs of the only member fail with this error, and checks that it does not acknowledge a write.
fn fail_a_write(members: &TestCluster, error: &str) {
    let member = members.member(0);
    // This request may fail: an internal write can reach the failpoint before the member responds.
    let set = member.failpoints().set("walBeforeSync", &format!("return({error:?})"));
    let put = etcd_it::runtime().block_on(async {
        Client::connect([member.spec().client_url()], None).await?.put("k", "v", None).await
    });
    assert!(put.is_err(), "a write that is not durable was acknowledged; failpoint: {set:?}");
}

/// A member starts with the data of a stopped peer, and so with its id. Then both start with their own data.
#[test]
fn a_member_that_had_the_data_of_a_peer_starts_with_its_own() {
    let mut members = start(cluster(3));
    members.wait_for_names();
    let specs: Vec<MemberSpec> = members.members().iter().map(|member| member.spec().clone()).collect();
    write(&specs[0], "k", "v");
    let before = members.member(0).probe().members().unwrap();
    for index in [1, 2] {
        members.stop(index).unwrap();
    }
    let scratch = etcd_it::Scratch::new();
    let wrong = MemberSpec { data_dir: specs[2].data_dir.clone(), ..specs[1].clone() };
    let mut server = etcd_it::Server::start(&scratch, wrong.arguments(&specs, "etcd-testkit"));
    // The directory may be the only copy of that member, so it is neither used nor replaced.
    server.wait_for_output(if is_go_3_4() {
        "ready to serve client requests"
    } else {
        "a data directory that is not its own"
    });
    drop(server);

    for index in [1, 2] {
        members.start(index).unwrap();
    }
    (0..3).for_each(|index| members.wait_for_health(index).unwrap());
    let restored =
        members.wait("the old names and client URLs", |members| match members[0].probe().members() {
            Ok(now) if now == before => Ok(()),
            other => Err(format!("{other:?}")),
        });
    restored.unwrap();
    assert_eq!(members.equal_hashes(&etcd_it::runtime()).0, 2, "the revision of the only write");
}
