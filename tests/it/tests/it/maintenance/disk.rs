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

use crate::load::put_many;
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
    let _server = member.start();
    let ctl = Ctl::ours(&[member.spec.client_url()]);
    let want =
        format!("row 00000000000000025f0000000000000000 of bucket key is corrupt in {}", segment.display());
    let error = ctl.error(&["get", "large"]);
    assert!(error.contains(&want), "{error}");
    assert_eq!(ctl.ok(&["get", "small"]), "small\n1\n");
    assert_eq!(ctl.ok(&["del", "large"]), "1\n");
    runtime().block_on(check_watchers(&member.spec.client_url(), &want));
    let backup = member.scratch.join("backup");
    let error = ctl.run(&["snapshot", "save", backup.to_str().unwrap()]).stderr;
    assert!(error.contains(&want) && !backup.exists(), "{error}");
}

/// The value of `large` at revision 2 is corrupt, and the key was deleted at revision 4.
async fn check_watchers(url: &str, error: &str) {
    let from = |key: &'static str, start_revision, prev_kv| {
        let create = WatchCreateRequest { key: key.into(), start_revision, prev_kv, ..Default::default() };
        WatchRequest { request_union: Some(RequestUnion::CreateRequest(create)) }
    };
    let open = async |requests: Vec<WatchRequest>| {
        let requests = tokio_stream::iter(requests).chain(tokio_stream::pending());
        WatchClient::connect(url.to_owned()).await.unwrap().watch(requests).await.unwrap().into_inner()
    };
    let both = open(vec![from("large", 2, false), from("small", 2, false)]).await.map(Result::unwrap);
    let mut both: Vec<_> = both.filter(|response| !response.created).take(2).collect().await;
    both.sort_by_key(|response| response.watch_id);
    assert!(both[0].canceled && both[0].cancel_reason.contains(error), "{both:?}");
    assert_eq!(both[1].events.len(), 1, "other watchers continue");
    let mut with_previous = open(vec![from("large", 4, true)]).await;
    let status = loop {
        match with_previous.next().await.unwrap() {
            Ok(response) => assert!(response.events.is_empty(), "{response:?}"),
            Err(status) => break status,
        }
    };
    assert!(status.message().contains(error), "{status:?}");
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
