//! The files of a member with large values.

use std::fs;
use std::path::PathBuf;
use std::process::Command;

use etcd_client::{Client, CompactionOptions, DeleteOptions};
use etcd_it::{Ctl, TestCluster, cluster, etcdutl, is_go_3_4, runtime, start};
use etcd_proto::etcdserverpb::watch_client::WatchClient;
use etcd_proto::etcdserverpb::watch_request::RequestUnion;
use etcd_proto::etcdserverpb::{WatchCreateRequest, WatchRequest};
use etcd_testkit::Signal;
use tokio_stream::StreamExt as _;

use crate::load::{connect, put_many};
use crate::single_member::SingleMember;

pub(super) const DISK_SIZE: &str = "etcd_mvcc_db_disk_size_in_bytes";
const COUNTED_SIZE: &str = "etcd_mvcc_db_total_size_in_bytes";

/// Writes 16 MB to a single member that does not compress them, and waits until they are on its disk. Then deletes all
/// but a tenth, which is spread over all segments, and compacts.
pub(super) fn fill_and_compact(cluster: &TestCluster) {
    let (runtime, urls) = (runtime(), cluster.client_urls());
    for _ in 0..10 {
        put_many(&runtime, &urls, "old", 360, 4096);
        put_many(&runtime, &urls, &format!("kept{}", cluster.metric(0, COUNTED_SIZE)), 40, 4096);
    }
    cluster.wait_for_metric(0, DISK_SIZE, |size| size > 16e6);
    runtime.block_on(async {
        let mut client = Client::connect(&urls, None).await.unwrap();
        let deleted = client.delete("old", Some(DeleteOptions::new().with_prefix())).await.unwrap();
        let revision = deleted.header().unwrap().revision();
        client.compact(revision, Some(CompactionOptions::new().with_physical())).await.unwrap();
    });
}

#[test]
fn space_returns_by_itself_after_a_compaction() {
    if is_go_3_4() {
        return;
    }
    let mut cluster = start(cluster(1).argument("--backend-compression=false"));
    fill_and_compact(&cluster);
    assert!(cluster.metric(0, COUNTED_SIZE) < 3e6, "the size for the quota falls at once");
    let before = cluster.equal_hashes(&runtime());
    cluster.wait_for_metric(0, DISK_SIZE, |size| size < 4e6);
    cluster.kill(0).unwrap();
    cluster.start(0).unwrap();
    cluster.wait_for_health(0).unwrap();
    assert_eq!(cluster.equal_hashes(&runtime()), before);
    let values = Ctl::ours(&cluster.client_urls()).ok(&["get", "--prefix", "kept", "--print-value-only"]);
    assert!(values == format!("{}\n", "v".repeat(4096)).repeat(400));
}

/// Returns a stopped member with one large value and a small one, and its segment.
fn with_a_large_value() -> (SingleMember, PathBuf) {
    let member = SingleMember::new();
    let server = member.start();
    let ctl = Ctl::ours(&[member.spec.client_url()]);
    for (key, value) in [("large", "0123456789".repeat(2000)), ("small", "1".to_owned())] {
        assert_eq!(ctl.ok(&["put", key, &value]), "OK\n");
    }
    server.signal(Signal::TERM);
    let _ended = server.wait();
    let segment = fs::read_dir(member.spec.data_dir.join("member/snap/values")).unwrap().next().unwrap();
    (member, segment.unwrap().path())
}

#[test]
fn a_corrupt_value_is_neither_served_nor_saved() {
    if is_go_3_4() {
        return;
    }
    let (member, segment) = with_a_large_value();
    let mut bytes = fs::read(&segment).unwrap();
    assert!(bytes.len() < 200, "the value is compressed");
    let digits = bytes.windows(4).position(|part| part == b"3456").unwrap();
    bytes[digits] = b'x';
    fs::write(&segment, bytes).unwrap();
    let (url, backup) = (member.spec.client_url(), member.scratch.join("backup"));
    let ctl = Ctl::ours(&[&url]);
    let place =
        format!("row 00000000000000025f0000000000000000 of bucket key is corrupt in {}", segment.display());
    // The member has no peer with a copy, so it ends each time that it needs the value.
    let check = |needs_value: &dyn Fn() -> String| {
        let server = member.start();
        assert_eq!(ctl.ok(&["get", "small"]), "small\n1\n");
        let (error, ended) = (needs_value(), server.wait());
        assert!(error.contains("etcdserver: the storage of this member has failed"), "{error}");
        assert!(ended.code == Some(1) && ended.human_lines().concat().contains(&place), "{ended:?}");
    };
    check(&|| {
        let read = runtime().block_on(async { connect(&url).await.get("large", None).await });
        read.unwrap_err().to_string()
    });
    check(&|| ctl.run(&["snapshot", "save", backup.to_str().unwrap()]).stderr);
    assert!(!backup.exists());
    check(&|| runtime().block_on(watch_until_error(&url, 2, false)));
    check(&|| {
        assert_eq!(ctl.ok(&["del", "large"]), "1\n");
        runtime().block_on(watch_until_error(&url, 4, true))
    });
}

/// Watches the key `large`, and returns the error that ends the stream. No event may come before it.
async fn watch_until_error(url: &str, start_revision: i64, prev_kv: bool) -> String {
    let create = WatchCreateRequest { key: "large".into(), start_revision, prev_kv, ..Default::default() };
    let create = WatchRequest { request_union: Some(RequestUnion::CreateRequest(create)) };
    let requests = tokio_stream::once(create).chain(tokio_stream::pending());
    let mut client = WatchClient::connect(url.to_owned()).await.unwrap();
    let mut responses = client.watch(requests).await.unwrap().into_inner();
    loop {
        match responses.next().await.unwrap() {
            Ok(response) => assert!(response.events.is_empty() && !response.canceled, "{response:?}"),
            Err(status) => return status.message().to_owned(),
        }
    }
}

#[test]
fn a_copy_of_the_database_file_is_only_restored_with_its_values() {
    if is_go_3_4() {
        return;
    }
    let (member, _) = with_a_large_value();
    let (original, copy) = (member.spec.data_dir.join("member/snap/db"), member.scratch.join("db"));
    fs::copy(&original, &copy).unwrap();
    let restored = member.scratch.join("restored");
    let restore = |from: &PathBuf| {
        let mut command = Command::new(etcdutl());
        command.args(["snapshot", "restore", "--skip-hash-check", "--data-dir"]).args([&restored, from]);
        command.output().unwrap()
    };
    let refused = restore(&copy);
    let said = String::from_utf8_lossy(&refused.stderr);
    assert!(!refused.status.success() && said.contains("needs the directory \"values\" beside it"), "{said}");
    assert!(!restored.join("member").exists());
    assert!(restore(&original).status.success());
    assert_eq!(fs::read_dir(restored.join("member/snap/values")).unwrap().count(), 1);
}
