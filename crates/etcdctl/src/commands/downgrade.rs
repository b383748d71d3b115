//! `etcdctl downgrade`

use clap::{Args, Subcommand};
use etcd_cli::Failure;
use etcd_clientv3::calls;
use etcd_proto::etcdserverpb::DowngradeRequest;
use etcd_proto::etcdserverpb::downgrade_request::DowngradeAction;

use crate::context::Context;
use crate::output::Reply;

/// Prepare the cluster for an older version of etcd
///
/// The target is the previous minor version, such as 3.6.
#[derive(Debug, Args)]
pub(crate) struct Arguments {
    #[command(subcommand)]
    command: Command,
}

#[derive(Debug, Subcommand)]
enum Command {
    /// Check whether a downgrade to this version is possible
    #[command(override_usage = "etcdctl downgrade validate [OPTIONS] VERSION")]
    Validate {
        #[arg(hide = true)]
        words: Vec<String>,
    },
    /// Start a downgrade; members of the older version can then join
    #[command(override_usage = "etcdctl downgrade enable [OPTIONS] VERSION")]
    Enable {
        #[arg(hide = true)]
        words: Vec<String>,
    },
    /// Cancel a downgrade
    Cancel {
        #[arg(hide = true)]
        _words: Vec<String>,
    },
}

pub(super) async fn run(context: &Context, arguments: Arguments) -> Result<(), Failure> {
    let (name, action, version) = match arguments.command {
        Command::Validate { words } => ("validate", DowngradeAction::Validate, version(&words)?),
        Command::Enable { words } => ("enable", DowngradeAction::Enable, version(&words)?),
        Command::Cancel { .. } => ("cancel", DowngradeAction::Cancel, String::new()),
    };
    let request = DowngradeRequest { action: action as i32, version };
    let response = context.call(&calls::DOWNGRADE, request).await?;
    context.show(&Reply::Downgrade { action: name, response })
}

fn version(words: &[String]) -> Result<String, Failure> {
    let text = match words {
        [] => "TARGET_VERSION not provided",
        [version] if version.is_empty() => "target version not provided",
        [version] => return Ok(version.clone()),
        _ => "too many arguments",
    };
    Err(Failure::arguments(text))
}
