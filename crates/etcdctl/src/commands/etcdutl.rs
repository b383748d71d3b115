//! The commands for files, which etcdctl had until 3.5. `etcdutl` runs them, so that old scripts still work.

use std::os::unix::process::CommandExt as _;
use std::process::Command;

use clap::Args;
use etcd_cli::{Code, Failure};

/// The options of `snapshot restore` in etcdctl 3.5. `etcdutl` checks them and has their defaults.
#[derive(Debug, Args)]
pub(super) struct Restore {
    words: Vec<String>,
    #[arg(long)]
    data_dir: Option<String>,
    #[arg(long)]
    wal_dir: Option<String>,
    #[arg(long)]
    name: Option<String>,
    #[arg(long)]
    initial_cluster: Option<String>,
    #[arg(long)]
    initial_cluster_token: Option<String>,
    #[arg(long)]
    initial_advertise_peer_urls: Option<String>,
    #[arg(long)]
    bump_revision: Option<String>,
    #[arg(long)]
    mark_compacted: bool,
    #[arg(long)]
    skip_hash_check: bool,
}

impl Restore {
    /// Returns the arguments for `etcdutl`.
    pub(super) fn into_arguments(self) -> impl Iterator<Item = String> {
        let options = [
            ("data-dir", self.data_dir),
            ("wal-dir", self.wal_dir),
            ("name", self.name),
            ("initial-cluster", self.initial_cluster),
            ("initial-cluster-token", self.initial_cluster_token),
            ("initial-advertise-peer-urls", self.initial_advertise_peer_urls),
            ("bump-revision", self.bump_revision),
            ("mark-compacted", Some(self.mark_compacted.to_string())),
            ("skip-hash-check", Some(self.skip_hash_check.to_string())),
        ];
        options.into_iter().filter_map(|(name, value)| Some(format!("--{name}={}", value?))).chain(self.words)
    }
}

/// Replaces this process by the `etcdutl` in its directory, or otherwise by that in `PATH`. Returns only if this fails.
pub(super) fn run(command: &[&str], arguments: impl IntoIterator<Item = String>) -> Failure {
    let beside = std::env::current_exe().ok().map(|path| path.with_file_name("etcdutl"));
    let program = beside.filter(|path| path.is_file()).unwrap_or_else(|| "etcdutl".into());
    let error = Command::new(program).args(command).args(arguments).exec();
    Failure::new(Code::Error, format!("this command needs etcdutl, which cannot be started: {error}"))
}
