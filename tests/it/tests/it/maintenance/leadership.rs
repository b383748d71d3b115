//! Leadership transfers and downgrades.

use etcd_client::{Client, DowngradeOptions, Error};
use etcd_it::{Ctl, cluster, has_failpoints, is_go_3_4, runtime, start};
use tonic::Code;

fn rejection<T: std::fmt::Debug>(outcome: Result<T, Error>) -> (Code, String) {
    match outcome {
        Err(Error::GRpcStatus(status)) => (status.code(), status.message().to_owned()),
        other => panic!("not a gRPC status: {other:?}"),
    }
}

#[test]
fn the_leader_transfers_leadership_to_a_voter() {
    let mut cluster = start(cluster(3));
    let urls = cluster.client_urls();
    let Some(ctl) = Ctl::new(&urls) else { return };
    let leader = cluster.wait_for_leader().unwrap();
    let target = (leader + 1) % 3;
    let id = |member: usize| {
        cluster.member(member).probe().metrics().unwrap().server_id().expect("an id").to_owned()
    };
    let (from, to) = (id(leader), id(target));
    let target_id = u64::from_str_radix(&to, 16).unwrap();
    runtime().block_on(async {
        let mut follower = Client::connect([&urls[target]], None).await.unwrap();
        let not_leader = (Code::FailedPrecondition, "etcdserver: not leader".to_owned());
        assert_eq!(rejection(follower.move_leader(target_id).await), not_leader);
        let mut client = Client::connect([&urls[leader]], None).await.unwrap();
        let bad = (Code::FailedPrecondition, "etcdserver: bad leader transferee".to_owned());
        assert_eq!(rejection(client.move_leader(77).await), bad);
    });
    let said = ctl.ok(&["move-leader", &to]);
    assert_eq!(said, format!("Leadership transferred from {from} to {to}\n"));
    assert_eq!(cluster.wait_for_leader().unwrap(), target);
    assert_eq!(ctl.ok(&["put", "k", "v"]), "OK\n");
}

#[test]
fn a_leader_with_a_stalled_disk_hands_over() {
    if !has_failpoints() {
        return;
    }
    let mut cluster = start(cluster(3));
    cluster.wait_for_names();
    let leader = cluster.wait_for_leader().unwrap();
    let ctl = Ctl::ours(&[&cluster.client_urls()[(leader + 1) % 3]]);
    cluster.member(leader).failpoints().set("walBeforeSync", "sleep(\"1h\")").unwrap();
    // The second write waits at the old leader, which passes it to the new one.
    for value in ["1", "2", "3"] {
        assert_eq!(ctl.ok(&["put", "k", value]), "OK\n");
    }
    cluster.wait_for_metric(leader, "etcd_server_is_leader", |value| value == 0.0);
    let log = std::fs::read_to_string(cluster.member(leader).log()).unwrap();
    assert!(log.contains("the sync of the log has stalled; transferring leadership"), "{log}");
    cluster.kill(leader).unwrap();
}

#[test]
fn a_stopping_leader_chooses_a_follower_that_is_running() {
    if is_go_3_4() {
        eprintln!("NOT TESTED: etcd 3.4 has other log lines");
        return;
    }
    let mut cluster = start(cluster(5));
    cluster.wait_for_names();
    let leader = cluster.wait_for_leader().unwrap();
    let id = |member: usize| {
        let metrics = cluster.member(member).probe().metrics().unwrap();
        u64::from_str_radix(metrics.server_id().unwrap(), 16).unwrap()
    };
    // All logs are equal, so this follower would be the successor.
    let dead = (0..5).filter(|member| *member != leader).max_by_key(|member| id(*member)).unwrap();
    cluster.kill(dead).unwrap();
    cluster.stop(leader).unwrap();
    let log = std::fs::read_to_string(cluster.member(leader).log()).unwrap();
    assert!(log.contains("leadership transfer finished"), "{log}");
}

#[test]
fn a_downgrade_is_validated_started_and_canceled() {
    if is_go_3_4() {
        return;
    }
    let mut cluster = start(cluster(3));
    let versions = cluster.wait("the cluster's version", |members| {
        let versions: Vec<_> = members.iter().filter_map(|member| member.probe().version().ok()).collect();
        let known = versions.len() == 3 && versions.iter().all(|version| version.cluster == "3.7.0");
        if known { Ok(()) } else { Err(format!("{versions:?}")) }
    });
    versions.unwrap();
    let urls = cluster.client_urls();
    let validate = |version: &str| DowngradeOptions::Validate(version.to_owned());
    let enable = || DowngradeOptions::Enable("3.6.0".to_owned());
    runtime().block_on(async {
        let client = Client::connect([&urls[0]], None).await.unwrap();
        let other = Client::connect([&urls[1]], None).await.unwrap();
        for (version, code, text) in [
            ("3", Code::InvalidArgument, "etcdserver: wrong downgrade target version format"),
            ("3.5.0", Code::InvalidArgument, "etcdserver: invalid downgrade target version"),
            ("3.7.0", Code::InvalidArgument, "etcdserver: invalid downgrade target version"),
        ] {
            let outcome = client.maintenance_client().downgrade(validate(version)).await;
            assert_eq!(rejection(outcome), (code, text.to_owned()), "{version}");
        }
        let nothing = client.maintenance_client().downgrade(DowngradeOptions::Cancel).await.unwrap();
        assert_eq!(nothing.version(), "3.7", "there is nothing to cancel, which is no error");
        let valid = client.maintenance_client().downgrade(validate("3.6.0")).await.unwrap();
        assert_eq!(valid.version(), "3.7");
        client.maintenance_client().downgrade(enable()).await.unwrap();
        let running =
            (Code::FailedPrecondition, "etcdserver: cluster has a downgrade job in progress".to_owned());
        let again = other.maintenance_client().downgrade(enable()).await;
        let refused = rejection(again);
        // The leader may have lowered the cluster version already.
        assert!(refused == running || refused.1.ends_with("invalid downgrade target version"), "{refused:?}");
    });
    let asked = |member: usize| {
        let url = cluster.member(member).spec().peer_url();
        let mut response = ureq::get(&format!("{url}/downgrade/enabled")).call().unwrap();
        response.body_mut().read_to_string().unwrap()
    };
    for member in 0..3 {
        // The downgrade may have ended already, but only after the version was lowered.
        let enabled = asked(member);
        assert!(
            enabled == "true" || cluster.member(member).probe().version().unwrap().cluster == "3.6.0",
            "{enabled}"
        );
    }
    let lowered = cluster.wait("the cluster to be at 3.6", |members| {
        let versions: Vec<_> = members.iter().filter_map(|member| member.probe().version().ok()).collect();
        let low = versions.len() == 3 && versions.iter().all(|version| version.cluster == "3.6.0");
        if low { Ok(()) } else { Err(format!("{versions:?}")) }
    });
    lowered.unwrap();
    // This server can be in a cluster of either version. So the downgrade ends by itself, and the version stays.
    let ended = cluster.wait("the end of the downgrade", |members| {
        let url = members[0].spec().peer_url();
        let mut response =
            ureq::get(&format!("{url}/downgrade/enabled")).call().map_err(|e| e.to_string())?;
        let text = response.body_mut().read_to_string().map_err(|error| error.to_string())?;
        if text == "false" { Ok(()) } else { Err(text) }
    });
    ended.unwrap();
    assert_eq!(cluster.member(0).probe().version().unwrap().cluster, "3.6.0");
    runtime().block_on(async {
        let client = Client::connect([&urls[2]], None).await.unwrap();
        let cancelled = client.maintenance_client().downgrade(DowngradeOptions::Cancel).await.unwrap();
        assert_eq!(cancelled.version(), "3.7", "the operator raises it again");
    });
}
