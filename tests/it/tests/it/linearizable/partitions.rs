//! The connections between members are cut and healed under load.

use etcd_it::cluster;
use rand::Rng as _;

use super::load::Load;

const CUTS: usize = 6;

#[test]
fn responses_are_linearizable_while_connections_are_cut() {
    let mut load = Load::start(cluster(3).with_network().argument("--snapshot-count=300"));
    for _ in 0..CUTS {
        let Load { cluster, clients, random, .. } = &mut load;
        clients.wait_for_responses(random.random_range(1..60));
        let leader = cluster.wait_for_leader().unwrap();
        let other = (leader + random.random_range(1..3)) % 3;
        match random.random_range(0..4) {
            0 => cluster.isolate(leader).unwrap(),
            1 => cluster.isolate(other).unwrap(),
            2 => cluster.cut(leader, other).unwrap(),
            _ => cluster.cut(other, leader).unwrap(),
        }
        clients.wait_for_responses(random.random_range(1..30));
        cluster.heal();
    }
    load.clients.wait_for_responses(60);
    load.judge();
}

/// A member that is cut off still serves watches, and stays below the revisions at which clients resume.
#[test]
fn watches_keep_their_guarantees_on_a_member_that_lags() {
    let mut load = Load::start(cluster(3).with_network());
    load.clients.wait_for_responses(30);
    let follower = (load.cluster.wait_for_leader().unwrap() + 1) % 3;
    load.cluster.isolate(follower).unwrap();
    load.clients.wait_for_responses(5);
    load.watchers.wait_for_moves_to_lagging_members(5);
    load.cluster.heal();
    load.clients.wait_for_responses(60);
    load.judge();
}
