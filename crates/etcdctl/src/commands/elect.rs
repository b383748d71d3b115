//! `etcdctl elect`

use std::ffi::OsString;

use bytes::Bytes;
use clap::Args;
use etcd_cli::{Code, Failure};
use etcd_clientv3::{CallError, Candidate, Client, Session, calls};
use etcd_proto::etcdserverpb::range_request::{SortOrder, SortTarget};
use etcd_proto::etcdserverpb::{RangeRequest, RangeResponse, WatchCreateRequest};
use etcd_proto::keys::prefix_end;
use etcd_proto::mvccpb::KeyValue;
use etcd_proto::mvccpb::event::EventType;

use super::bytes;
use super::lock::DEFAULT_TTL;
use super::signals::Signals;
use crate::context::Context;
use crate::output::Reply;

/// Take part in an election, or observe it
///
/// With a VALUE, it is a candidate and stays the leader until it is interrupted. With --listen, it prints
/// each new leader.
#[derive(Debug, Args)]
#[command(
    override_usage = "etcdctl elect [OPTIONS] NAME VALUE\n       etcdctl elect [OPTIONS] --listen NAME"
)]
pub(crate) struct Arguments {
    #[arg(hide = true)]
    words: Vec<OsString>,
    /// Print the leaders, without being a candidate
    #[arg(long, short)]
    listen: bool,
}

pub(super) async fn run(context: &Context, arguments: Arguments) -> Result<(), Failure> {
    let refuse = |text| Err(Failure::arguments(text));
    match (arguments.words.as_slice(), arguments.listen) {
        ([name], true) => observe(context, &bytes(name)).await,
        ([name, value], false) => campaign(context, &bytes(name), bytes(value)).await,
        ([_], false) => refuse("no proposal argument but -l not set"),
        ([_, _], true) => refuse("proposal given but -l is set"),
        _ => refuse("elect takes one election name argument and an optional proposal argument"),
    }
}

async fn campaign(context: &Context, name: &[u8], value: Bytes) -> Result<(), Failure> {
    let client = context.client().await?;
    let mut session = Session::open(&client, DEFAULT_TTL).await?;
    let mut signals = Signals::catch()?;
    let candidate = Candidate::create(&client, &session, name, value).await?;
    tokio::select! {
        outcome = candidate.wait() => outcome.map(drop)?,
        () = signals.next() => {
            candidate.resign().await?;
            return Err(Failure::new(Code::Error, "context canceled"));
        }
    }
    let response = candidate.read().await?;
    context.show(&Reply::Range { response, values_only: false })?;
    tokio::select! {
        () = signals.next() => Ok(candidate.resign().await?),
        () = session.lost() => Err(Failure::new(Code::Error, "elect: session expired")),
    }
}

/// Prints each new leader, and each new value of a leader.
async fn observe(context: &Context, name: &[u8]) -> Result<(), Failure> {
    let client = context.client().await?;
    let mut signals = Signals::catch()?;
    let prefix = Candidate::prefix_of(name);
    let follow = async {
        loop {
            follow_leader(context, &client, &prefix).await?;
        }
    };
    tokio::select! {
        outcome = follow => outcome,
        () = signals.next() => Ok(()),
    }
}

/// Waits for a leader and prints it. Returns when its key is deleted.
async fn follow_leader(context: &Context, client: &Client, prefix: &Bytes) -> Result<(), Failure> {
    let lost = |_: CallError| Failure::new(Code::Error, "elect: observer lost");
    let leader = leader(client, prefix).await.map_err(lost)?;
    let key = leader.kvs.first().map(|kv| kv.key.clone()).unwrap_or_default();
    let seen = leader.header.map_or(0, |header| header.revision);
    context.show(&Reply::Range { response: leader, values_only: false })?;

    let create = WatchCreateRequest { key, start_revision: seen + 1, ..WatchCreateRequest::default() };
    let mut watch = client.watch(create).await.map_err(lost)?;
    loop {
        let response = watch.next().await.map_err(lost)?;
        for event in response.events {
            if event.r#type == EventType::Delete as i32 {
                return Ok(());
            }
            let response = RangeResponse {
                header: response.header,
                kvs: event.kv.into_iter().collect(),
                ..RangeResponse::default()
            };
            context.show(&Reply::Range { response, values_only: false })?;
        }
    }
}

/// Returns the oldest candidate. If there is none, waits for the next one.
async fn leader(client: &Client, prefix: &Bytes) -> Result<RangeResponse, CallError> {
    let request = RangeRequest {
        key: prefix.clone(),
        range_end: prefix_end(prefix),
        limit: 1,
        sort_order: SortOrder::Ascend as i32,
        sort_target: SortTarget::Create as i32,
        ..RangeRequest::default()
    };
    let response = client.call_without_limit(&calls::RANGE, request).await?;
    let response_with =
        |header, kv: KeyValue| RangeResponse { header, kvs: vec![kv], ..RangeResponse::default() };
    if let Some(kv) = response.kvs.first() {
        return Ok(response_with(response.header, kv.clone()));
    }
    let create = WatchCreateRequest {
        key: prefix.clone(),
        range_end: prefix_end(prefix),
        start_revision: response.header.map_or(0, |header| header.revision) + 1,
        ..WatchCreateRequest::default()
    };
    let mut watch = client.watch(create).await?;
    loop {
        let response = watch.next().await?;
        let put = response.events.into_iter().find(|event| event.r#type == EventType::Put as i32);
        if let Some(kv) = put.and_then(|event| event.kv) {
            let header = response.header.map(|header| etcd_proto::etcdserverpb::ResponseHeader {
                revision: kv.mod_revision,
                ..header
            });
            return Ok(response_with(header, kv));
        }
    }
}
