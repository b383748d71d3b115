//! Something needs a damaged row of a running member before a scrub has found it.

use bytes::Bytes;
use etcd_it::{DEADLINE, FOUND_CORRUPTION};
use etcd_proto::etcdserverpb::maintenance_client::MaintenanceClient;
use etcd_proto::etcdserverpb::watch_client::WatchClient;
use etcd_proto::etcdserverpb::watch_request::RequestUnion;
use etcd_proto::etcdserverpb::{DefragmentRequest, SnapshotRequest, WatchCreateRequest, WatchRequest};
use tokio_stream::StreamExt as _;
use tonic::{Code, Status};

use super::damage::{Damage, Outcome};
use super::round::{Round, State};
use super::trial::{NO_SCRUB, SHORT_LOG, Trial};
use super::{files, is_full_matrix, sample};

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Way {
    Read,
    Watch,
    Compare,
    Backup,
    Defragment,
    /// The victim is the leader, and another member needs its database.
    Snapshot,
}

const WAYS: [Way; 6] = [Way::Read, Way::Watch, Way::Compare, Way::Backup, Way::Defragment, Way::Snapshot];

#[test]
fn a_damaged_large_value_does_not_leave_its_member() {
    run(Damage::ZeroedLargeValue, &WAYS);
}

#[test]
fn a_damaged_page_does_not_leave_its_member() {
    if is_full_matrix() {
        for damage in [Damage::FlippedValue, Damage::FlippedKey, Damage::FlippedInnerPage] {
            run(damage, &WAYS);
        }
    } else {
        run(Damage::FlippedValue, &[Way::Backup, Way::Defragment]);
    }
}

fn run(damage: Damage, ways: &[Way]) {
    let Some(mut trial) = Trial::start(&[NO_SCRUB, SHORT_LOG[0], SHORT_LOG[1]]) else { return };
    for way in ways {
        let leader = trial.leader();
        let victim = if *way == Way::Snapshot { leader } else { (leader + 1) % 3 };
        let mut round = Round::begin(&mut trial, victim);
        eprintln!("{way:?}");
        let has_needed_row = take(&mut trial, &mut round, damage, *way);
        if damage == Damage::ZeroedLargeValue {
            if has_needed_row {
                round.wait_for_output(&trial, FOUND_CORRUPTION);
            }
            round.heal(&mut trial, Outcome::NewDatabase);
        } else {
            heal_page(&mut trial, round, *way);
        }
    }
    trial.judge();
}

/// The cache of the member may still have the correct page. A start reads it from the file.
fn heal_page(trial: &mut Trial, round: Round, way: Way) {
    trial.wait_for_sample(round.victim);
    trial.kill(round.victim);
    trial.launch(round.victim);
    trial.wait_for_sample(round.victim);
    // A defragmentation may have written the cached page to its new file.
    let is_gone = way == Way::Defragment && !round.has_noticed();
    round.heal(trial, if is_gone { Outcome::Harmless } else { Outcome::NewDatabase });
}

/// Damages the victim, and takes a way. Returns whether the victim has certainly needed the rows of the sample.
fn take(trial: &mut Trial, round: &mut Round, damage: Damage, way: Way) -> bool {
    let (url, other) = (trial.url(round.victim), (round.victim + 1) % 3);
    if way == Way::Snapshot {
        return send_snapshot(trial, round, damage, other);
    }
    round.inflict(trial, damage, State::Running);
    let outcome = match way {
        Way::Read => trial.runtime.block_on(sample::read(&url, true)),
        Way::Watch => trial.runtime.block_on(watch(&url)),
        Way::Backup => trial.runtime.block_on(back_up(&url)),
        Way::Defragment => trial.runtime.block_on(defragment(&url)),
        Way::Compare | Way::Snapshot => {
            sample::compare(&trial.runtime, &trial.url(other));
            Ok(())
        }
    };
    if let Err(status) = outcome {
        assert_eq!(status.code(), Code::Unavailable, "{status:?}");
    }
    // A defragmentation only moves the values of sparse segments.
    way != Way::Defragment
}

/// Lets the member `slow` need a snapshot while the victim is damaged, and checks what it gets. Returns whether the victim
/// has certainly tried to send it: there may have been an election.
pub(super) fn send_snapshot(trial: &mut Trial, round: &mut Round, damage: Damage, slow: usize) -> bool {
    trial.kill(slow);
    let running: Vec<_> = (0..3).filter(|index| *index != slow).collect();
    // Members only shorten their logs after their databases are durable.
    for _ in 0..3 {
        (0..25).for_each(|_| sample::append_entry(&trial.runtime, &trial.url(round.victim), 0));
        running.iter().for_each(|index| trial.wait_for_commit(*index));
    }
    round.inflict(trial, damage, State::Running);
    trial.launch(slow);
    trial.wait_for_sample(slow);
    assert!(round.output(slow).contains("applying snapshot"), "{}", round.output(slow));
    !running.iter().any(|index| round.output(*index).contains("became leader"))
}

async fn watch(url: &str) -> Result<(), Status> {
    let [key, range_end] = sample::RANGE.map(Bytes::from);
    let create = WatchCreateRequest { key, range_end, start_revision: 1, ..WatchCreateRequest::default() };
    let create = WatchRequest { request_union: Some(RequestUnion::CreateRequest(create)) };
    let requests = tokio_stream::once(create).chain(tokio_stream::pending());
    let mut responses = WatchClient::new(sample::connect(url, DEADLINE)).watch(requests).await?.into_inner();
    let mut pairs = Vec::new();
    while pairs.len() < sample::count() {
        let response = tokio::time::timeout(DEADLINE, responses.message()).await.expect("events in time")?;
        let response = response.expect("a stream that ends has an error");
        assert!(!response.canceled, "a client would not watch another member: {response:?}");
        pairs.extend(response.events.into_iter().filter_map(|event| event.kv));
        sample::assert_first(&pairs);
    }
    Ok(())
}

async fn back_up(url: &str) -> Result<(), Status> {
    let mut client = MaintenanceClient::new(sample::connect(url, DEADLINE));
    let (mut parts, mut file) = (client.snapshot(SnapshotRequest {}).await?.into_inner(), Vec::new());
    while let Some(part) = parts.message().await? {
        file.extend(part.blob);
    }
    for text in [&sample::LARGE[..], sample::SMALL_KEY.as_bytes(), sample::SMALL_VALUE.as_bytes()] {
        assert_eq!(files::offsets(&file, text).len(), 1, "the backup is complete, but wrong");
    }
    Ok(())
}

async fn defragment(url: &str) -> Result<(), Status> {
    MaintenanceClient::new(sample::connect(url, DEADLINE)).defragment(DefragmentRequest {}).await.map(drop)
}
