//! One watcher.

use std::time::{Duration, Instant};

use bytes::Bytes;
use etcd_proto::etcdserverpb::watch_create_request::FilterType;
use etcd_proto::etcdserverpb::{ResponseHeader, WatchCreateRequest, WatchResponse};
use etcd_proto::mvccpb::Event;
use etcd_proto::mvccpb::event::EventType;
use etcd_proto::prost::Message as _;
use http::HeaderMap;
use tokio::sync::watch;
use tokio::time::sleep;
use tonic::{Code, Status};
use tracing::debug;

use super::progress::Progress;
use super::{NO_ID, Output};
use crate::grpc::call::has_credentials;
use crate::grpc::feeds::{SubscribeError, Subscription, Target, WatchBroadcasts};
use crate::grpc::frame::encode;
use crate::grpc::metrics::name;

/// The pause before the next attempt if no member can be reached.
const PAUSE: Duration = Duration::from_millis(500);

/// The time after which the permission of a watcher with a user is checked again. The watch on the member can be that of
/// another user.
const CHECK_INTERVAL: Duration = Duration::from_secs(10);

/// The size at which a response is split, if the client has asked for it.
///
/// # Source
/// etcd's default for `--max-request-bytes`, with its reserve of 512 KiB.
const FRAGMENT: usize = 2 << 20;

const INVALID_TOKEN: &str = "etcdserver: invalid auth token";

/// One watcher.
pub(super) struct Watcher {
    pub(super) id: i64,
    /// The first revision that the client has not got.
    pub(super) next: i64,
    pub(super) target: Target,
    pub(super) options: WatchCreateRequest,
    pub(super) feeds: WatchBroadcasts,
    pub(super) headers: HeaderMap,
    pub(super) output: Output,
    pub(super) progress: Progress,
    pub(super) asked: watch::Receiver<()>,
    /// The time of the last check of the permission.
    pub(super) checked: Instant,
}

impl Watcher {
    /// Sends the responses of a feed to the client, until the watcher ends.
    pub(super) async fn run(mut self, mut subscription: Subscription) {
        loop {
            let next = tokio::select! {
                next = subscription.next() => next,
                Ok(()) = self.asked.changed() => {
                    subscription.request_progress();
                    continue;
                }
            };
            let Some(response) = next else {
                match subscribe(&self.feeds, &self.target, self.next, &self.headers).await {
                    Ok(Ok(new)) => subscription = new,
                    Ok(Err(response)) if response.cancel_reason.contains(INVALID_TOKEN) => {
                        // The client logs in again if its stream ends.
                        return drop(self.output.send(Err(Status::unauthenticated(INVALID_TOKEN))).await);
                    }
                    Ok(Err(response)) => return self.end(response).await,
                    Err(status) => return drop(self.output.send(Err(status)).await),
                }
                continue;
            };
            if let Err(status) = self.check(&response).await {
                return self.end(refused(NO_ID, &reason(&status))).await;
            }
            if response.canceled {
                if response.compact_revision > self.next {
                    return self.end(WatchResponse::clone(&response)).await;
                }
                // The reason may only concern another watcher of the feed. The feed ends, and a member decides again.
                continue;
            }
            for message in self.select(&response) {
                if self.output.send(Ok(message)).await.is_err() {
                    return;
                }
            }
            self.progress.sent(self.id, self.next - 1);
            if response.watch_id == NO_ID {
                self.progress.report(self.id, response.header.unwrap_or_default()).await;
            }
            subscription.join_older(self.next);
        }
    }

    /// Sends the last response.
    async fn end(self, response: WatchResponse) {
        let response = WatchResponse { watch_id: self.id, created: false, ..response };
        // If the client has gone, there is no receiver.
        drop(self.output.send(Ok(encode(&response))).await);
        self.progress.remove(self.id).await;
    }

    /// Checks from time to time that the client may still read the keys.
    async fn check(&mut self, response: &WatchResponse) -> Result<(), Status> {
        let is_due = self.checked.elapsed() > CHECK_INTERVAL;
        if response.events.is_empty() || !is_due || !has_credentials(&self.headers) {
            return Ok(());
        }
        self.checked = Instant::now();
        match self.feeds.check(&self.target, &self.headers).await {
            Err(status) if status.code() == Code::PermissionDenied => Err(status),
            // A token can expire while its watch continues.
            _ => Ok(()),
        }
    }

    /// Returns the encoded responses for this watcher.
    fn select(&mut self, response: &WatchResponse) -> Vec<Bytes> {
        let revision = |event: &Event| event.kv.as_ref().map_or(0, |kv| kv.mod_revision);
        let events = response.events.iter().filter(|event| revision(event) >= self.next);
        let events: Vec<_> = events.filter(|event| !self.leaves_out(event)).cloned().collect();
        let (sent, wanted) = match response.events.last() {
            Some(last) => (revision(last), events.last().map(revision)),
            // The member reports that it has sent all events up to this revision.
            None => {
                let sent = response.header.map_or(0, |header| header.revision);
                // The client would resume from there. A shared feed or another member can be behind this watcher.
                let is_reached = sent >= self.options.start_revision.max(self.next - 1);
                let is_wanted = self.options.progress_notify && response.watch_id != NO_ID;
                (sent, (is_wanted && is_reached).then_some(sent))
            }
        };
        self.next = self.next.max(sent + 1);
        let Some(wanted) = wanted else { return Vec::new() };
        self.progress.sending(self.id, wanted);
        let whole = WatchResponse { header: response.header, watch_id: self.id, ..WatchResponse::default() };
        let parts = if self.options.fragment { split(events) } else { vec![events] };
        let count = parts.len();
        let part = |(number, events)| {
            encode(&WatchResponse { events, fragment: number + 1 < count, ..whole.clone() })
        };
        parts.into_iter().enumerate().map(part).collect()
    }

    fn leaves_out(&self, event: &Event) -> bool {
        let filter = match event.r#type() {
            EventType::Put => FilterType::Noput,
            EventType::Delete => FilterType::Nodelete,
        };
        self.options.filters.contains(&(filter as i32))
    }
}

/// Splits events into parts of about [`FRAGMENT`] bytes. There is at least one part.
fn split(events: Vec<Event>) -> Vec<Vec<Event>> {
    let mut parts = vec![Vec::new()];
    let mut size = 0;
    for event in events {
        size += event.encoded_len();
        match parts.last_mut() {
            Some(part) if size < FRAGMENT || part.is_empty() => part.push(event),
            _ => {
                size = event.encoded_len();
                parts.push(vec![event]);
            }
        }
    }
    parts
}

/// Subscribes to a range. While no member can be reached, tries again, unless the client requires a leader.
///
/// # Errors
/// The outer error ends the stream. The inner one is the response for a refused watcher.
pub(super) async fn subscribe(
    feeds: &WatchBroadcasts,
    target: &Target,
    start: i64,
    headers: &HeaderMap,
) -> Result<Result<Subscription, WatchResponse>, Status> {
    loop {
        match feeds.subscribe(target, start, headers).await {
            Ok(subscription) => return Ok(Ok(subscription)),
            Err(SubscribeError::Member(response)) => return Ok(Err(response)),
            Err(SubscribeError::Call(status)) if is_passing(&status) => {
                if target.needs_leader {
                    return Err(status);
                }
                debug!(error = status.message(), "cannot watch; trying again");
                sleep(PAUSE).await;
            }
            Err(SubscribeError::Call(status)) => {
                return Ok(Err(refused(NO_ID, &reason(&status))));
            }
        }
    }
}

/// Formats a status like Go.
fn reason(status: &Status) -> String {
    format!("rpc error: code = {} desc = {}", name(status.code()), status.message())
}

fn is_passing(status: &Status) -> bool {
    matches!(status.code(), Code::Unavailable | Code::DeadlineExceeded | Code::ResourceExhausted)
}

/// Returns the response for a watcher that is not created.
pub(super) fn refused(watch_id: i64, reason: &str) -> WatchResponse {
    WatchResponse {
        header: Some(ResponseHeader::default()),
        watch_id,
        created: true,
        canceled: true,
        cancel_reason: reason.to_owned(),
        ..WatchResponse::default()
    }
}

#[cfg(test)]
mod tests {
    use etcd_proto::mvccpb::KeyValue;

    use super::*;

    #[test]
    fn large_responses_are_split() {
        let event = |size| {
            let kv = KeyValue { value: vec![0; size].into(), ..KeyValue::default() };
            Event { kv: Some(kv), ..Event::default() }
        };
        let sizes = |sizes: &[usize]| {
            let parts = split(sizes.iter().map(|size| event(*size)).collect());
            parts.iter().map(Vec::len).collect::<Vec<_>>()
        };
        assert_eq!(sizes(&[]), [0]);
        assert_eq!(sizes(&[1, 1]), [2]);
        assert_eq!(sizes(&[FRAGMENT, 1, 1]), [1, 2]);
        assert_eq!(sizes(&[1, FRAGMENT, FRAGMENT]), [1, 1, 1]);
    }
}
