use std::io;
use std::sync::Arc;

use async_trait::async_trait;
use axum::routing::get;
use axum::{Json, Router};
use etcd_http::{Routes, Workers, serve};
use etcd_membership::{ClusterId, MemberId, Timeline};
use etcd_proto::raftpb::{self, Message, MessageType, SnapshotMetadata};
use etcd_recovery::{Damage, Position, Refusal, Reply, Request, WholeLog};
use etcd_storage::{Bucket, Compression, Snapshot};
use etcd_transport::{
    DonorNode, Identity, Node as _, SnapshotFormat, SnapshotSource, Transport, donor_routes, port_options,
};
use etcd_wal::FsDisk;
use prometheus_client::registry::Registry;
use tokio::net::TcpListener;
use tokio::sync::watch;
use tokio_util::sync::CancellationToken;

use super::{CLUSTER, Stopped, TIMELINE, member, row, wal_options, write_database};
use crate::receiver::{Receiver, Transfer};
use crate::{Fetch, FetchOptions, Fetched, Intent, Plan, Repair, RepairError, kept};

/// The member 2, which sends its database to the member 1.
struct Donor {
    transport: Transport,
    database: Snapshot,
}

struct Database(Snapshot);

#[async_trait]
impl DonorNode for Donor {
    async fn donate(&self, request: Request) -> Result<(), Refusal> {
        assert_eq!((request.member_id.get(), request.timeline.to_string().as_str()), (1, TIMELINE));
        self.transport.send_database(message(request.ticket, 2), Box::new(Database(self.database.clone())));
        Ok(())
    }
}

impl SnapshotSource for Database {
    fn prepare(&mut self, _: SnapshotFormat) -> io::Result<()> {
        Ok(())
    }

    fn write_to(self: Box<Self>, out: &mut dyn io::Write) -> io::Result<u64> {
        self.0.write_to(out).map_err(io::Error::other)
    }
}

fn message(ticket: u64, term: u64) -> Message {
    let metadata = Some(SnapshotMetadata { index: 9, term, conf_state: Some(raftpb::ConfState::default()) });
    Message {
        r#type: MessageType::MsgSnap as i32,
        from: 2,
        to: 1,
        context: ticket.to_be_bytes().to_vec().into(),
        snapshot: Some(raftpb::Snapshot { metadata, ..raftpb::Snapshot::default() }),
        ..Message::default()
    }
}

fn identity(member: MemberId, cluster: ClusterId) -> Identity {
    let (server_version, min_cluster_version) = ("3.7.0".to_owned(), "3.0.0".to_owned());
    Identity { member, cluster, server_version, min_cluster_version, peer_urls: Vec::new() }
}

fn receiver(snap_dir: &std::path::Path) -> Receiver {
    let (cluster_id, member_id) = (ClusterId::new(CLUSTER), MemberId::new(1));
    Receiver {
        request: Request { cluster_id, member_id, timeline: Timeline::default(), mark: 0, ticket: 5 },
        log: WholeLog { mark: 0, committed: Position { index: 3, term: 2 } },
        snap_dir: snap_dir.to_owned(),
        compression: Compression::None,
        transfer: watch::Sender::new(Transfer::Awaited),
    }
}

async fn listen() -> (TcpListener, String) {
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let url = format!("http://{}", listener.local_addr().unwrap());
    (listener, url)
}

fn spawn(listener: TcpListener, routes: Router) {
    tokio::spawn(async move {
        serve(listener, Routes(routes), port_options(), &Workers::default(), CancellationToken::new()).await;
    });
}

/// Returns a server that responds like Go's etcd.
async fn go_member() -> String {
    let (listener, url) = listen().await;
    let members = async || ([("x-etcd-cluster-id", CLUSTER.to_string())], Json([member(1, "http://a:1")]));
    spawn(listener, Router::new().route("/members", get(members)));
    url
}

async fn fetch(repair: &Repair, listener: TcpListener) -> Fetched {
    repair.note(&Damage::database("a row").into());
    assert_eq!(repair.plan(Intent::Resume).unwrap(), Plan::Fetch);
    let transport = etcd_transport::Options::default();
    let options = FetchOptions { transport, wal: wal_options(), compression: Compression::None };
    let fetch = Fetch::begin(repair, options, identity).unwrap();
    spawn(listener, fetch.routes());
    fetch.run().await.unwrap()
}

fn has_row(database: &std::path::Path, text: &str) -> bool {
    Snapshot::open(database).unwrap().get(Bucket::KEY, b"revision").unwrap().as_deref()
        == Some(&row(text)[..])
}

#[tokio::test]
async fn the_database_of_a_peer_replaces_the_corrupt_one_and_the_vote_stays() {
    let ((own, own_url), (theirs, their_url)) = (listen().await, listen().await);
    let directory = tempfile::tempdir().unwrap();
    write_database(directory.path(), 9, "new");
    let identity = identity(MemberId::new(2), ClusterId::new(CLUSTER));
    let node = Arc::new(receiver(directory.path()));
    let transport =
        Transport::new(identity, node, etcd_transport::Options::default(), &mut Registry::default());
    transport.add_peer(MemberId::new(1), std::slice::from_ref(&own_url)).unwrap();
    let database = Snapshot::open(&directory.path().join("db")).unwrap();
    spawn(theirs, donor_routes(Arc::new(Donor { transport, database })));

    let stopped = Stopped::new(&[&own_url, &go_member().await, &their_url]);
    assert_eq!(fetch(&stopped.start(), own).await, Fetched::Done);
    let (location, repair) = (stopped.location(), stopped.start());
    let kept = location.snap.join("corrupt");
    assert!(has_row(&location.database, "new") && has_row(&kept.join("db"), "old"));
    let log = etcd_wal::read_only(&FsDisk, &location.wal, 9).unwrap();
    assert_eq!((log.hard_state.term, log.hard_state.vote), (2, 2));

    assert_eq!(repair.plan(Intent::Resume).unwrap(), Plan::Start);
    assert_eq!(repair.monitor().status().recent_repairs, 1);
    assert!(repair.serving());
    repair.complete();
    assert!(!kept.exists() && !repair.serving());
}

#[tokio::test]
async fn a_member_among_members_of_go_retires_its_id() {
    let (own, own_url) = listen().await;
    let mut stopped = Stopped::new(&[&own_url, &go_member().await, &go_member().await]);
    stopped.options.has_autopilot = true;
    let repair = stopped.start();
    assert_eq!(fetch(&repair, own).await, Fetched::Done);
    assert_eq!(repair.plan(Intent::Resume).unwrap(), Plan::Replace);
    assert_eq!(stopped.start().plan(Intent::Resume).unwrap(), Plan::Replace);
    assert!(has_row(&stopped.location().database, "old"));
}

#[test]
fn only_a_requested_database_of_the_same_history_is_read() {
    let directory = tempfile::tempdir().unwrap();
    let receiver = receiver(directory.path());
    let mut database = &b"not read"[..];
    receiver.store_snapshot(&message(6, 2), &mut database).unwrap_err();
    assert_eq!(*receiver.transfer.borrow(), Transfer::Awaited);
    receiver.store_snapshot(&message(5, 1), &mut database).unwrap_err();
    assert_eq!(*receiver.transfer.borrow(), Transfer::Failed(Reply::Refused(Refusal::OtherHistory)));
    receiver.transfer.send_replace(Transfer::Running);
    receiver.store_snapshot(&message(5, 2), &mut database).unwrap_err();
    assert_eq!(database, b"not read");
}

#[test]
fn a_database_of_an_unknown_timeline_is_kept_also_after_a_crash() {
    let stopped = Stopped::new(&["http://a:2380"]);
    let location = stopped.location();
    let segments = kept::segments(location).unwrap();
    assert!(!segments.is_empty());
    // The first attempt ends before the segments are moved.
    kept::keep(location, &[], Timeline::default()).unwrap();
    kept::keep(location, &segments, Timeline::default()).unwrap();
    kept::delete(location).unwrap();
    assert!(has_row(&location.snap.join("corrupt/db"), "old"));
}

#[test]
fn a_later_repair_only_deletes_a_kept_database_of_the_same_timeline() {
    let stopped = Stopped::new(&["http://a:2380"]);
    let location = stopped.location();
    let keep =
        |timeline: &str| kept::keep(location, &kept::segments(location).unwrap(), timeline.parse().unwrap());
    let are_kept = |earlier, last| {
        has_row(&location.snap.join("corrupt-earlier/db"), earlier)
            && has_row(&location.snap.join("corrupt/db"), last)
    };
    keep("/").unwrap();
    // The next database is lost, and only its values are left.
    write_database(&location.snap, 2, "lost");
    std::fs::remove_file(&location.database).unwrap();
    keep(TIMELINE).unwrap();
    kept::delete(location).unwrap();
    for text in ["second", "third"] {
        write_database(&location.snap, 2, text);
        keep(TIMELINE).unwrap();
        assert!(are_kept("old", text));
    }
    write_database(&location.snap, 2, "fourth");
    assert!(matches!(keep("0/b"), Err(RepairError::NeedsOperator { .. })));
    assert!(are_kept("old", "third") && has_row(&location.database, "fourth"));
}
