//! `etcdctl defrag`

use std::time::Instant;

use clap::Args;
use etcd_cli::{Code, Failure, go, screen};
use etcd_clientv3::calls;
use etcd_proto::etcdserverpb::DefragmentRequest;

use super::endpoint::endpoints;
use super::etcdutl;
use super::waiting::with_seconds;
use crate::context::Context;
use crate::failure::with_code;

/// Remove the unused space from the database files of members
///
/// Members are defragmented one after the other. A member of Go's etcd does not respond meanwhile. Use a
/// higher --command-timeout for large databases.
#[derive(Debug, Args)]
pub(crate) struct Arguments {
    /// All members of the cluster instead of those in --endpoints
    #[arg(long)]
    cluster: bool,
    /// Run `etcdutl defrag` for the data directory of a stopped member
    #[arg(long, value_name = "DIR")]
    data_dir: Option<String>,
    #[arg(hide = true)]
    _words: Vec<String>,
}

pub(super) async fn run(context: &Context, arguments: Arguments) -> Result<(), Failure> {
    if let Some(directory) = arguments.data_dir {
        return Err(etcdutl::run(&["defrag", "--data-dir"], [directory]));
    }
    let client = context.client_without_login().await?;
    let mut is_complete = true;
    for endpoint in endpoints(context, &client, arguments.cluster).await? {
        let client = client.only(&endpoint);
        client.login().await.map_err(with_code(Code::BadConnection))?;
        let begun = Instant::now();
        let call = client.call(&calls::DEFRAGMENT, DefragmentRequest {});
        let outcome = with_seconds(&format!("defragmenting {endpoint}"), call).await;
        let took = go::duration(begun.elapsed());
        match outcome {
            Ok(_) => screen::print_line(format_args!(
                "Finished defragmenting etcd member[{endpoint}]. took {took}"
            ))?,
            Err(error) => {
                is_complete = false;
                let text = format!("Failed to defragment etcd member[{endpoint}]. took {took}. ({error})");
                screen::warn(text);
            }
        }
    }
    if is_complete { Ok(()) } else { Err(Failure::silent(Code::Error as u8)) }
}
