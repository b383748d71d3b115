//! Crashes a member at a failpoint.

use std::time::Instant;

use etcd_it::{DEADLINE, TestCluster};
use etcd_proto::etcdserverpb::RangeRequest;
use etcd_proto::etcdserverpb::kv_client::KvClient;
use etcd_testkit::wait_until;
use rand::seq::IteratorRandom as _;

use super::cases::{Case, Cause, Role};
use super::requests::{Request, connect, send};
use crate::linearizable::load::Load;

/// The exit code of Go programs after a panic.
const PANIC: Option<i32> = Some(2);
/// The number of responses to clients while a member is down, after which it usually needs a snapshot.
const MISSED: usize = 60;

/// Crashes a member at a failpoint, and returns its index.
pub(super) fn crash(load: &mut Load, case: &Case) -> usize {
    let begun = Instant::now();
    let mut victim = choose(load, case.role);
    wait_until(&format!("a member to end at {}", case.place), DEADLINE, || {
        // Each time, because a busy member may not have got the previous request.
        set(&load.cluster, victim, case.place);
        provoke(load, case, victim);
        if load.cluster.has_ended(victim) {
            return Ok(());
        }
        // After an election, another member has the role. The first one must not end later.
        let member = load.cluster.member(victim);
        if has_role(&load.cluster, victim, case.role) == Some(false)
            && member.failpoints().clear(case.place).is_ok()
        {
            victim = choose(load, case.role);
            set(&load.cluster, victim, case.place);
        }
        Err(format!("member {victim} is running"))
    })
    .unwrap();
    assert_eq!(load.cluster.wait_for_end(victim).unwrap().code(), PANIC, "{}", case.place);
    eprintln!("{} after {} ms", case.place, begun.elapsed().as_millis());
    victim
}

/// Sets a failpoint to end the member. Does nothing if the member has just ended at it.
fn set(cluster: &TestCluster, member: usize, place: &str) {
    if let Err(error) = cluster.member(member).failpoints().set(place, "panic") {
        eprintln!("{place}: {error}");
    }
}

/// Chooses a running member with this role.
fn choose(load: &mut Load, role: Role) -> usize {
    let Load { cluster, random, .. } = load;
    let chosen = wait_until("a member for a failpoint", DEADLINE, || {
        let running = (0..3).filter(|member| cluster.member(*member).pid().is_some());
        let fitting = running.filter(|member| has_role(cluster, *member, role) == Some(true));
        fitting.choose(random).ok_or_else(|| "there is none".to_owned())
    });
    chosen.unwrap()
}

/// Returns whether a member has this role; `None` if that is unknown, because it does not respond.
fn has_role(cluster: &TestCluster, member: usize, role: Role) -> Option<bool> {
    if role == Role::Any {
        return Some(true);
    }
    let leads = cluster.member(member).probe().metrics().ok()?.is_leader();
    Some(leads == (role == Role::Leader))
}

/// Makes `victim` reach the failpoint. It may have ended already.
fn provoke(load: &mut Load, case: &Case, victim: usize) {
    match case.cause {
        Cause::Load => {}
        Cause::Start | Cause::Snapshot => {
            // A slow member needs a snapshot without this restart.
            if load.cluster.kill(victim).is_err() {
                return;
            }
            if case.cause == Cause::Snapshot {
                load.clients.wait_for_responses(MISSED);
            }
            load.cluster.start_with(victim, &format!("{}=panic", case.place)).unwrap();
            wait_until("a member to be healthy, or to end", DEADLINE, || {
                let is_healthy = load.cluster.member(victim).probe().health().unwrap_or(false);
                if is_healthy || load.cluster.has_ended(victim) { Ok(()) } else { Err("neither".to_owned()) }
            })
            .unwrap();
        }
        Cause::Request(request) => {
            let running = (0..3).filter(|member| load.cluster.member(*member).pid().is_some());
            let elsewhere = running.filter(|member| *member != victim).choose(&mut load.random).unwrap();
            let urls = load.cluster.client_urls();
            let Some(revision) = revision(load, &urls[elsewhere]) else { return };
            if request == Request::Compact {
                load.read_log(elsewhere, revision);
            }
            // The member may end before it answers.
            let _ended = load.runtime.block_on(send(request, &urls[victim], &urls[elsewhere], revision));
        }
    }
}

/// Returns the revision of a member; `None` if it does not respond.
fn revision(load: &Load, url: &str) -> Option<i64> {
    let range = RangeRequest { key: "key0".into(), serializable: true, ..RangeRequest::default() };
    let response = load.runtime.block_on(async { KvClient::new(connect(url)).range(range).await });
    Some(response.ok()?.into_inner().header?.revision)
}
