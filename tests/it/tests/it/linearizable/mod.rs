//! The responses to clients must be linearizable while members fail. All revisions and pairs in the responses
//! are checked. Watches must keep the guarantees of etcd meanwhile.
//!
//! `ETCD_IT_SEED=n` repeats the choice of requests and faults, but not the scheduling of processes.

mod clients;
mod failpoints;
mod load;
mod model;
mod partitions;
mod watchers;

use etcd_it::{cluster, is_go_3_4};
use rand::Rng as _;

use crate::proxy::grpc::proxy;
pub(crate) use load::Load;

const FAULTS: usize = 6;

#[test]
fn responses_are_linearizable_while_members_are_killed_and_paused() {
    let mut load = Load::start(cluster(3).argument("--snapshot-count=300"));
    for number in 0..FAULTS {
        let responses = load.random.random_range(1..60);
        load.clients.wait_for_responses(responses);
        stop_for_a_while(&mut load, number);
    }
    load.clients.wait_for_responses(60);
    load.judge();
}

/// Watchers of the same keys share a watch on a member, and the proxy resumes it on another member.
#[test]
fn watches_through_the_proxy_keep_their_guarantees() {
    if is_go_3_4() {
        return;
    }
    let mut load = Load::start(cluster(3));
    let proxy = proxy(&load.cluster, &[]);
    load.watch_through(&[proxy.url()]);
    for member in 0..3 {
        load.watchers.wait_for_progress(10);
        load.cluster.stop(member).unwrap();
        load.clients.wait_for_responses(30);
        load.cluster.start(member).unwrap();
        load.cluster.wait_for_health(member).unwrap();
    }
    load.watchers.wait_for_progress(10);
    load.judge();
}

/// Kills or pauses a member until the clients have some more responses. Every other time, this is the leader.
fn stop_for_a_while(load: &mut Load, number: usize) {
    let Load { cluster, clients, random, .. } = load;
    let victim =
        if number.is_multiple_of(2) { cluster.wait_for_leader().unwrap() } else { random.random_range(0..3) };
    let meanwhile = random.random_range(1..80);
    if random.random_bool(0.5) {
        cluster.pause(victim).unwrap();
        clients.wait_for_responses(meanwhile);
        cluster.resume(victim).unwrap();
    } else {
        cluster.kill(victim).unwrap();
        clients.wait_for_responses(meanwhile);
        cluster.start(victim).unwrap();
        cluster.wait_for_health(victim).unwrap();
    }
}
