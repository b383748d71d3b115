//! `etcdctl get`

use std::ffi::OsString;

use bytes::Bytes;
use clap::Args;
use etcd_cli::{Code, Failure, Suggested};
use etcd_clientv3::{CallError, Client, calls};
use etcd_proto::etcdserverpb::range_request::{SortOrder, SortTarget};
use etcd_proto::etcdserverpb::{RangeRequest, RangeResponse};
use etcd_proto::keys::{prefix_range, range_from};

use super::bytes;
use crate::cli::integer;
use crate::context::Context;
use crate::output::{Format, Reply};

/// Read a key or a range of keys
///
/// With END, reads all keys from KEY up to, but not including, END.
#[derive(Debug, Args)]
#[command(override_usage = "etcdctl get [OPTIONS] KEY [END]")]
pub(crate) struct Arguments {
    #[arg(hide = true)]
    words: Vec<OsString>,
    /// Consistency of the read: linearizable (l) or serializable (s)
    #[arg(long, default_value = "l", value_parser = Suggested(&["l", "s"]))]
    consistency: String,
    /// Sort order [default: ASCEND]
    #[arg(long, default_value = "", hide_default_value = true, value_parser = Suggested(&["ASCEND", "DESCEND"]))]
    order: String,
    /// Field to sort by
    #[arg(
        long, default_value = "", hide_default_value = true,
        value_parser = Suggested(&["CREATE", "KEY", "MODIFY", "VALUE", "VERSION"])
    )]
    sort_by: String,
    /// Maximum number of keys; 0 means no limit
    #[arg(long, default_value = "0", value_parser = integer, value_name = "NUMBER")]
    limit: i64,
    /// Read all keys that begin with KEY
    #[arg(long)]
    prefix: bool,
    /// Read KEY and all keys after it
    #[arg(long)]
    from_key: bool,
    /// Read the keys at this revision; 0 means the current one
    #[arg(long, default_value = "0", value_parser = integer, value_name = "REVISION")]
    rev: i64,
    /// Print only keys
    #[arg(long)]
    keys_only: bool,
    /// Print only the number of keys; needs --write-out=fields
    #[arg(long)]
    count_only: bool,
    /// Print only values; needs --write-out=simple
    #[arg(long)]
    print_value_only: bool,
    /// Omit keys that were created before this revision
    #[arg(long, default_value = "0", hide_default_value = true, value_parser = integer, value_name = "REVISION")]
    min_create_rev: i64,
    /// Omit keys that were created after this revision
    #[arg(long, default_value = "0", hide_default_value = true, value_parser = integer, value_name = "REVISION")]
    max_create_rev: i64,
    /// Omit keys that were last modified before this revision
    #[arg(long, default_value = "0", hide_default_value = true, value_parser = integer, value_name = "REVISION")]
    min_mod_rev: i64,
    /// Omit keys that were last modified after this revision
    #[arg(long, default_value = "0", hide_default_value = true, value_parser = integer, value_name = "REVISION")]
    max_mod_rev: i64,
    /// Receive the response in several parts; needs etcd 3.7 or later
    #[arg(long)]
    stream: bool,
}

pub(super) async fn run(context: &Context, arguments: Arguments) -> Result<(), Failure> {
    let request = arguments.request()?;
    let client = context.client().await?;
    let response = if arguments.stream {
        client.within(context.limits().request_timeout, in_parts(&client, request)).await?
    } else {
        client.call(&calls::RANGE, request).await?
    };
    let format = context.printer()?.format;
    if arguments.count_only && format != Format::Fields {
        return Err(Failure::arguments("--count-only is only for `--write-out=fields`"));
    }
    if arguments.print_value_only && format != Format::Simple {
        return Err(Failure::arguments("print-value-only is only for `--write-out=simple`"));
    }
    context.show(&Reply::Range { response, values_only: arguments.print_value_only })
}

impl Arguments {
    pub(super) fn request(&self) -> Result<RangeRequest, Failure> {
        let [key, rest @ ..] = self.words.as_slice() else {
            let text = "get command needs one argument as key and an optional argument as range_end";
            return Err(Failure::arguments(text));
        };
        if self.keys_only && self.count_only {
            return Err(exclusive("--keys-only", "--count-only"));
        }
        let (key, range_end) = range(key, rest, self.prefix, self.from_key)?;
        let (sort_order, sort_target) = self.sorting()?;
        check_bounds("CreateRev", self.min_create_rev, self.max_create_rev)?;
        check_bounds("ModRev", self.min_mod_rev, self.max_mod_rev)?;
        Ok(RangeRequest {
            key,
            range_end,
            limit: self.limit,
            revision: self.rev.max(0),
            sort_order: sort_order as i32,
            sort_target: sort_target as i32,
            serializable: is_serializable(&self.consistency)?,
            keys_only: self.keys_only,
            count_only: self.count_only,
            min_mod_revision: self.min_mod_rev.max(0),
            max_mod_revision: self.max_mod_rev.max(0),
            min_create_revision: self.min_create_rev.max(0),
            max_create_revision: self.max_create_rev.max(0),
        })
    }

    fn sorting(&self) -> Result<(SortOrder, SortTarget), Failure> {
        let bad = |what, text| Err(Failure::new(Code::BadFeature, format!("bad sort {what} {text}")));
        let order = match self.order.to_ascii_uppercase().as_str() {
            "ASCEND" => SortOrder::Ascend,
            "DESCEND" => SortOrder::Descend,
            "" => SortOrder::None,
            _ => return bad("order", &self.order),
        };
        let target = match self.sort_by.to_ascii_uppercase().as_str() {
            "CREATE" => SortTarget::Create,
            "KEY" | "" => SortTarget::Key,
            "MODIFY" => SortTarget::Mod,
            "VALUE" => SortTarget::Value,
            "VERSION" => SortTarget::Version,
            _ => return bad("target", &self.sort_by),
        };
        // This is already the order of ranges.
        let is_natural = (order, target) == (SortOrder::Ascend, SortTarget::Key);
        Ok((if is_natural { SortOrder::None } else { order }, target))
    }
}

/// Returns key and range end for `get` and `del`.
pub(super) fn range(
    key: &OsString,
    rest: &[OsString],
    prefix: bool,
    from_key: bool,
) -> Result<(Bytes, Bytes), Failure> {
    if prefix && from_key {
        return Err(exclusive("--prefix", "--from-key"));
    }
    let key = bytes(key);
    match rest.first() {
        Some(_) if prefix || from_key => Err(Failure::arguments(
            "too many arguments, only accept one argument when `--prefix` or `--from-key` is set",
        )),
        Some(end) => Ok((key, bytes(end))),
        None if prefix => Ok(prefix_range(key)),
        None if from_key => Ok(range_from(key)),
        None => Ok((key, Bytes::new())),
    }
}

fn exclusive(one: &str, other: &str) -> Failure {
    Failure::arguments(format!("`{one}` and `{other}` cannot be set at the same time, choose one"))
}

fn check_bounds(what: &str, min: i64, max: i64) -> Result<(), Failure> {
    if max > 0 && min > max {
        let text = format!("getMin{what}(={min}) > getMax{what}(={max})");
        return Err(Failure::new(Code::BadFeature, text));
    }
    Ok(())
}

/// Parses `--consistency`.
pub(super) fn is_serializable(consistency: &str) -> Result<bool, Failure> {
    match consistency {
        "s" => Ok(true),
        "l" => Ok(false),
        other => Err(Failure::new(Code::BadFeature, format!("unknown consistency flag {other:?}"))),
    }
}

/// Receives the range in parts and combines them. Only the last part has a header and a count.
async fn in_parts(client: &Client, request: RangeRequest) -> Result<RangeResponse, CallError> {
    let mut parts = client.stream(&calls::RANGE_STREAM, request).await?;
    let mut whole = RangeResponse::default();
    while let Some(part) = parts.next().await? {
        let Some(part) = part.range_response else { continue };
        let mut kvs = std::mem::take(&mut whole.kvs);
        kvs.extend(part.kvs);
        whole = RangeResponse { header: part.header.or(whole.header), kvs, ..part };
    }
    Ok(whole)
}
