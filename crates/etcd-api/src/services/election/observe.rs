//! `Observe`: a stream with each leader and the values that it proclaims.

use std::collections::VecDeque;
use std::time::Instant;

use bytes::Bytes;
use etcd_proto::etcdserverpb::RangeResponse;
use etcd_proto::keys::prefix_end;
use etcd_proto::mvccpb::KeyValue;
use etcd_proto::v3electionpb::{LeaderRequest, LeaderResponse};
use etcd_watch::{Filters, Stream, Watch};
use http::{HeaderMap, Response};
use tonic::Status;

use super::leader;
use crate::Error;
use crate::body::RequestBody;
use crate::grpc::{Body, Call, Received, ResponseSender, receive, refuse};
use crate::services::candidate::{WatchMessage, is_deletion, next, prefix, watch};

/// Handles the call. The first message is the current leader, if there is one.
pub(crate) async fn observe(call: &Call, headers: &HeaderMap, body: &mut RequestBody) -> Response<Body> {
    let begun = Instant::now();
    let ongoing = call.metrics.ongoing(call.rpc);
    let opened = match call.open_stream() {
        Ok(stream) => begin(call, headers, body).await.map(|begun| (stream, begun)),
        Err(error) => Err(error.into()),
    };
    let (stream, (call, received, found)) = match opened {
        Ok(opened) => opened,
        Err(status) => return refuse(ongoing, status),
    };
    let prefix = prefix(&received.request.name);
    let deadline = received.timeout.and_then(|timeout| begun.checked_add(timeout));
    let (sender, response) = ResponseSender::open(ongoing, stream);
    tokio::spawn(async move {
        let ended = tokio::select! {
            Err(error) = send_leaders(&call, &prefix, found, &sender) => error,
            () = sender.is_abandoned() => Error::Canceled,
            error = call.ended() => error,
            () = passed(deadline), if deadline.is_some() => Error::DeadlineExceeded,
        };
        sender.end(ended.into()).await;
    });
    response
}

/// Checks the call, and reads the key of the leader. Returns the data for the rest of the call.
async fn begin(
    call: &Call,
    headers: &HeaderMap,
    body: &mut RequestBody,
) -> Result<(Call, Received<LeaderRequest>, RangeResponse), Status> {
    let rules = |_: &LeaderRequest| (false, call.rpc.access());
    let received = receive(call, headers, body, rules).await?;
    let call = call.for_stream().await.map_err(Error::through_client)?;
    let found = leader(&call, &prefix(&received.request.name), false).await?;
    Ok((call, received, found))
}

async fn passed(deadline: Option<Instant>) {
    match deadline {
        Some(deadline) => tokio::time::sleep_until(deadline.into()).await,
        None => std::future::pending().await,
    }
}

/// Sends all leaders and their values, starting with the leader in `found`. Only returns with an error.
///
/// # Source
/// etcd `client/v3/concurrency/election.go` observe. After a compaction or an error, etcd ends the stream with the
/// status OK. This function continues after a compaction, and returns errors.
async fn send_leaders(
    call: &Call,
    prefix: &Bytes,
    mut found: RangeResponse,
    sender: &ResponseSender,
) -> Result<std::convert::Infallible, Error> {
    loop {
        let revision = found.header.map_or(0, |header| header.revision);
        let stream = call.replica.watch()?;
        let elected = match found.kvs.pop() {
            Some(pair) => Some((revision, pair)),
            None => first_put(&stream, prefix, revision + 1).await?,
        };
        if let Some((revision, pair)) = elected {
            let key = pair.key.clone();
            send_leader(call, sender, revision, pair).await?;
            proclamations(call, key, revision + 1, sender).await?;
        }
        // This member has already applied the deletion of the last leader's key, so its own data is new enough.
        found = leader(call, prefix, true).await?;
    }
}

/// Waits for the first candidate since `start_revision`, when there was none. Returns `None` if this revision is
/// compacted.
async fn first_put(
    stream: &Stream,
    prefix: &Bytes,
    start_revision: i64,
) -> Result<Option<(i64, KeyValue)>, Error> {
    let filters = Filters { no_put: false, no_delete: true };
    let range = Watch { key: prefix.clone(), range_end: prefix_end(prefix), ..Watch::default() };
    watch(stream, Watch { start_revision, filters, ..range })?;
    match next(stream, &mut VecDeque::new()).await? {
        WatchMessage::Compacted(_) => Ok(None),
        WatchMessage::Changes(events) => {
            let pair = events.events.first().and_then(|event| event.message().kv.clone());
            // There may be more candidates now. The first one is the leader.
            Ok(pair.map(|pair| (pair.mod_revision, pair)))
        }
    }
}

/// Sends the values of the leader's key, until it is deleted, or until a compaction may have removed some of them.
async fn proclamations(
    call: &Call,
    key: Bytes,
    start_revision: i64,
    sender: &ResponseSender,
) -> Result<(), Error> {
    let stream = call.replica.watch()?;
    watch(&stream, Watch { key, start_revision, ..Watch::default() })?;
    let mut batch = VecDeque::new();
    while let WatchMessage::Changes(events) = next(&stream, &mut batch).await? {
        for event in &*events.events {
            if is_deletion(event.message()) {
                return Ok(());
            }
            if let Some(pair) = event.message().kv.clone() {
                send_leader(call, sender, events.revision, pair).await?;
            }
        }
    }
    Ok(())
}

async fn send_leader(
    call: &Call,
    sender: &ResponseSender,
    revision: i64,
    pair: KeyValue,
) -> Result<(), Error> {
    // Watch streams in this process do not check permissions.
    call.replica.recheck_watch(&call.caller, &pair.key, b"").map_err(Error::through_client)?;
    let header = Some(call.header(revision));
    sender.send(&LeaderResponse { header, kv: Some(pair) }).await
}
