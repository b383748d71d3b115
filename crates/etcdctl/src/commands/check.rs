//! `etcdctl check`

mod datascale;
mod load;
mod perf;

use clap::{Args, Subcommand};
use etcd_cli::{Code, Failure, Suggested, screen};
use etcd_clientv3::{CallError, Client, calls};
use etcd_proto::etcdserverpb::{CompactionRequest, DefragmentRequest, DeleteRangeRequest, RangeRequest};
use etcd_proto::keys::prefix_end;

use crate::context::Context;

/// Measure the performance of a cluster
///
/// Writes keys to the cluster and deletes them afterwards.
#[derive(Debug, Args)]
pub(crate) struct Arguments {
    #[command(subcommand)]
    command: Command,
}

#[derive(Debug, Subcommand)]
enum Command {
    /// Write for a minute, and check the speed
    Perf {
        /// Prefix of the written keys
        #[arg(long, default_value = "/etcdctl-check-perf/")]
        prefix: String,
        #[command(flatten)]
        options: Options,
    },
    /// Write many keys, and print the memory that the first endpoint uses for them
    Datascale {
        /// Prefix of the written keys
        #[arg(long, default_value = "/etcdctl-check-datascale/")]
        prefix: String,
        #[command(flatten)]
        options: Options,
    },
}

#[derive(Debug, Args)]
struct Options {
    /// Size of the workload
    #[arg(long, default_value = "s", value_parser = Suggested(&["s", "m", "l", "xl"]))]
    load: String,
    /// Compact the history afterwards
    #[arg(long)]
    auto_compact: bool,
    /// Defragment the endpoints afterwards
    #[arg(long)]
    auto_defrag: bool,
}

pub(super) async fn run(context: &Context, arguments: Arguments) -> Result<(), Failure> {
    match arguments.command {
        Command::Perf { prefix, options } => perf::run(context, &prefix, &options).await,
        Command::Datascale { prefix, options } => datascale::run(context, &prefix, &options).await,
    }
}

impl Options {
    /// Returns the value for the selected load. `all` has the values for small, medium, large and very large.
    fn pick<T: Copy>(&self, all: [T; 4]) -> Result<T, Failure> {
        let index = match self.load.as_str() {
            "s" | "small" => 0,
            "m" | "medium" => 1,
            "l" | "large" => 2,
            "xl" | "xLarge" => 3,
            other => return Err(Failure::new(Code::BadFeature, format!("unknown load option {other}"))),
        };
        Ok(all[index])
    }
}

/// Checks that the prefix has no keys, because they would be deleted.
async fn check_empty(client: &Client, prefix: &str) -> Result<(), Failure> {
    let key = prefix.to_owned().into_bytes();
    let range_end = prefix_end(&key);
    let request = RangeRequest { key: key.into(), range_end, limit: 1, ..RangeRequest::default() };
    if client.call(&calls::RANGE, request).await?.kvs.is_empty() {
        return Ok(());
    }
    let text = format!("prefix {prefix:?} has keys. Delete with 'etcdctl del --prefix {prefix}' first");
    Err(Failure::new(Code::InvalidInput, text))
}

/// Deletes the written keys. Returns the revision of the deletion.
async fn delete_all(client: &Client, prefix: &str) -> Result<i64, CallError> {
    let key = prefix.to_owned().into_bytes();
    let range_end = prefix_end(&key);
    let request = DeleteRangeRequest { key: key.into(), range_end, prev_kv: false };
    let response = client.call_without_limit(&calls::DELETE, request).await?;
    Ok(response.header.map_or(0, |header| header.revision))
}

async fn compact(client: &Client, revision: i64) -> Result<(), Failure> {
    screen::print_line(format_args!("Compacting with revision {revision}"))?;
    client.call_without_limit(&calls::COMPACT, CompactionRequest { revision, physical: true }).await?;
    screen::print_line(format_args!("Compacted with revision {revision}"))
}

async fn defragment(client: &Client) -> Result<(), Failure> {
    for endpoint in client.endpoints() {
        screen::print_line(format_args!("Defragmenting {endpoint:?}"))?;
        client.only(&endpoint).call_without_limit(&calls::DEFRAGMENT, DefragmentRequest {}).await?;
        screen::print_line(format_args!("Defragmented {endpoint:?}"))?;
    }
    Ok(())
}
