//! Transfer of databases.

use std::io::{self, Write};
use std::num::NonZeroU64;
use std::time::{Duration, Instant};

use etcd_membership::MemberId;
use etcd_transport::{Options, SnapshotFormat, SnapshotSource};
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
use tokio::net::TcpStream;
use tokio::sync::mpsc;

use crate::support::{Setup, TestMember, heartbeat, pair, silent, snapshot, sum};

/// A database with some data. It can fail at the end.
pub(crate) struct Source {
    data: Vec<u8>,
    fails: bool,
}

impl SnapshotSource for Source {
    fn prepare(&mut self, format: SnapshotFormat) -> io::Result<()> {
        if format == SnapshotFormat::Etcd {
            self.data = b"in the format Etcd".to_vec();
        }
        Ok(())
    }

    fn write_to(self: Box<Self>, out: &mut dyn Write) -> io::Result<u64> {
        for piece in self.data.chunks(10_007) {
            out.write_all(piece)?;
        }
        if self.fails { Err(io::Error::other("bad sector")) } else { Ok(self.data.len() as u64) }
    }
}

pub(crate) fn source(size: usize, fails: bool) -> Box<Source> {
    Box::new(Source { data: (0..size).map(|n| (n % 251) as u8).collect(), fails })
}

async fn reported(member: &TestMember, count: usize) -> Vec<(MemberId, bool)> {
    let all = |notes: &crate::support::Notes| notes.snapshots.clone();
    member.node.until("the report", |notes| (notes.snapshots.len() >= count).then(|| all(notes))).await
}

const TO: MemberId = MemberId::new(2);

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_database_of_50_mb_arrives_together_with_other_messages() {
    let (a, b) = (TestMember::start(1).await, TestMember::start(2).await);
    pair(&a, &b);
    a.connected(&b).await;
    let (size, message) = (50 << 20, snapshot(1, 2, 77));
    let database = source(size, false);
    let want = (size as u64, sum(&database.data));
    a.transport.send_snapshot(message.clone(), database);
    a.transport.send(vec![heartbeat(1, 2, 1)]);
    assert_eq!(reported(&a, 1).await, [(TO, true)]);
    b.node.check(|notes| {
        assert_eq!(notes.stored, [want]);
        assert!(notes.messages.contains(&message));
        assert!(notes.messages.contains(&heartbeat(1, 2, 1)));
    });
    assert!(a.metrics().contains("etcd_network_snapshot_send_success{To=\"2\"} 1"));
    assert!(a.metrics().contains("etcd_network_snapshot_send_inflights_total{To=\"2\"} 0"));
    assert!(b.metrics().contains("etcd_network_snapshot_receive_success{From=\"1\"} 1"));
    a.stop().await;
    b.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_rate_limit_of_either_side_slows_down_a_database() {
    let limit = NonZeroU64::new(4 << 20);
    for limits in [(limit, None), (None, limit)] {
        let start = |id, snapshot_rate_limit| {
            Setup { options: Options { snapshot_rate_limit, ..Options::default() }, ..Setup::new(id) }.start()
        };
        let (a, b) = (start(1, limits.0).await, start(2, limits.1).await);
        pair(&a, &b);
        let (database, begun) = (source(2 << 20, false), Instant::now());
        a.transport.send_snapshot(snapshot(1, 2, 1), database);
        assert_eq!(reported(&a, 1).await, [(TO, true)]);
        // A busy machine only makes it slower.
        assert!(begun.elapsed() > Duration::from_millis(400), "{limits:?}");
        a.stop().await;
        b.stop().await;
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_database_that_cannot_be_read_or_stored_is_reported() {
    let (a, b) = (TestMember::start(1).await, TestMember::start(2).await);
    pair(&a, &b);
    a.transport.send_snapshot(snapshot(1, 2, 1), source(3 << 20, true));
    assert_eq!(reported(&a, 1).await, [(TO, false)]);
    b.node.until("the broken stream", |notes| (notes.store_errors.len() == 1).then_some(())).await;

    *b.node.store_limit.lock() = Some(1 << 20);
    a.transport.send_snapshot(snapshot(1, 2, 2), source(30 << 20, false));
    assert_eq!(reported(&a, 2).await[1], (TO, false));
    b.node.until("the full disk", |notes| (notes.store_errors.len() == 2).then_some(())).await;

    b.node.check(|notes| {
        assert_eq!(notes.store_errors[1], "disk full");
        assert!(notes.stored.is_empty() && notes.messages.is_empty());
    });
    assert!(a.metrics().contains("etcd_network_snapshot_send_failures{To=\"2\"} 2"));

    // The next snapshot succeeds.
    *b.node.store_limit.lock() = None;
    a.transport.send_snapshot(snapshot(1, 2, 3), source(1000, false));
    assert_eq!(reported(&a, 3).await[2], (TO, true));
    a.stop().await;
    b.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_stalled_snapshot_fails_and_a_second_one_fails_at_once() {
    let stall = Duration::from_millis(300);
    let options = Options {
        snapshot_stall: stall,
        snapshot_response: stall,
        snapshot_retry: stall,
        ..Options::default()
    };
    let a = Setup { options, ..Setup::new(1) }.start().await;
    let (_silent, url) = silent().await;
    a.transport.add_peer(TO, &[url]).unwrap();
    a.transport.send_snapshot(snapshot(1, 2, 1), source(30 << 20, false));
    a.transport.send_snapshot(snapshot(1, 2, 1), source(10, false));
    assert_eq!(reported(&a, 2).await, [(TO, false), (TO, false)]);
    a.transport.send_snapshot(snapshot(1, 9, 1), source(10, false));
    assert_eq!(reported(&a, 3).await[2], (MemberId::new(9), false), "the member is unknown");
    a.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn removing_a_peer_ends_its_snapshot() {
    let a = TestMember::start(1).await;
    let (silent, url) = silent().await;
    a.transport.add_peer(TO, &[url]).unwrap();
    a.transport.send_snapshot(snapshot(1, 2, 1), source(30 << 20, false));
    let _accepted = silent.accept().await.unwrap();
    a.transport.remove_peer(TO);
    assert_eq!(reported(&a, 1).await, [(TO, false)]);
    a.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_go_member_gets_a_database_in_etcds_format() {
    let a = TestMember::start(1).await;
    let (go, url) = silent().await;
    let (posts, mut posted) = mpsc::unbounded_channel();
    let serving = tokio::spawn(async move {
        while let Ok((connection, _)) = go.accept().await {
            tokio::spawn(respond_as_go(connection, posts.clone()));
        }
    });
    a.transport.add_peer(TO, &[url]).unwrap();
    a.transport.send_snapshot(snapshot(1, 2, 1), source(1000, false));
    assert_eq!(reported(&a, 1).await, [(TO, true)]);
    let request = posted.try_recv().expect("there was a snapshot");
    assert!(request.ends_with(b"in the format Etcd\r\n0\r\n\r\n"), "{}", request.escape_ascii());
    a.stop().await;
    serving.abort();
}

/// Responds like Go's etcd: without the header that names our database format. Sends requests with a database
/// to `posts`.
async fn respond_as_go(mut connection: TcpStream, posts: mpsc::UnboundedSender<Vec<u8>>) {
    let mut request = Vec::new();
    while let Ok(1..) = connection.read_buf(&mut request).await {
        let is_snapshot = request.starts_with(b"POST /raft/snapshot");
        let end: &[u8] = if is_snapshot { b"\r\n0\r\n\r\n" } else { b"\r\n\r\n" };
        if !request.ends_with(end) {
            continue;
        }
        let request = std::mem::take(&mut request);
        let response =
            if is_snapshot { "204 No Content\r\n\r\n" } else { "200 OK\r\ncontent-length: 2\r\n\r\n{}" };
        if is_snapshot {
            let _ = posts.send(request);
        }
        if connection.write_all(format!("HTTP/1.1 {response}").as_bytes()).await.is_err() {
            return;
        }
    }
}
