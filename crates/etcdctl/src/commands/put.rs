//! `etcdctl put`

use std::ffi::OsString;
use std::io::Read as _;

use bytes::Bytes;
use clap::Args;
use etcd_cli::{Failure, go};
use etcd_clientv3::calls;
use etcd_proto::etcdserverpb::PutRequest;

use super::bytes;
use crate::context::Context;
use crate::output::Reply;

const USAGE: &str = "put command needs 1 argument and input from stdin or 2 arguments";

/// Write a key
///
/// Without a VALUE, the value is read from standard input: `put KEY < FILE`. Put a value that begins with a
/// hyphen after `--`: `put KEY -- -1`.
#[derive(Debug, Args)]
#[command(override_usage = "etcdctl put [OPTIONS] KEY [VALUE]")]
pub(crate) struct Arguments {
    #[arg(hide = true)]
    words: Vec<OsString>,
    /// Hexadecimal id of the lease to attach the key to
    #[arg(long, default_value = "0", hide_default_value = true, value_name = "ID")]
    lease: String,
    /// Print the previous value of the key
    #[arg(long)]
    prev_kv: bool,
    /// Keep the current value, and only change the lease
    #[arg(long)]
    ignore_value: bool,
    /// Keep the current lease
    #[arg(long)]
    ignore_lease: bool,
}

pub(super) async fn run(context: &Context, arguments: Arguments) -> Result<(), Failure> {
    let request = arguments.request(read_value)?;
    let response = context.call(&calls::PUT, request).await?;
    context.show(&Reply::Put(response))
}

impl Arguments {
    /// Returns the request. `read` reads the value if it is not in the arguments.
    pub(super) fn request(self, read: impl FnOnce() -> Option<Bytes>) -> Result<PutRequest, Failure> {
        let [key, rest @ ..] = self.words.as_slice() else { return Err(Failure::arguments(USAGE)) };
        let value = match rest.first() {
            Some(_) if self.ignore_value => {
                let text = "put command needs only 1 argument when 'ignore-value' is set";
                return Err(Failure::arguments(text));
            }
            Some(value) => bytes(value),
            None if self.ignore_value => Bytes::new(),
            None => read().ok_or_else(|| Failure::arguments(USAGE))?,
        };
        let lease = go::parse_int(&self.lease, 16)
            .map_err(|reason| Failure::arguments(format!("bad lease ID ({reason}), expecting ID in Hex")))?;
        Ok(PutRequest {
            key: bytes(key),
            value,
            lease,
            prev_kv: self.prev_kv,
            ignore_value: self.ignore_value,
            ignore_lease: self.ignore_lease,
        })
    }
}

/// Reads standard input. Returns `None` if it is empty.
fn read_value() -> Option<Bytes> {
    let mut value = Vec::new();
    let read = std::io::stdin().lock().read_to_end(&mut value);
    (read.is_ok() && !value.is_empty()).then(|| value.into())
}
