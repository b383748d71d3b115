//! Encodes watch responses as messages or as gRPC frames.

use std::iter;
use std::ops::Range;
use std::sync::Arc;

use bytes::{BufMut as _, Bytes, BytesMut};
use etcd_grpc::{PREFIX, SEND_LIMIT, encode_into, prefix};
use etcd_proto::etcdserverpb::{ResponseHeader, WatchResponse};
use etcd_proto::prost::encoding;
use etcd_watch::{ALL_WATCHERS, Event, Events, Response};
use tonic::Status;

use super::Session;
use super::fragment::split;
use crate::Error;

/// Field numbers of `etcdserverpb.WatchResponse`.
const HEADER: u32 = 1;
const WATCH_ID: u32 = 2;
const FRAGMENT: u32 = 7;

/// The size of a field with the value `true`.
const FLAG_BYTES: usize = 2;

/// The maximum size of the header as a field.
const HEADER_BYTES: usize = 46;

/// The common data of all responses in a batch.
pub(super) struct Encoder<'a> {
    session: &'a Session,
    header: ResponseHeader,
    /// The header as an encoded field, for the current revision.
    field: BytesMut,
}

impl<'a> Encoder<'a> {
    pub(super) fn new(session: &'a Session) -> Self {
        let header = session.call.header(-1);
        Self { session, header, field: BytesMut::with_capacity(HEADER_BYTES) }
    }

    /// Appends the frames of `response`, and returns their number. Each event was encoded once for all watchers. Its
    /// bytes are copied here.
    ///
    /// # Errors
    /// If a message is larger than gRPC allows, or a previous pair cannot be read.
    pub(super) fn frames(&mut self, response: &Response, out: &mut BytesMut) -> Result<usize, Status> {
        let Response::Events(events) = response else {
            encode_into(&self.plain(response), out)?;
            return Ok(1);
        };
        self.check(events)?;
        if !events.fragment {
            self.frame(events, 0..events.events.len(), out)?;
            return Ok(1);
        }
        let parts = self.parts(events);
        let count = parts.len();
        for part in parts {
            self.frame(events, part, out)?;
        }
        Ok(count)
    }

    /// Returns the messages of `response`.
    ///
    /// # Errors
    /// If a previous pair cannot be read.
    pub(super) fn messages(&mut self, response: &Response) -> Result<Vec<WatchResponse>, Status> {
        let Response::Events(events) = response else { return Ok(vec![self.plain(response)]) };
        self.check(events)?;
        let parts =
            if events.fragment { self.parts(events) } else { iter::once(0..events.events.len()).collect() };
        self.set_revision(events.revision);
        let message = |event: &Arc<Event>| {
            if events.previous {
                event.message_with_previous(self.session.stream.store())
            } else {
                event.message().clone()
            }
        };
        let part = |part: Range<usize>| WatchResponse {
            header: Some(self.header),
            watch_id: events.id,
            fragment: part.end < events.events.len(),
            events: events.events[part].iter().map(message).collect(),
            ..WatchResponse::default()
        };
        Ok(parts.into_iter().map(part).collect())
    }

    /// Checks that the requested previous pairs can be read. After `Unavailable`, clients resume at another member.
    fn check(&self, events: &Events) -> Result<(), Status> {
        let mut with_previous = events.events.iter().take_while(|_| events.previous);
        let checked = with_previous.try_for_each(|event| event.check_previous(self.session.stream.store()));
        checked.map_err(|_| Error::StorageFailed.into())
    }

    /// Appends the frame of a message with some of the events.
    fn frame(&mut self, events: &Events, part: Range<usize>, out: &mut BytesMut) -> Result<(), Status> {
        self.set_revision(events.revision);
        let has_more = part.end < events.events.len();
        let part = &events.events[part];
        let size = self.fixed_size(events.id)
            + if has_more { FLAG_BYTES } else { 0 }
            + part.iter().map(|event| self.field_of(event, events).len()).sum::<usize>();
        let length = u32::try_from(size).ok().filter(|_| size <= SEND_LIMIT);
        let length = length.ok_or_else(|| Status::resource_exhausted("a watch response is too large"))?;
        out.reserve(PREFIX + size);
        out.put_slice(&prefix(length));
        out.put_slice(&self.field);
        if events.id != 0 {
            encoding::int64::encode(WATCH_ID, &events.id, out);
        }
        if has_more {
            encoding::bool::encode(FRAGMENT, &true, out);
        }
        part.iter().for_each(|event| out.put_slice(self.field_of(event, events)));
        Ok(())
    }

    /// Splits the events of a response into messages.
    fn parts(&mut self, events: &Events) -> Vec<Range<usize>> {
        self.set_revision(events.revision);
        let sizes: Vec<usize> =
            events.events.iter().map(|event| self.field_of(event, events).len()).collect();
        let fixed = self.fixed_size(events.id) + FLAG_BYTES;
        split(&sizes, fixed, self.session.call.options.receive_limit())
    }

    /// Returns the size of the header and the id.
    fn fixed_size(&self, id: i64) -> usize {
        self.field.len() + if id == 0 { 0 } else { encoding::int64::encoded_len(WATCH_ID, &id) }
    }

    fn field_of<'e>(&self, event: &'e Event, events: &Events) -> &'e Bytes {
        if events.previous {
            event.encoded_with_previous(self.session.stream.store())
        } else {
            event.encoded()
        }
    }

    fn set_revision(&mut self, revision: i64) {
        if self.header.revision != revision {
            self.header.revision = revision;
            self.field.clear();
            encoding::message::encode(HEADER, &self.header, &mut self.field);
        }
    }

    /// Returns the message of a response without events.
    fn plain(&self, response: &Response) -> WatchResponse {
        let reply = |revision, watch_id| WatchResponse {
            header: Some(ResponseHeader { revision, ..self.header }),
            watch_id,
            ..WatchResponse::default()
        };
        match response {
            Response::Created { id, revision } => WatchResponse { created: true, ..reply(*revision, *id) },
            Response::Refused { reason, revision } => WatchResponse {
                created: true,
                canceled: true,
                cancel_reason: reason.clone().into_owned(),
                ..reply(*revision, ALL_WATCHERS)
            },
            Response::Canceled { id, revision } => WatchResponse { canceled: true, ..reply(*revision, *id) },
            Response::Revoked { id, reason, revision } => WatchResponse {
                canceled: true,
                cancel_reason: reason.clone().into_owned(),
                ..reply(*revision, *id)
            },
            // As in etcd, the header has no revision here.
            Response::Compacted { id, compact_revision } => {
                let compact_revision = *compact_revision;
                WatchResponse { canceled: true, compact_revision, ..reply(0, *id) }
            }
            Response::Progress { id, revision } => reply(*revision, *id),
            _ => WatchResponse::default(),
        }
    }
}
