//! `etcdctl compaction`

use clap::Args;
use etcd_cli::{Code, Failure, go, screen};
use etcd_clientv3::calls;
use etcd_proto::etcdserverpb::CompactionRequest;

use super::one;
use super::waiting::with_seconds;
use crate::context::Context;

/// Delete the history before a revision
#[derive(Debug, Args)]
#[command(override_usage = "etcdctl compaction [OPTIONS] REVISION")]
pub(crate) struct Arguments {
    #[arg(hide = true, allow_negative_numbers = true)]
    words: Vec<String>,
    /// Wait until the space in the database is free
    #[arg(long)]
    physical: bool,
}

pub(super) async fn run(context: &Context, arguments: Arguments) -> Result<(), Failure> {
    let revision = one(&arguments.words, "compaction command needs 1 argument")?;
    let revision = go::parse_int(revision, 10).map_err(|reason| Failure::new(Code::Error, reason))?;
    let request = CompactionRequest { revision, physical: arguments.physical };
    let client = context.client().await?;
    with_seconds("compacting", client.call(&calls::COMPACT, request)).await?;
    screen::print_line(format_args!("compacted revision {revision}"))
}
