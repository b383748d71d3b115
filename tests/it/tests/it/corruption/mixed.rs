//! A damaged member of this server never harms a member of Go's etcd.

use etcd_it::{FOUND_CORRUPTION, peer_etcd};

use super::damage::{Damage, Outcome};
use super::round::{Round, State};
use super::trial::{NO_SCRUB, Plan, SHORT_LOG, Trial};
use super::ways_out::send_snapshot;
use crate::load::make_leader;

#[test]
fn a_member_of_go_etcd_gets_no_damaged_snapshot() {
    const GO: usize = 2;
    let Some(go) = peer_etcd() else { return };
    let plan =
        Plan { flags: vec![NO_SCRUB, SHORT_LOG[0], SHORT_LOG[1]], go: vec![(GO, go)], ..Plan::default() };
    let Some(mut trial) = Trial::of(plan) else { return };
    let id = trial.voters()[0];
    make_leader(&mut trial.load.cluster, 0, id);
    let mut round = Round::begin(&mut trial, 0);
    if send_snapshot(&mut trial, &mut round, Damage::ZeroedLargeValue, GO) {
        round.wait_for_output(&trial, FOUND_CORRUPTION);
    }
    round.heal(&mut trial, Outcome::NewDatabase);
    trial.judge();
}

/// Go's etcd only sends its database to a member that lacks entries.
#[test]
fn among_members_of_go_etcd_a_corrupt_database_costs_the_id() {
    let Some(go) = peer_etcd() else { return };
    let plan = Plan { flags: vec![NO_SCRUB], go: vec![(1, go.clone()), (2, go)], ..Plan::default() };
    let Some(mut trial) = Trial::of(plan) else { return };
    for damage in [Damage::FlippedValue, Damage::CutLog] {
        let mut round = Round::begin(&mut trial, 0);
        round.inflict(&mut trial, damage, State::Stopped);
        round.heal(&mut trial, Outcome::NewId);
    }
    trial.judge();
}
