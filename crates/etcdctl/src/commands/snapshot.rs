//! `etcdctl snapshot`

use std::path::{Path, PathBuf};

use clap::{Args, Subcommand};
use etcd_cli::{Code, Failure, Progress, go, screen};
use etcd_clientv3::{CallError, Client, calls};
use etcd_proto::etcdserverpb::SnapshotRequest;
use tokio::fs::{self, File, OpenOptions};
use tokio::io::AsyncWriteExt as _;

use super::{etcdutl, one};
use crate::context::Context;
use crate::failure::with_code;

/// The length of the checksum at the end of a snapshot. The bytes before it are whole pages of a database.
const CHECKSUM: u64 = 32;
const PAGE: u64 = 512;

/// Save the data of a member in a file
///
/// `etcdutl snapshot status` checks such a file, and `etcdutl snapshot restore` restores it.
#[derive(Debug, Args)]
pub(crate) struct Arguments {
    #[command(subcommand)]
    command: Command,
}

#[derive(Debug, Subcommand)]
enum Command {
    /// Save the data of one member in a file, which can be used to restore a cluster
    #[command(override_usage = "etcdctl snapshot save [OPTIONS] FILE")]
    Save {
        #[arg(hide = true)]
        words: Vec<String>,
    },
    /// Run `etcdutl snapshot status`
    #[command(hide = true)]
    Status { words: Vec<String> },
    /// Run `etcdutl snapshot restore`
    #[command(hide = true)]
    Restore(etcdutl::Restore),
}

pub(super) async fn run(context: &Context, arguments: Arguments) -> Result<(), Failure> {
    match arguments.command {
        Command::Save { words } => save(context, &words).await,
        Command::Status { words } => {
            Err(etcdutl::run(&["snapshot", "status", "--write-out", &context.global.write_out], words))
        }
        Command::Restore(restore) => Err(etcdutl::run(&["snapshot", "restore"], restore.into_arguments())),
    }
}

async fn save(context: &Context, words: &[String]) -> Result<(), Failure> {
    let path = one(words, "snapshot save expects one argument <filename>")?;
    let failed = |reason: String| Failure::new(Code::Interrupted, reason);
    let client = context.client_without_login().await?;
    let endpoints: Vec<String> = client.endpoints();
    if endpoints.len() != 1 {
        let list = endpoints.join(" ");
        let text = format!("snapshot must be requested to one selected node, not multiple [{list}]");
        return Err(failed(text));
    }
    client.login().await.map_err(with_code(Code::Interrupted))?;
    let part = PathBuf::from(format!("{path}.part"));
    let saved = async {
        let version = download(&client, &part).await?;
        let renamed = fs::rename(&part, path).await;
        renamed.map_err(|error| format!("could not rename {} to {path} ({error})", part.display()))?;
        Ok(version)
    };
    let saved = match context.given_timeout() {
        Some(limit) => tokio::time::timeout(limit, saved)
            .await
            .unwrap_or_else(|_| Err("context deadline exceeded".into())),
        None => saved.await,
    };
    let version = match saved {
        Ok(version) => version,
        Err(reason) => {
            // The file may not exist yet.
            let _removed = fs::remove_file(&part).await;
            return Err(failed(reason));
        }
    };
    screen::print_line(format_args!("Snapshot saved at {path}"))?;
    if version.is_empty() { Ok(()) } else { screen::print_line(format_args!("Server version {version}")) }
}

/// Writes the snapshot to `path` and syncs it. Returns the version of the server, which is empty for old
/// servers.
async fn download(client: &Client, path: &Path) -> Result<String, String> {
    let options = OpenOptions::new().write(true).create(true).truncate(true).mode(0o600).clone();
    let mut file: File =
        options.open(path).await.map_err(|error| format!("could not open {} ({error})", path.display()))?;
    let text = |error: CallError| error.to_string();
    let mut parts = client.stream(&calls::SNAPSHOT, SnapshotRequest {}).await.map_err(text)?;
    let mut progress = Progress::new();
    let (mut size, mut version) = (0, String::new());
    while let Some(part) = parts.next().await.map_err(text)? {
        file.write_all(&part.blob).await.map_err(|error| format!("could not write snapshot: {error}"))?;
        size += part.blob.len() as u64;
        if version.is_empty() {
            version = part.version;
        }
        progress.show("saving the snapshot", size, size + part.remaining_bytes, go::size);
    }
    if size % PAGE != CHECKSUM {
        return Err(format!("sha256 checksum not found [bytes: {size}]"));
    }
    file.sync_all().await.map_err(|error| format!("could not fsync snapshot: {error}"))?;
    Ok(version)
}
