//! The life of a cluster under load, with each source of seeds.

use etcd_it::{TestCluster, seeded};
use rand::seq::SliceRandom as _;

use super::setup::{Seeds, Setup, SizeIn};
use super::{RESPONSES, THREE, destroy, has_log, hosts, voters, wait_for_reason};
use crate::linearizable::Load;

const FIVE: [usize; 5] = [0, 1, 2, 3, 4];

#[test]
fn with_a_static_list() {
    live(Seeds::List, SizeIn::Flag);
}

#[test]
fn with_dns() {
    live(Seeds::Dns, SizeIn::File);
}

#[test]
fn with_a_discovery_url() {
    live(Seeds::TokenV2, SizeIn::File);
}

/// Only the steps in which an empty member reads the token. The others are the same as with a discovery URL.
#[test]
fn with_discovery_over_grpc() {
    let Some(mut cluster) = hosts(FIVE.len()) else { return };
    let mut setup = Setup::new(&cluster, Seeds::TokenV3, SizeIn::File);
    found_in_any_order(&mut cluster, &setup);
    let mut load = Load::start_gently(cluster, &THREE);
    setup.replace(&mut load.cluster, 0);
    grow(&mut load, &mut setup);
    load.judge_members(&FIVE);
}

fn live(seeds: Seeds, size_in: SizeIn) {
    let Some(mut cluster) = hosts(FIVE.len()) else { return };
    let mut setup = Setup::new(&cluster, seeds, size_in);
    found_in_any_order(&mut cluster, &setup);
    let mut load = Load::start_gently(cluster, &THREE);
    wipe_each_member(&mut load, &setup);
    wipe_two_while_the_third_is_down(&mut load, &setup);
    let first = grow(&mut load, &mut setup);
    shrink(&mut load, &mut setup);
    let second = grow(&mut load, &mut setup);
    assert_eq!(first[..3], second[..3]);
    assert!(second[3..].iter().all(|id| !first.contains(id)), "a removed id has returned");
    load.judge_members(&FIVE);
}

fn found_in_any_order(cluster: &mut TestCluster, setup: &Setup) {
    let mut order = THREE;
    order.shuffle(&mut seeded());
    for index in &order[..2] {
        setup.start(cluster, *index);
        wait_for_reason(cluster, *index, "empty, 0 of 3 voters");
    }
    assert!(!has_log(cluster, order[0]) && !has_log(cluster, order[1]), "two members have founded a cluster");
    setup.start(cluster, order[2]);
    voters(cluster, &THREE);
}

/// Wipes the leader first. Afterwards, no member has a directory from the founding.
fn wipe_each_member(load: &mut Load, setup: &Setup) {
    let leader = load.cluster.wait_for_leader().unwrap();
    load.wait_for_responses(RESPONSES);
    setup.replace(&mut load.cluster, leader);
    let mut others = [(leader + 1) % 3, (leader + 2) % 3];
    if others[0] == load.cluster.wait_for_leader().unwrap() {
        // One of the members must be wiped as a follower.
        others.reverse();
    }
    for index in others {
        load.wait_for_responses(RESPONSES);
        setup.replace(&mut load.cluster, index);
    }
}

/// The empty members neither found a second cluster nor give the third one a quorum. Only the operator ends the wait.
fn wipe_two_while_the_third_is_down(load: &mut Load, setup: &Setup) {
    let (wiped, survivor) = ([0, 1], 2);
    let before = voters(&mut load.cluster, &THREE);
    destroy(&mut load.cluster, wiped[0]);
    // Each write needs both other members now, so the survivor has all that were acknowledged.
    load.wait_for_responses(RESPONSES);
    let cluster = &mut load.cluster;
    cluster.kill(survivor).unwrap();
    destroy(cluster, wiped[1]);

    wiped.into_iter().for_each(|index| setup.start(cluster, index));
    let only_survivor = format!("do not respond: {} (", cluster.member(survivor).spec().peer_url());
    for index in wiped {
        wait_for_reason(cluster, index, &only_survivor);
    }
    setup.start(cluster, survivor);
    for index in THREE {
        let reason = wait_for_reason(cluster, index, "the cluster has no quorum");
        assert!(reason.contains("--force-new-cluster"), "{reason}");
    }
    assert_eq!(THREE.map(|index| has_log(cluster, index)), [false, false, true]);

    setup.restart_with(cluster, survivor, &["--force-new-cluster"]);
    assert_eq!(voters(cluster, &THREE)[survivor], before[survivor]);
    load.wait_for_responses(RESPONSES);
}

/// Grows to five members, and returns their ids. The new members start before the others have the size.
fn grow(load: &mut Load, setup: &mut Setup) -> Vec<u64> {
    setup.set_size(5);
    for index in [3, 4] {
        setup.start(&mut load.cluster, index);
    }
    voters(&mut load.cluster, &FIVE);
    setup.roll_out(&mut load.cluster);
    load.wait_for_responses(RESPONSES);
    voters(&mut load.cluster, &FIVE)
}

/// Shrinks to three members. The two others keep their directories.
fn shrink(load: &mut Load, setup: &mut Setup) {
    setup.set_size(3);
    setup.roll_out(&mut load.cluster);
    for index in [4, 3] {
        load.cluster.stop(index).unwrap();
    }
    voters(&mut load.cluster, &THREE);
    assert!(has_log(&load.cluster, 3) && has_log(&load.cluster, 4));
    load.wait_for_responses(RESPONSES);
}
