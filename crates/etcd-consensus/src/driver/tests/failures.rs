//! The owner of a member can tell its failures apart.

use super::*;
use crate::StopKind;

async fn kind_of_stop(raft: &Raft) -> StopKind {
    let mut stopped = raft.stopped();
    let stop = tokio::time::timeout(PATIENCE, stopped.wait_for(Option::is_some)).await.unwrap().unwrap();
    stop.as_ref().unwrap().kind
}

#[tokio::test]
async fn a_full_disk_stops_the_member_before_it_applies_anything() {
    let mut cluster = Cluster::new(0);
    let failure = || AppendError::NoSpace { path: "/wal".into() };
    cluster.start(1, 1, NoLog { failure: Some(failure), ..NoLog::default() });
    let raft = cluster.member(1);
    let _ = raft.propose(payload(0));
    assert_eq!(kind_of_stop(&raft).await, StopKind::DiskFull);
    raft.stop();
    assert!(cluster.payloads(1).is_empty());
}

#[tokio::test]
async fn a_lost_log_stops_the_member() {
    let mut cluster = Cluster::new(0);
    cluster.start(2, 3, NoLog::default());
    let raft = cluster.member(2);
    let r#type = raftpb::MessageType::MsgHeartbeat.into();
    raft.step([raftpb::Message { r#type, from: 1, to: 2, term: 2, commit: 4, ..Default::default() }])
        .unwrap();
    assert_eq!(kind_of_stop(&raft).await, StopKind::LogLost { leader: 1 });
}
