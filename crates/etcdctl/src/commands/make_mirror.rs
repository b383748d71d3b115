//! `etcdctl make-mirror`

use std::time::Duration;

use bytes::Bytes;
use clap::Args;
use etcd_cli::{Code, Failure, screen};
use etcd_clientv3::{CallError, Client, Settings, calls};
use etcd_proto::etcdserverpb::request_op::Request;
use etcd_proto::etcdserverpb::{
    DeleteRangeRequest, PutRequest, RangeRequest, RequestOp, TxnRequest, WatchCreateRequest,
};
use etcd_proto::keys::prefix_range;
use etcd_proto::mvccpb::Event;
use etcd_proto::mvccpb::event::EventType;
use tokio::time::{Instant, interval_at};

use super::one;
use crate::cli::integer;
use crate::context::{Context, Files, tls, user_with};
use crate::failure::with_code;

/// The number of keys that are read at once.
const BATCH: i64 = 1000;

/// The interval at which the number of copied keys is printed.
const PAUSE: Duration = Duration::from_secs(30);

/// Copy keys to another cluster, and then copy all further changes
///
/// Prints the number of copied keys and changes every 30 seconds.
#[derive(Debug, Args)]
#[command(override_usage = "etcdctl make-mirror [OPTIONS] DESTINATION")]
pub(crate) struct Arguments {
    #[arg(hide = true)]
    words: Vec<String>,
    /// Only copy keys that begin with this prefix
    #[arg(long, default_value = "", hide_default_value = true)]
    prefix: String,
    /// Do not copy existing keys, only the changes since this revision
    #[arg(long, default_value = "0", hide_default_value = true, value_parser = integer, value_name = "REVISION")]
    rev: i64,
    /// Maximum number of changes in one transaction
    #[arg(long, default_value = "128", value_name = "NUMBER")]
    max_txn_ops: u32,
    /// Prefix at the destination, instead of --prefix
    #[arg(long, default_value = "", hide_default_value = true, value_name = "PREFIX")]
    dest_prefix: String,
    /// Remove --prefix from the keys at the destination
    #[arg(long)]
    no_dest_prefix: bool,
    /// Client certificate for the destination
    #[arg(long, value_name = "FILE")]
    dest_cert: Option<String>,
    /// Key of this certificate
    #[arg(long, value_name = "FILE")]
    dest_key: Option<String>,
    /// Trusted authorities for the certificates of the destination
    #[arg(long, value_name = "FILE")]
    dest_cacert: Option<String>,
    /// Do not use TLS for a destination without a scheme
    #[arg(long, default_value = "true", action = clap::ArgAction::Set, require_equals = true)]
    dest_insecure_transport: bool,
    /// User and password at the destination; if the password is missing, etcdctl asks for it
    #[arg(long, default_value = "", hide_default_value = true, value_name = "NAME[:PASSWORD]")]
    dest_user: String,
    /// Password of the user at the destination
    #[arg(long, default_value = "", hide_default_value = true, value_name = "PASSWORD")]
    dest_password: String,
}

pub(super) async fn run(context: &Context, arguments: Arguments) -> Result<(), Failure> {
    let destination = one(&arguments.words, "make-mirror takes one destination argument")?;
    if arguments.no_dest_prefix && !arguments.dest_prefix.is_empty() {
        let text = "`--dest-prefix` and `--no-dest-prefix` cannot be set at the same time, choose one";
        return Err(Failure::arguments(text));
    }
    let to = arguments.client_of(context, destination)?;
    to.login().await.map_err(with_code(Code::BadConnection))?;
    let mut mirror = Mirror {
        from: context.client().await?,
        to,
        names: arguments.names(),
        limit: arguments.max_txn_ops.max(1) as usize,
        copied: 0,
    };
    // With a revision, only changes are copied, starting with those of the revision itself.
    let seen = if arguments.rev > 1 { arguments.rev - 1 } else { mirror.copy_all().await? };
    mirror.follow(seen).await
}

impl Arguments {
    fn client_of(&self, context: &Context, destination: &str) -> Result<Client, Failure> {
        let files = Files {
            cert: self.dest_cert.as_deref(),
            key: self.dest_key.as_deref(),
            cacert: self.dest_cacert.as_deref(),
        };
        Ok(Client::new(Settings {
            endpoints: vec![destination.to_owned()],
            tls: tls(&files, None, self.dest_insecure_transport, false)?,
            user: user_with(&self.dest_user, &self.dest_password, "Destination Password: ")?,
            ..context.limits()
        }))
    }

    fn names(&self) -> Names {
        let to = match (self.no_dest_prefix, self.dest_prefix.as_str()) {
            (true, _) => "",
            (false, "") => &self.prefix,
            (false, prefix) => prefix,
        };
        Names { from: self.prefix.clone().into(), to: to.to_owned().into() }
    }
}

/// The prefixes of the keys at the source and at the destination.
struct Names {
    from: Bytes,
    to: Bytes,
}

impl Names {
    /// Returns the name of `key` at the destination.
    fn renamed(&self, key: &Bytes) -> Bytes {
        let rest = key.strip_prefix(&self.from[..]).unwrap_or(key);
        [&self.to[..], rest].concat().into()
    }
}

struct Mirror {
    from: Client,
    to: Client,
    names: Names,
    /// The maximum number of changes in one transaction.
    limit: usize,
    copied: u64,
}

impl Mirror {
    /// Copies all keys at the current revision. Returns this revision.
    async fn copy_all(&mut self) -> Result<i64, CallError> {
        let (mut key, range_end) = prefix_range(self.names.from.clone());
        let mut revision = 0;
        loop {
            let request = RangeRequest {
                key: key.clone(),
                range_end: range_end.clone(),
                limit: BATCH,
                revision,
                ..RangeRequest::default()
            };
            let response = self.from.call_without_limit(&calls::RANGE, request).await?;
            if revision == 0 {
                revision = response.header.map_or(0, |header| header.revision);
            }
            for kv in &response.kvs {
                let (key, value) = (self.names.renamed(&kv.key), kv.value.clone());
                let put = PutRequest { key, value, ..PutRequest::default() };
                self.to.call_without_limit(&calls::PUT, put).await?;
                self.copied += 1;
            }
            match response.kvs.last() {
                Some(last) if response.more => key = [&last.key[..], b"\0"].concat().into(),
                _ => return Ok(revision),
            }
        }
    }

    /// Copies all changes after the revision `seen`. Only returns if the watch ends.
    async fn follow(&mut self, seen: i64) -> Result<(), Failure> {
        let (key, range_end) = prefix_range(self.names.from.clone());
        let create = WatchCreateRequest { key, range_end, start_revision: seen + 1, ..Default::default() };
        let mut watch = self.from.watch(create).await?;
        let mut report = interval_at(Instant::now() + PAUSE, PAUSE);
        loop {
            tokio::select! {
                _ = report.tick() => screen::print_line(self.copied)?,
                response = watch.next() => self.copy(&response?.events).await?,
            }
        }
    }

    /// Copies changes. Those of one revision are in one transaction, if there are not too many.
    async fn copy(&mut self, events: &[Event]) -> Result<(), CallError> {
        let revision = |event: &Event| event.kv.as_ref().map(|kv| kv.mod_revision);
        for together in events.chunk_by(|one, next| revision(one) == revision(next)) {
            for part in together.chunks(self.limit) {
                let success = part.iter().map(|event| self.request(event)).collect();
                let request = TxnRequest { success, ..TxnRequest::default() };
                self.to.call_without_limit(&calls::TXN, request).await?;
                self.copied += part.len() as u64;
            }
        }
        Ok(())
    }

    fn request(&self, event: &Event) -> RequestOp {
        let kv = event.kv.clone().unwrap_or_default();
        let key = self.names.renamed(&kv.key);
        RequestOp {
            request: Some(if event.r#type == EventType::Delete as i32 {
                Request::RequestDeleteRange(DeleteRangeRequest { key, ..DeleteRangeRequest::default() })
            } else {
                Request::RequestPut(PutRequest { key, value: kv.value, ..PutRequest::default() })
            }),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn prefixes_are_replaced() {
        for (from, to, key, expected) in [
            ("a/", "b/", "a/a/1", "b/a/1"),
            ("a/", "", "a/1", "1"),
            ("", "b/", "1", "b/1"),
            ("a/", "a/", "a/1", "a/1"),
        ] {
            let names = Names { from: from.into(), to: to.into() };
            assert_eq!(names.renamed(&key.into()), expected, "{from} to {to}");
        }
    }
}
