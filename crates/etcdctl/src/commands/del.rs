//! `etcdctl del`

use std::ffi::OsString;
use std::time::Duration;

use clap::Args;
use etcd_cli::{Failure, go, screen};
use etcd_clientv3::calls;
use etcd_proto::etcdserverpb::DeleteRangeRequest;

use super::get::range;
use crate::context::Context;
use crate::output::Reply;

/// The time to cancel the command before a range is deleted.
const PAUSE: Duration = Duration::from_secs(2);

/// Delete a key or a range of keys
///
/// With END, deletes all keys from KEY up to, but not including, END.
#[derive(Debug, Args)]
#[command(override_usage = "etcdctl del [OPTIONS] KEY [END]")]
pub(crate) struct Arguments {
    #[arg(hide = true)]
    words: Vec<OsString>,
    /// Delete all keys that begin with KEY
    #[arg(long)]
    prefix: bool,
    /// Print the deleted keys
    #[arg(long)]
    prev_kv: bool,
    /// Delete KEY and all keys after it
    #[arg(long)]
    from_key: bool,
    /// Delete the keys up to END at once, without waiting for 2 seconds
    #[arg(long)]
    range: bool,
}

pub(super) async fn run(context: &Context, arguments: Arguments) -> Result<(), Failure> {
    let request = arguments.request()?;
    if let ([key, end], false) = (arguments.words.as_slice(), arguments.range) {
        let [key, end] = [key, end].map(|word| go::quote(word.as_encoded_bytes()));
        screen::warn(format_args!(
            "Warning: Keys between {key} and {end} will be deleted. Please interrupt the command within next 2 \
             seconds to cancel. You can provide `--range` flag to avoid the delay."
        ));
        tokio::time::sleep(PAUSE).await;
    }
    let response = context.call(&calls::DELETE, request).await?;
    context.show(&Reply::Delete(response))
}

impl Arguments {
    pub(super) fn request(&self) -> Result<DeleteRangeRequest, Failure> {
        let [key, rest @ ..] = self.words.as_slice() else { return Err(usage()) };
        if rest.len() > 1 {
            return Err(usage());
        }
        let (key, range_end) = range(key, rest, self.prefix, self.from_key)?;
        Ok(DeleteRangeRequest { key, range_end, prev_kv: self.prev_kv })
    }
}

fn usage() -> Failure {
    Failure::arguments("del command needs one argument as key and an optional argument as range_end")
}
