//! A new cluster of one server, and the operations that the loads measure.

use std::io::Write;
use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};

use anyhow::Context as _;
use etcd_proto::etcdserverpb::{CompactionRequest, DefragmentRequest, RangeRequest, SnapshotRequest};
use etcd_testkit::{Cluster, Member, MemberSpec, Usage};

use super::{Bench, disk};
use crate::connection::Client;
use crate::measures::Measures;
use crate::options::Servers;

/// A quota that no load reaches.
const QUOTA: &str = "--quota-backend-bytes=1099511627776";
/// A slow start is a result, not an error.
const DEADLINE: Duration = Duration::from_secs(3600);
/// The time for which members may work in the background after a load.
const SETTLE_LIMIT: Duration = Duration::from_secs(60);
const SETTLE_INTERVAL: Duration = Duration::from_millis(200);
/// Limits how exactly a start is measured.
const SERVE_INTERVAL: Duration = Duration::from_millis(10);

/// Running members. Operations on a single member use the first one.
pub(super) struct Members {
    pub(super) cluster: Cluster,
    /// One connection to each member.
    pub(super) clients: Vec<Client>,
    pub(super) binary: PathBuf,
    /// The additional flags of every member.
    pub(super) arguments: Vec<String>,
    quiet: Duration,
}

impl Bench<'_> {
    /// Starts `count` members of one server.
    pub(super) async fn start(&self, side: usize, count: usize) -> anyhow::Result<Members> {
        Members::start(&self.binaries[side], count, &self.options.servers).await
    }
}

impl Members {
    /// Starts `count` members of `binary`, and waits until they are healthy.
    pub(super) async fn start(binary: &Path, count: usize, options: &Servers) -> anyhow::Result<Self> {
        let given = options.server_argument.iter().cloned();
        let arguments: Vec<_> = std::iter::once(QUOTA.to_owned()).chain(given).collect();
        let mut builder = Cluster::builder(binary).members(count).deadline(DEADLINE);
        for argument in &arguments {
            builder = builder.argument(argument);
        }
        if let Some(directory) = &options.directory {
            builder = builder.parent_directory(directory);
        }
        let mut cluster = builder.start()?;
        let mut clients = Vec::new();
        for index in 0..count {
            cluster.wait_for_health(index)?;
            clients.push(connect(cluster.member(index).spec()).await?);
        }
        let quiet = Duration::from_secs(options.quiet_seconds);
        Ok(Self { cluster, clients, binary: binary.to_owned(), arguments, quiet })
    }

    pub(super) fn client(&self) -> Client {
        self.clients[0].clone()
    }

    pub(super) fn spec(&self) -> &MemberSpec {
        self.cluster.member(0).spec()
    }

    /// Returns a directory beside the data directories, which is removed with them.
    pub(super) fn scratch(&self) -> anyhow::Result<tempfile::TempDir> {
        Ok(tempfile::tempdir_in(self.spec().data_dir.parent().context("the data directory has no parent")?)?)
    }

    /// Returns the mean size of the databases on the disk, in bytes.
    pub(super) fn database_bytes(&self) -> anyhow::Result<f64> {
        self.mean(|member| Ok(disk::database_bytes(&member.spec().data_dir)? as f64))
    }

    /// Returns the mean of the bytes that the members have written since their start.
    pub(super) fn written_bytes(&self) -> anyhow::Result<f64> {
        self.mean(|member| Ok(disk::written_bytes(pid(member)?)? as f64))
    }

    /// Returns the mean of the resident memory, in bytes.
    pub(super) fn resident_bytes(&self) -> anyhow::Result<f64> {
        self.mean(|member| Ok(usage(member)?.resident_bytes as f64))
    }

    /// Returns the CPU time of all members together.
    pub(super) fn cpu_seconds(&self) -> anyhow::Result<f64> {
        self.cluster.members().iter().map(|member| Ok(usage(member)?.cpu_seconds)).sum()
    }

    pub(super) fn read_meter(&self) -> anyhow::Result<disk::ReadMeter> {
        disk::ReadMeter::begin(pid(self.cluster.member(0))?, &self.spec().data_dir)
    }

    /// Waits until the files have not changed for a while, but at most a minute.
    pub(super) async fn settle(&self) -> anyhow::Result<()> {
        let begun = Instant::now();
        let (mut changed, mut last) = (begun, None);
        while changed.elapsed() < self.quiet && begun.elapsed() < SETTLE_LIMIT {
            let now = Some((self.written_bytes()?, self.database_bytes()?));
            if now != last {
                (changed, last) = (Instant::now(), now);
            }
            tokio::time::sleep(SETTLE_INTERVAL).await; // between two looks
        }
        Ok(())
    }

    /// Waits until all acknowledged writes are in the files of a member.
    pub(super) async fn wait_for_commit(member: &Member) -> anyhow::Result<()> {
        revision(&mut connect(member.spec()).await?, false).await?;
        let metric = |name| anyhow::Ok(member.probe().metrics()?.sum(name));
        let (applied, begun) = (metric("etcd_server_proposals_applied_total")?, Instant::now());
        while metric("etcd_disk_backend_durable_index")? < applied {
            anyhow::ensure!(begun.elapsed() < DEADLINE, "{} does not commit", member.spec().name);
            tokio::time::sleep(SETTLE_INTERVAL).await; // between two looks
        }
        Ok(())
    }

    pub(super) async fn revision(&self) -> anyhow::Result<i64> {
        revision(&mut self.client(), false).await
    }

    /// Compacts, and waits until the member has removed the rows. Returns the seconds.
    pub(super) async fn compact(&self, revision: i64) -> anyhow::Result<f64> {
        let begun = Instant::now();
        self.client().kv.compact(CompactionRequest { revision, physical: true }).await?;
        Ok(begun.elapsed().as_secs_f64())
    }

    /// Defragments the member. Returns the seconds.
    pub(super) async fn defragment(&self) -> anyhow::Result<f64> {
        let begun = Instant::now();
        self.client().maintenance.defragment(DefragmentRequest {}).await?;
        Ok(begun.elapsed().as_secs_f64())
    }

    /// Writes a backup to `out`. Returns the seconds.
    pub(super) async fn back_up(&self, mut out: impl Write) -> anyhow::Result<f64> {
        let begun = Instant::now();
        let mut parts = self.client().maintenance.snapshot(SnapshotRequest {}).await?.into_inner();
        while let Some(part) = parts.message().await? {
            out.write_all(&part.blob)?;
        }
        Ok(begun.elapsed().as_secs_f64())
    }

    /// Kills the member, evicts its files from the page cache, and starts it. Returns the seconds until it answers a
    /// linearizable read.
    pub(super) async fn restart_cold(&mut self) -> anyhow::Result<f64> {
        self.cluster.kill(0)?;
        disk::evict(&self.spec().data_dir)?;
        let begun = Instant::now();
        self.cluster.start(0)?;
        let member = self.cluster.member(0);
        self.clients[0] = wait_until_serving(member.spec(), pid(member)?, member.log(), None).await?;
        Ok(begun.elapsed().as_secs_f64())
    }

    fn mean(&self, value: impl Fn(&Member) -> anyhow::Result<f64>) -> anyhow::Result<f64> {
        let members = self.cluster.members();
        Ok(members.iter().map(value).sum::<anyhow::Result<f64>>()? / members.len() as f64)
    }
}

/// Returns the 99th percentile of the latency, in milliseconds.
pub(super) const fn p99(measures: &Measures) -> f64 {
    measures.latency_ms[2]
}

pub(super) async fn connect(spec: &MemberSpec) -> anyhow::Result<Client> {
    Client::connect(&format!("127.0.0.1:{}", spec.client_port), false).await
}

/// Waits until a member answers a linearizable read. With `local_revision`, it must instead have this revision in a
/// serializable read, which learners answer too.
pub(super) async fn wait_until_serving(
    spec: &MemberSpec,
    pid: u32,
    log: &Path,
    local_revision: Option<i64>,
) -> anyhow::Result<Client> {
    let ask = async || {
        let mut client = connect(spec).await?;
        let found = revision(&mut client, local_revision.is_some()).await?;
        anyhow::Ok((Some(found) >= local_revision).then_some(client))
    };
    let wait = async {
        while etcd_testkit::ProcessState::read(pid).is_some_and(|state| state.is_alive()) {
            if let Ok(Some(client)) = ask().await {
                return Ok(client);
            }
            tokio::time::sleep(SERVE_INTERVAL).await; // between two looks
        }
        anyhow::bail!("{} has ended:\n{}", spec.name, etcd_testkit::last_lines(log, 8).join("\n"))
    };
    tokio::time::timeout(DEADLINE, wait).await.with_context(|| format!("{} does not serve", spec.name))?
}

async fn revision(client: &mut Client, serializable: bool) -> anyhow::Result<i64> {
    let response =
        client.range(RangeRequest { key: "none".into(), serializable, ..RangeRequest::default() }).await?;
    Ok(response.header.context("the response has no header")?.revision)
}

pub(super) fn pid(member: &Member) -> anyhow::Result<u32> {
    member.pid().context("the member is stopped")
}

fn usage(member: &Member) -> anyhow::Result<Usage> {
    Usage::read(pid(member)?).context("the member has ended")
}
