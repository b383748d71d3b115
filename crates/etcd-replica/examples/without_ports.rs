//! Runs a cluster of one member without any port, and writes a key.
#![expect(clippy::print_stdout, reason = "an example")]

use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use etcd_api::Caller;
use etcd_apply::{ClusterState, Machine};
use etcd_auth::TokenOptions;
use etcd_consensus::RecoveredLog;
use etcd_membership::{Cluster, ClusterId, Member};
use etcd_proto::etcdserverpb::PutRequest;
use etcd_replica::{
    CorruptionChecks, Engine, Identity, Network, Options, Retention, Stored, TaskOptions, Tokens,
};
use etcd_storage::Storage;
use etcd_wal::{FsDisk, Metadata, Wal};
use prometheus_client::registry::Registry;

#[tokio::main]
async fn main() -> anyhow::Result<()> {
    let directory = tempfile::tempdir()?;
    let stored = create(directory.path())?;
    let network = Network { advertise_urls: Vec::new(), transport: etcd_transport::Options::default() };
    let tokens = Tokens::new(TokenOptions::Simple, Duration::ZERO)?;
    let engine = Engine::start(options(), stored, network, tokens, &mut Registry::default())?;
    engine.join().await.map_err(anyhow::Error::msg)?;
    let _tasks = engine.start_background_tasks();

    let put = PutRequest { key: "greeting".into(), value: "hello".into(), ..PutRequest::default() };
    let written = engine.replica().put(&Caller::Anonymous, put).await?;
    println!("written at revision {}", written.header.unwrap_or_default().revision);

    engine.stop().await;
    engine.close();
    Ok(())
}

/// Creates the database and the log of a new cluster.
fn create(directory: &Path) -> anyhow::Result<Stored> {
    let json = r#"{"id":1,"peerURLs":["http://localhost:2380"],"name":"only"}"#;
    let member: Member = serde_json::from_str(json)?;
    let (member_id, cluster_id) = (member.id, ClusterId::derive([member.id]));

    let storage = Storage::open(etcd_storage::Options::new(directory.join("db")))?;
    let cluster = ClusterState::new(Cluster::new(cluster_id, []));
    let machine = Machine::open(storage.clone(), cluster.clone(), etcd_apply::Options::default())?;

    let metadata = Metadata { node_id: member_id.get(), cluster_id: cluster_id.get() };
    let mut wal =
        Wal::create(Arc::new(FsDisk), &directory.join("wal"), metadata, etcd_wal::Options::default())?;
    let first = etcd_consensus::bootstrap([(member_id.get(), json.into())]);
    wal.append(&first.entries, Some(&first.hard_state), true)?;
    let recovered = RecoveredLog {
        entries: first.entries,
        hard_state: first.hard_state,
        conf_state: first.conf_state,
        ..RecoveredLog::default()
    };

    let identity = Identity { member_id, initial: Cluster::new(cluster_id, [member]), has_worked: false };
    Ok(Stored { identity, snap_dir: directory.to_owned(), storage, machine, cluster, wal, recovered })
}

fn options() -> Options {
    let request_timeout = Duration::from_secs(7);
    let corruption = CorruptionChecks {
        initial: false,
        interval: Duration::ZERO,
        compactions: None,
        response_timeout: request_timeout,
        may_repair: false,
    };
    Options {
        heartbeat_interval: Duration::from_millis(100),
        election_timeout: Duration::from_secs(1),
        pre_vote: true,
        snapshot_count: 10_000,
        snapshot_catchup_entries: 5000,
        request_timeout,
        max_request_bytes: 1 << 20,
        quota_backend_bytes: 0,
        min_lease_ttl: 2,
        fast_lease_keep_alive: true,
        prefers_revocations: false,
        bcrypt_cost: 10,
        uses_common_names: false,
        warning_apply_duration: Duration::from_millis(100),
        strict_reconfig_check: true,
        autopilot: None,
        tasks: TaskOptions {
            name: "only".to_owned(),
            client_urls: Vec::new(),
            fast_forward: true,
            retention: Retention::All,
            downgrade_check_time: Duration::ZERO,
            scrub_interval: Duration::ZERO,
            corruption,
        },
    }
}
