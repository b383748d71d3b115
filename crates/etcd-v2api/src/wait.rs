//! Waits: responses whose body is sent when an event occurs.

use std::io;
use std::sync::Arc;

use axum::body::Body;
use axum::response::{IntoResponse as _, Response};
use bytes::Bytes;
use etcd_v2store::{Error, Event, WatchId, WatchOptions};
use futures_util::stream;
use http::header;
use tokio::sync::{mpsc, watch::Receiver};

use crate::keys::{insert, now};
use crate::{Shared, V2};

/// The maximum number of events that wait for a client. If there are more, the wait ends.
const MAX_WAITING_EVENTS: usize = 100;

/// Starts a wait. The headers of its response are sent immediately.
pub(super) fn begin(shared: &Arc<Shared>, key: &str, options: WatchOptions) -> Result<Response, Error> {
    let (sender, events) = mpsc::channel::<Arc<Event>>(MAX_WAITING_EVENTS);
    let sink = Box::new(move |event: &Arc<Event>| sender.try_send(Arc::clone(event)).is_ok());
    let watch = shared.keys.watch(key, options, sink)?;
    let guard = Guard { keys: shared.keys.clone(), id: watch.id };
    let waiting = Waiting {
        events,
        stream: options.stream,
        seen: false,
        interval: shared.options.wait_interval,
        auth_revision: shared.replica.auth_revision(),
        guard,
    };
    let body = Body::from_stream(stream::try_unfold(waiting, next));
    let mut response = ([(header::CONTENT_TYPE, "application/json")], body).into_response();
    insert(&mut response, "x-etcd-index", &watch.start_index.to_string());
    Ok(response)
}

struct Waiting {
    events: mpsc::Receiver<Arc<Event>>,
    stream: bool,
    /// Whether an event was already sent.
    seen: bool,
    interval: std::time::Duration,
    /// Changes when authentication is enabled, which ends the wait.
    auth_revision: Receiver<u64>,
    /// Ends the wait when the body is dropped, for example because the client has disconnected.
    guard: Guard,
}

/// Returns the next piece of the body. If a wait ends without an event, the connection is closed. Otherwise, the
/// client would process the white space as a response.
async fn next(mut waiting: Waiting) -> io::Result<Option<(Bytes, Waiting)>> {
    if waiting.seen && !waiting.stream {
        return Ok(None);
    }
    let event = loop {
        let event = tokio::select! {
            event = tokio::time::timeout(waiting.interval, waiting.events.recv()) => Some(event),
            Ok(()) = waiting.auth_revision.changed() => None,
        };
        if waiting.guard.keys.rejection().is_some() {
            return Err(io::Error::other("authentication was turned on"));
        }
        if let Some(event) = event {
            break event;
        }
    };
    match event {
        Ok(Some(event)) => {
            waiting.seen = true;
            Ok(Some(((event.to_json(now()) + "\n").into(), waiting)))
        }
        Ok(None) if waiting.seen => Ok(None),
        Ok(None) => Err(io::Error::other("the wait was ended")),
        Err(_elapsed) => Ok(Some((Bytes::from_static(b"\n"), waiting))),
    }
}

struct Guard {
    keys: Arc<dyn V2>,
    id: Option<WatchId>,
}

impl Drop for Guard {
    fn drop(&mut self) {
        if let Some(id) = &self.id {
            self.keys.unwatch(id);
        }
    }
}
