//! Invalid membership changes are refused with etcd's codes and texts.

use etcd_it::{DEADLINE, Scratch, Server, TestCluster, cluster, is_go_3_4, start};
use etcd_proto::etcdserverpb::{MemberAddRequest, MemberPromoteRequest, MemberRemoveRequest};
use etcd_testkit::wait_until;
use tonic::{Code, Status};

use super::Cluster;
use crate::single_member::SingleMember;

fn seen<T: std::fmt::Debug>(response: Result<T, Status>) -> (Code, String) {
    let status = response.expect_err("it is refused");
    (status.code(), status.message().to_owned())
}

#[test]
fn changes_that_do_not_match_the_members_are_refused() {
    let lone = SingleMember::new();
    let _server = lone.start();
    let mut cluster = Cluster::at(lone.spec.client_url());
    let own = cluster.members(false)[0].id;
    let own_url = lone.spec.peer_url();
    let unknown = 77;
    let add = |urls: &[&str]| MemberAddRequest {
        peer_ur_ls: urls.iter().map(|url| (*url).to_owned()).collect(),
        is_learner: false,
    };
    let check = |what: &str, found: (Code, String), code: Code, text: &str| {
        assert_eq!(found, (code, format!("etcdserver: {text}")), "{what}");
    };
    let Cluster { runtime, client } = &mut cluster;
    for urls in [&[][..], &["127.0.0.1:1"], &["http://127.0.0.1"], &["http://127.0.0.1:1/path"]] {
        let found = seen(runtime.block_on(client.member_add(add(urls))));
        check("add a bad URL", found, Code::InvalidArgument, "given member URLs are invalid");
    }
    let found = seen(runtime.block_on(client.member_add(add(&[&own_url]))));
    check("add an URL twice", found, Code::FailedPrecondition, "Peer URLs already exists");
    let found = seen(runtime.block_on(client.member_remove(MemberRemoveRequest { id: unknown })));
    check("remove an unknown member", found, Code::NotFound, "member not found");
    let found = seen(runtime.block_on(client.member_promote(MemberPromoteRequest { id: unknown })));
    check("promote an unknown member", found, Code::NotFound, "member not found");
    let found = seen(runtime.block_on(client.member_promote(MemberPromoteRequest { id: own })));
    check("promote a voter", found, Code::FailedPrecondition, "can only promote a learner member");
    if !is_go_3_4() {
        let found = seen(runtime.block_on(client.member_remove(MemberRemoveRequest { id: own })));
        let text = "re-configuration failed due to not enough started members";
        check("remove the only member", found, Code::FailedPrecondition, text);
    }
    let found = seen(cluster.update(unknown, &["http://127.0.0.1:1"]));
    check("update an unknown member", found, Code::NotFound, "member not found");

    let another = own_url.replace("127.0.0.1", "localhost");
    let members = cluster.update(own, &[&another]).unwrap();
    assert_eq!(members[0].peer_ur_ls, [another]);
}

#[test]
fn the_number_of_learners_is_limited() {
    for (flags, allowed) in [(&[][..], 1), (&["--max-learners=2"], 2)] {
        if is_go_3_4() && !flags.is_empty() {
            continue;
        }
        let lone = SingleMember::new();
        let _server = lone.start_with(flags);
        let mut cluster = Cluster::at(lone.spec.client_url());
        let learner = |port: usize| MemberAddRequest {
            peer_ur_ls: vec![format!("http://127.0.0.1:{port}")],
            is_learner: true,
        };
        for port in 1..=allowed {
            cluster.runtime.block_on(cluster.client.member_add(learner(port))).unwrap();
        }
        let found = seen(cluster.runtime.block_on(cluster.client.member_add(learner(9))));
        let text = "etcdserver: too many learner members in cluster".to_owned();
        assert_eq!(found, (Code::FailedPrecondition, text), "{flags:?}");
    }
}

fn id_of(members: &TestCluster, index: usize) -> u64 {
    let metrics = members.member(index).probe().metrics().unwrap();
    u64::from_str_radix(metrics.server_id().unwrap(), 16).unwrap()
}

#[test]
fn changes_that_endanger_the_quorum_are_refused() {
    let mut members = start(cluster(3));
    members.wait_for_names();
    let specs: Vec<_> = members.members().iter().map(|member| member.spec().clone()).collect();
    let leader = members.wait_for_leader().unwrap();
    let (running, lost) = ((leader + 1) % 3, (leader + 2) % 3);
    let (running_id, lost_id) = (id_of(&members, running), id_of(&members, lost));
    let mut at = Cluster::at(specs[leader].client_url());
    // This request never changes the members, because its URL is in use. The quorum is checked first.
    let add = |at: &Cluster, is_learner| {
        let request = MemberAddRequest { peer_ur_ls: vec![specs[leader].peer_url()], is_learner };
        seen(at.runtime.block_on(at.client.clone().member_add(request)))
    };
    let wait_for = |text: &str| {
        let refused = wait_until(text, DEADLINE, || {
            let (_, found) = add(&at, false);
            if found == text { Ok(()) } else { Err(found) }
        });
        refused.unwrap();
    };
    let unhealthy = (Code::Unavailable, "etcdserver: unhealthy cluster".to_owned());
    wait_for("etcdserver: Peer URLs already exists");
    members.kill(lost).unwrap();
    wait_for(&unhealthy.1);
    let removed = at.runtime.block_on(at.client.member_remove(MemberRemoveRequest { id: running_id }));
    assert_eq!(seen(removed), unhealthy);

    // The lost member can be removed. It cannot join until it is added again.
    at.remove(lost_id);
    Cluster::at(specs[running].client_url()).members(true);
    members.wipe(lost).unwrap();
    let mut arguments = specs[lost].arguments(&specs, "etcd-testkit");
    arguments.push("--initial-cluster-state=existing".into());
    let scratch = Scratch::new();
    let ended = Server::start(&scratch, arguments).wait();
    assert!(ended.code == Some(1) && ended.stderr.contains("member count is unequal"), "{ended:?}");

    // A member that has not started yet prevents the next addition.
    at.add(&specs[lost], false);
    assert_eq!(add(&at, true), unhealthy);
    assert_eq!(add(&at, false).1, "etcdserver: re-configuration failed due to not enough started members");
}

#[test]
fn the_quorum_is_not_protected_without_the_strict_check() {
    let mut members = start(cluster(3).argument("--strict-reconfig-check=false"));
    let leader = members.wait_for_leader().unwrap();
    let running_id = id_of(&members, (leader + 1) % 3);
    members.kill((leader + 2) % 3).unwrap();
    let mut at = Cluster::at(members.member(leader).spec().client_url());
    let learner = SingleMember::new();
    at.add(&learner.spec, true);
    assert!(at.remove(running_id).iter().all(|member| member.id != running_id));
}
