//! `etcdutl snapshot restore`

use std::path::PathBuf;

use anyhow::Result;
use clap::Args;
use etcd_bootstrap::{InitialCluster, Offline, Options, SystemResolver, resolve};
use etcd_cli::{Failure, go};
use etcd_convert::LockTimeout;

use super::failed;
use crate::restore::{Target, restore};
use crate::{database, digest, log_line};

/// The arguments of `etcdutl snapshot restore`.
#[derive(Debug, Args)]
pub(super) struct Arguments {
    /// New data directory [default: NAME.etcd]
    #[arg(long, value_name = "DIRECTORY")]
    data_dir: Option<PathBuf>,
    /// New WAL directory, if it is not in the data directory
    #[arg(long, value_name = "DIRECTORY")]
    wal_dir: Option<PathBuf>,
    /// Name of this member
    #[arg(long, default_value = "default")]
    name: String,
    /// All members, as for `etcd`: name=URL,name=URL
    #[arg(long, default_value = "default=http://localhost:2380", value_name = "LIST")]
    initial_cluster: String,
    /// Token that distinguishes this cluster from others
    #[arg(long, default_value = "etcd-cluster", value_name = "TOKEN")]
    initial_cluster_token: String,
    /// Peer URLs of this member
    #[arg(long, default_value = "http://localhost:2380", value_name = "URLS")]
    initial_advertise_peer_urls: String,
    /// Do not check the checksum of the file; copied databases have none
    #[arg(long)]
    skip_hash_check: bool,
    /// Add this number to the newest revision, so that clients notice the restore; needs --mark-compacted
    #[arg(long, default_value = "0", value_parser = number, value_name = "NUMBER")]
    bump_revision: u64,
    /// Compact all older revisions at the first start; needs --bump-revision
    #[arg(long)]
    mark_compacted: bool,
    /// Accepted for compatibility; this server does not use memory-mapped files
    #[arg(long, default_value = "0", value_parser = number, value_name = "BYTES", hide_default_value = true)]
    initial_memory_map_size: u64,
    #[arg(hide = true)]
    words: Vec<PathBuf>,
}

fn number(text: &str) -> Result<u64, String> {
    go::parse_uint(text, 0)
}

impl Arguments {
    pub(super) fn run(self, lock_timeout: LockTimeout) -> Result<(), Failure> {
        let [file] = self.words.as_slice() else {
            return Err(Failure::arguments("snapshot restore requires exactly one argument"));
        };
        if self.mark_compacted != (self.bump_revision > 0) {
            return Err(Failure::arguments("--mark-compacted required if --revision-bump > 0"));
        }
        let data_dir = self.data_dir.clone().unwrap_or_else(|| PathBuf::from(format!("{}.etcd", self.name)));
        let run = || -> Result<InitialCluster> {
            let cluster = self.cluster()?;
            if !self.skip_hash_check {
                digest::check(file)?;
            }
            let backup = database::open(file, lock_timeout)?;
            let target = Target { cluster: &cluster, data_dir: &data_dir, wal_dir: self.wal_dir.as_deref() };
            restore(backup, self.bump_revision, &target)?;
            Ok(cluster)
        };
        let cluster = run().map_err(failed)?;
        let cluster_id = ("cluster-id", cluster.cluster_id.to_string().into());
        for member in &cluster.members {
            let id = ("added-peer-id", member.id.to_string().into());
            let urls = ("added-peer-peer-urls", member.peer_urls.clone().into());
            log_line::print("added member", &[cluster_id.clone(), id, urls]);
        }
        let fields = [
            ("path", file.display().to_string().into()),
            ("data-dir", data_dir.display().to_string().into()),
            ("local-member-id", cluster.local_id.to_string().into()),
            cluster_id,
        ];
        log_line::print("restored snapshot", &fields);
        Ok(())
    }

    /// Checks the cluster options with the same rules as for a first start.
    fn cluster(&self) -> Result<InitialCluster> {
        let urls = self.initial_advertise_peer_urls.parse()?;
        let mut options = Options::new(&self.name, &self.initial_cluster, urls);
        options.token.clone_from(&self.initial_cluster_token);
        let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build()?;
        Ok(runtime.block_on(resolve(&options, &Offline, &SystemResolver))?)
    }
}
