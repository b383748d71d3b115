//! Every failpoint ends a member, under load. The member starts again, and nothing may be lost.

mod cases;
mod crash;
mod requests;
mod slow_reader;
mod upgrade;

use std::collections::BTreeSet;

use etcd_it::{cluster, has_failpoints, start};
use etcd_testkit::ClusterBuilder;
use rand::Rng as _;
use rand::seq::IndexedRandom as _;

use super::load::Load;
use cases::{Case, Cause, DATABASE, HISTORY, LOG, REQUESTS, SLOW_READER};
use crash::crash;

/// Pairs of failpoints in one run.
const PAIRS: usize = 5;

/// Returns the options for members that often commit and write snapshots, and compact in small steps.
fn members() -> Option<ClusterBuilder> {
    if !has_failpoints() {
        return None;
    }
    let flags = [
        "--snapshot-count=20",
        "--snapshot-catchup-entries=5",
        "--compaction-batch-limit=10",
        "--backend-batch-interval=100ms",
    ];
    Some(flags.into_iter().fold(cluster(3), |builder, flag| builder.argument(flag)))
}

fn restart(load: &mut Load, member: usize) {
    load.cluster.start(member).unwrap();
    load.cluster.wait_for_health(member).unwrap();
}

fn crash_at_each(cases: &[Case]) {
    let Some(members) = members() else { return };
    let mut load = Load::start(members);
    for case in cases {
        let ended = crash(&mut load, case);
        restart(&mut load, ended);
    }
    load.judge();
}

#[test]
fn members_that_end_in_the_log_lose_nothing() {
    crash_at_each(LOG);
}

#[test]
fn members_that_end_in_the_database_lose_nothing() {
    crash_at_each(DATABASE);
}

#[test]
fn members_that_end_in_a_snapshot_or_a_compaction_lose_nothing() {
    crash_at_each(HISTORY);
}

#[test]
fn members_that_end_in_a_request_lose_nothing() {
    crash_at_each(REQUESTS);
}

/// `ETCD_IT_RUNS=n` tests n times as many pairs.
#[test]
fn two_members_that_end_at_the_same_time_lose_nothing() {
    let Some(members) = members() else { return };
    let runs =
        std::env::var("ETCD_IT_RUNS").map_or(1, |runs| runs.parse().expect("ETCD_IT_RUNS is a number"));
    let mut load = Load::start(members);
    let all = [LOG, DATABASE, HISTORY, REQUESTS].concat();
    // With two members down, nothing is written. So the second member never needs a snapshot.
    let second: Vec<_> = all.iter().filter(|case| case.cause != Cause::Snapshot).collect();
    for _ in 0..PAIRS * runs {
        let first = all.choose(&mut load.random).unwrap();
        let second = second.choose(&mut load.random).unwrap();
        let mut ended = [crash(&mut load, first), crash(&mut load, second)];
        if load.random.random_bool(0.5) {
            ended.reverse();
        }
        for member in ended {
            load.cluster.start(member).unwrap();
        }
        for member in ended {
            load.cluster.wait_for_health(member).unwrap();
        }
    }
    load.judge();
}

#[test]
fn every_failpoint_has_a_test() {
    let Some(_) = members() else { return };
    let cluster = start(cluster(1));
    let listed = cluster.member(0).failpoints().list().unwrap().into_keys().collect::<BTreeSet<_>>();
    let tested = [LOG, DATABASE, HISTORY, REQUESTS].concat().into_iter().map(|case| case.place);
    let tested = tested.chain(crate::corruption::repairs::PLACES);
    let tested = tested.chain([SLOW_READER, upgrade::UPGRADE]).map(str::to_owned).collect::<BTreeSet<_>>();
    assert_eq!(listed, tested);
}
