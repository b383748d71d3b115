//! A full database, and how it gets free space again.

use std::process::Command;

use etcd_client::{
    AlarmAction, AlarmOptions, AlarmType, Client, CompactionOptions, DeleteOptions, Error, Txn, TxnOp,
};
use etcd_it::{Ctl, cluster, etcdctl, is_go_3_4, runtime, start};
use tonic::Code;

const NO_SPACE: &str = "etcdserver: mvcc: database space exceeded";
const QUOTA: u32 = 16 << 20;

fn is_no_space<T: std::fmt::Debug>(outcome: Result<T, Error>) -> bool {
    match outcome {
        Ok(_) => false,
        Err(Error::GRpcStatus(status)) => {
            assert_eq!((status.code(), status.message()), (Code::ResourceExhausted, NO_SPACE));
            true
        }
        Err(other) => panic!("not a gRPC status: {other:?}"),
    }
}

/// Overwrites one key with a large value until there is no space. Returns the number of writes.
async fn fill(client: &mut Client) -> usize {
    let value = vec![7; (1 << 20) - 4096];
    for round in 0..100 {
        if is_no_space(client.put("big", value.clone(), None).await) {
            return round;
        }
    }
    panic!("100 MiB fit into a quota of {QUOTA} bytes");
}

#[test]
fn a_full_database_accepts_only_requests_that_need_no_space() {
    let mut cluster = start(cluster(3).argument(format!("--quota-backend-bytes={QUOTA}")));
    let urls = cluster.client_urls();
    let Some(ctl) = Ctl::new(&urls) else { return };
    let runtime = runtime();
    let revision = runtime.block_on(async {
        let mut client = Client::connect([&urls[0]], None).await.unwrap();
        client.put("small", "1", None).await.unwrap();
        let rounds = fill(&mut client).await;
        assert!(rounds >= 4, "full after {rounds} MiB");
        let alarms = client.alarm(AlarmAction::Get, AlarmType::Nospace, None).await.unwrap();
        assert!(!alarms.alarms().is_empty(), "the alarm must be active before the client gets the error");
        let put_op = || vec![TxnOp::put("x", "1", None)];
        assert!(is_no_space(client.txn(Txn::new().and_then(put_op())).await));
        assert!(is_no_space(client.txn(Txn::new().or_else(put_op())).await));
        // All members still accept requests that need no space.
        let mut other = Client::connect([&urls[1]], None).await.unwrap();
        assert!(is_no_space(other.put("x", "1", None).await));
        assert_eq!(other.get("small", None).await.unwrap().count(), 1);
        let delete = Txn::new().and_then(vec![TxnOp::delete("small", None)]);
        assert!(other.txn(delete).await.unwrap().succeeded());
        let deleted = client.delete("big", Some(DeleteOptions::new())).await.unwrap();
        assert_eq!(deleted.deleted(), 1);
        deleted.header().unwrap().revision()
    });
    let listed = ctl.ok(&["alarm", "list"]);
    let is_alarm = |line: &str| line.starts_with("memberID:") && line.trim_end().ends_with(" alarm:NOSPACE");
    assert!(listed.lines().count() >= 1 && listed.lines().all(is_alarm), "{listed}");
    let statuses = ctl.ok(&["endpoint", "status", "--write-out=json"]);
    assert!(statuses.contains("alarm:NOSPACE"), "{statuses}");
    let health = cluster.member(0).probe().health();
    assert!(!matches!(health, Ok(true)), "{health:?}");
    let metrics = cluster.member(0).probe().metrics().unwrap();
    assert_eq!(metrics.value("etcd_server_quota_backend_bytes"), Some(f64::from(QUOTA)));

    // It survives a restart.
    cluster.kill(2).unwrap();
    cluster.start(2).unwrap();
    cluster.wait_for_leader().unwrap();
    let seen = cluster.wait("the alarm on the restarted member", |members| {
        let metrics = members[2].probe().metrics().map_err(|error| error.to_string())?;
        if metrics.has_leader() { Ok(()) } else { Err("no leader".to_owned()) }
    });
    seen.unwrap();
    let again = Ctl::new(&urls[2..]).expect("etcdctl is installed").ok(&["alarm", "list"]);
    assert!(listed.lines().all(|line| again.contains(line)), "{listed}{again}");

    runtime.block_on(async {
        let mut client = Client::connect([&urls[0]], None).await.unwrap();
        client.compact(revision, Some(CompactionOptions::new().with_physical())).await.unwrap();
    });
    // Go's etcd clears the alarm only on request.
    if is_go_3_4() {
        let _said = ctl.ok(&["defrag"]);
        let _disarmed = ctl.ok(&["alarm", "disarm"]);
    }
    let cleared = cluster.wait("the alarms to be cleared", |_| {
        let listed = ctl.ok(&["alarm", "list"]);
        if listed.is_empty() { Ok(()) } else { Err(listed) }
    });
    cleared.unwrap();
    runtime.block_on(async {
        let mut client = Client::connect([&urls[0]], None).await.unwrap();
        client.put("x", "1", None).await.unwrap();
    });
}

#[test]
fn the_compaction_of_the_recovery_guide_clears_the_alarm() {
    if is_go_3_4() {
        eprintln!("NOT TESTED: automatic clearing of an alarm: Go's etcd does not have it");
        return;
    }
    let mut cluster = start(cluster(1).argument(format!("--quota-backend-bytes={QUOTA}")));
    let (runtime, url) = (runtime(), cluster.client_urls().remove(0));
    let mut client = runtime.block_on(Client::connect([&url], None)).unwrap();
    runtime.block_on(fill(&mut client));
    let guide = include_str!("../../../../../docs/recovery.md");
    let line = guide.lines().find(|line| line.starts_with("etcdctl compaction ")).unwrap();
    let ctl = format!(r#""$0" --endpoints={url} --dial-timeout=30s --command-timeout=30s"#);
    let output =
        Command::new("sh").args(["-c", &line.replace("etcdctl", &ctl)]).arg(etcdctl()).output().unwrap();
    assert!(output.stdout.starts_with(b"compacted revision "), "{output:?}");
    let written = cluster.wait("space for a large value", |_| {
        runtime.block_on(client.put("big", vec![7; 1 << 20], None)).map_err(|error| error.to_string())
    });
    written.unwrap();
}

/// The quota of etcd's own tests: 13 pages.
#[test]
fn a_small_quota_has_space_for_a_few_values() {
    let cluster = start(cluster(1).argument("--quota-backend-bytes=53248"));
    let runtime = runtime();
    runtime.block_on(async {
        let mut client = Client::connect([&cluster.client_urls()[0]], None).await.unwrap();
        client.put("first", vec![b'a'; 64], None).await.unwrap();
        let mut taken = 0;
        loop {
            let size = client.status().await.unwrap().db_size();
            if is_no_space(client.put("k", vec![b'b'; 4096], None).await) {
                break;
            }
            // An operator compares both numbers.
            assert!((20_480..53_248).contains(&size), "a value was accepted at {size} bytes");
            taken += 1;
        }
        // etcd accepts four values, or three after a small one.
        assert!((3..=4).contains(&taken), "{taken}");
        assert_eq!(raised(&mut client).await, 1);
        let mut options = AlarmOptions::new();
        options.with_member(client.status().await.unwrap().header().unwrap().member_id());
        client.alarm(AlarmAction::Deactivate, AlarmType::Nospace, Some(options)).await.unwrap();
        assert_eq!(raised(&mut client).await, 0);
        // The next write that does not fit raises the alarm again.
        assert!(is_no_space(client.put("k", vec![b'b'; 4096], None).await));
        assert_eq!(raised(&mut client).await, 1);
    });
}

/// Returns the number of NOSPACE alarms.
async fn raised(client: &mut Client) -> usize {
    client.alarm(AlarmAction::Get, AlarmType::Nospace, None).await.unwrap().alarms().len()
}

#[test]
fn an_alarm_for_one_large_request_is_cleared() {
    if is_go_3_4() {
        eprintln!("NOT TESTED: automatic clearing of an alarm: Go's etcd does not have it");
        return;
    }
    let mut cluster = start(
        cluster(1)
            .argument(format!("--quota-backend-bytes={QUOTA}"))
            .argument("--max-request-bytes=20000000"),
    );
    let runtime = runtime();
    let mut client = runtime.block_on(Client::connect([&cluster.client_urls()[0]], None)).unwrap();
    runtime.block_on(client.put("small", "1", None)).unwrap();
    // The request does not fit, but smaller ones do: the database is almost empty.
    assert!(is_no_space(runtime.block_on(client.put("k", vec![b'x'; 17_000_000], None))));
    let cleared = cluster.wait("the alarm to be cleared", |_| {
        let listed = runtime.block_on(client.alarm(AlarmAction::Get, AlarmType::Nospace, None)).unwrap();
        if listed.alarms().is_empty() { Ok(()) } else { Err(format!("{listed:?}")) }
    });
    cleared.unwrap();
    runtime.block_on(client.put("small", "2", None)).unwrap();
}

#[test]
fn an_alarm_of_an_operator_stays_until_it_is_cleared() {
    let cluster = start(cluster(1));
    let runtime = runtime();
    runtime.block_on(async {
        let mut client = Client::connect([&cluster.client_urls()[0]], None).await.unwrap();
        let member = client.status().await.unwrap().header().unwrap().member_id();
        for (kind, text) in
            [(AlarmType::Nospace, NO_SPACE), (AlarmType::Corrupt, "etcdserver: corrupt cluster")]
        {
            let of_member = || {
                let mut options = AlarmOptions::new();
                options.with_member(member);
                Some(options)
            };
            let raised = client.alarm(AlarmAction::Activate, kind, of_member()).await.unwrap();
            assert_eq!(raised.alarms().len(), 1);
            match client.put("k", "v", None).await {
                Err(Error::GRpcStatus(status)) => assert_eq!(status.message(), text),
                other => panic!("not refused: {other:?}"),
            }
            client.get("k", None).await.unwrap();
            client.alarm(AlarmAction::Deactivate, kind, of_member()).await.unwrap();
            client.put("k", "v", None).await.unwrap();
        }
    });
    if is_go_3_4() {
        return;
    }
    let health = cluster.member(0).probe().health();
    assert!(matches!(health, Ok(true)), "{health:?}");
}
