//! Large ranges: `KV.RangeStream`, and `KV.Range` with many or large keys.
//!
//! Rows are copied only once, from the pages of the database to the frames that are sent. This is possible because a
//! stored row and a pair in a response have the same encoding. If a response is one message, it begins with its
//! length. So a large one needs two passes: one adds the lengths of the pairs, and one sends them. Only a few chunks
//! are in memory at the same time.

use std::ops::ControlFlow;
use std::sync::Arc;
use std::time::Instant;

use bytes::{BufMut as _, Bytes, BytesMut};
use etcd_failpoints::{Failpoint, reach};
use etcd_grpc::{PREFIX, SEND_LIMIT, prefix};
use etcd_proto::etcdserverpb::range_request::{SortOrder, SortTarget};
use etcd_proto::etcdserverpb::{RangeRequest, RangeResponse, RangeStreamResponse, ResponseHeader};
use etcd_proto::prost::Message as _;
use etcd_proto::prost::encoding::{WireType, encode_key, encode_varint, encoded_len_varint};
use http::{HeaderMap, Response};

use crate::body::RequestBody;
use crate::grpc::unary::{self, Done};
use crate::grpc::{Body, Call, DeferredCall, Producer, ServerStream, Sink, StartedCall, produce, refuse};
use crate::limits::FairSemaphore;
use crate::metrics::Handled;
use crate::replica::{RangeCursor, RangePosition, RangeTail};
use crate::services::kv::decoded;
use crate::{Error, validate};

/// The size of the parts that are sent.
const CHUNK_BYTES: usize = 64 << 10;

/// The maximum size of a response that is read only once.
const SPOOL_BYTES: usize = 2 << 20;

/// The size of the first message of a stream. It is small, so that it is sent soon.
const FIRST_MESSAGE_BYTES: usize = 16 << 10;

/// The minimum size of later messages of a stream. By default, clients accept up to 4 MiB.
const MESSAGE_BYTES: usize = 512 << 10;

/// The reserved space before the pairs, for fields that are only known at the end.
const HEAD_ROOM: usize = 64;

/// Field numbers of `RangeResponse` and of `RangeStreamResponse`.
mod field {
    pub(super) const HEADER: u32 = 1;
    pub(super) const KVS: u32 = 2;
    pub(super) const MORE: u32 = 3;
    pub(super) const COUNT: u32 = 4;
    pub(super) const RANGE_RESPONSE: u32 = 1;
}

/// Handles `KV.Range`. A large response is one message that is sent in parts. A small one is sent like that of other
/// calls.
///
/// The size depends on the keys. So the range is first read like a small one, which needs no slot.
pub(crate) async fn handle_range(call: &Call, headers: &HeaderMap, body: &mut RequestBody) -> Response<Body> {
    let handled = call.metrics.rpcs().start(call.rpc);
    let started = Instant::now();
    let received = match unary::receive_unary::<RangeRequest>(call, headers, body).await {
        Ok(received) => received,
        Err(status) => return refuse(handled, status),
    };
    let (request, begun) = received.begin(started, call);
    let again = may_be_sent_in_parts(&request).then(|| request.clone());
    match (unary::run(call, request, begun).await, again) {
        (Ok(Done::Deferred(deferred)), Some(request)) => {
            // This member is already up to date.
            let request = RangeRequest { serializable: true, ..request };
            // Boxed, because large ranges would otherwise increase the future of all small ones.
            // The replica counts the responses that wait, as long as this exists.
            let DeferredCall { begun, make: _waiting, .. } = *deferred;
            Box::pin(handle_in_chunks(call, handled, request, begun)).await
        }
        (outcome, _) => unary::end(call, handled, outcome).await,
    }
}

async fn handle_in_chunks(
    call: &Call,
    handled: Handled<'_>,
    request: RangeRequest,
    begun: StartedCall,
) -> Response<Body> {
    let opening = async {
        validate::range(&request)?;
        let slot = call.limits.long_ranges.take(call.owner()).await?;
        let cursor = slot.prepare(call.replica.open_range(&call.caller, request.clone())).await?;
        Ok::<_, Error>((slot, cursor))
    };
    match begun.wait_for_slot(call.shared(), opening).await {
        Ok((slot, Some(cursor))) => {
            let (ongoing, deadline) = (call.metrics.outlive(handled), begun.deadline());
            let header = call.header(cursor.revision());
            let shared = Arc::clone(call.shared());
            let send = move |sink: &Sink| {
                let sent = send_whole(&*cursor, &header, sink);
                begun.record(&shared, sent.as_ref().copied().map_err(Error::code));
                sent.map(drop)
            };
            produce(ongoing, slot, deadline, Box::new(send))
        }
        // The replica cannot read ranges in parts.
        Ok((_slot, None)) => {
            let outcome = unary::run(call, request, begun).await;
            unary::end(call, handled, outcome).await
        }
        Err(error) => refuse(handled, error.into()),
    }
}

/// Returns whether a large response to this request is sent in parts. The response for a single key is never large in
/// this sense.
fn may_be_sent_in_parts(request: &RangeRequest) -> bool {
    !request.range_end.is_empty() && has_parts(request)
}

/// Returns whether the range can be read in parts. For other ranges, all pairs must be read before the first one is
/// sent.
fn has_parts(request: &RangeRequest) -> bool {
    !request.count_only && request.sort_target != SortTarget::Value as i32
}

/// Returns whether a stream supports this order. Pairs are sent in the order of their keys. As in etcd, a sort target
/// without a sort order is accepted, and sorts the pairs.
fn is_order_of_streams(request: &RangeRequest) -> bool {
    let by_key = request.sort_target == SortTarget::Key as i32;
    request.sort_order == SortOrder::None as i32 || (by_key && request.sort_order == SortOrder::Ascend as i32)
}

fn has_filter(request: &RangeRequest) -> bool {
    request.min_mod_revision != 0
        || request.max_mod_revision != 0
        || request.min_create_revision != 0
        || request.max_create_revision != 0
}

/// `KV.RangeStream`.
pub(crate) struct RangeStream;

impl ServerStream for RangeStream {
    type Request = RangeRequest;

    fn slots<'a>(request: &RangeRequest, call: &'a Call) -> &'a FairSemaphore {
        if has_parts(request) { &call.limits.long_ranges } else { &call.limits.large_responses }
    }

    async fn authorize(request: &RangeRequest, call: &Call) -> Result<(), Error> {
        validate::range(request)?;
        if !is_order_of_streams(request) {
            return Err(Error::StreamSorted);
        }
        if has_filter(request) {
            return Err(Error::StreamFiltered);
        }
        call.replica.authorize_range(&call.caller, request).await
    }

    async fn prepare(request: RangeRequest, call: &Call) -> Result<Producer, Error> {
        // This member is already up to date.
        let request = RangeRequest { serializable: true, ..request };
        match call.replica.open_range(&call.caller, request.clone()).await? {
            Some(cursor) => {
                let header = call.header(cursor.revision());
                Ok(Box::new(move |sink| stream(&*cursor, &header, sink)))
            }
            None => {
                let response = call.replica.range(&call.caller, request).await?;
                let response = call.fill_response(response, |response| &mut response.header);
                Ok(Box::new(move |sink| {
                    let range_response = Some(decoded(response.make(&|| sink.is_wanted())?)?);
                    sink.send(&RangeStreamResponse { range_response })
                }))
            }
        }
    }
}

/// Sends the pairs in messages of about the same size. The last message also contains the other fields.
fn stream(cursor: &dyn RangeCursor, header: &ResponseHeader, sink: &Sink) -> Result<(), Error> {
    let mut message = Pairs::new();
    let mut limit = FIRST_MESSAGE_BYTES;
    let mut refused = None;
    reach(Failpoint::BeforeRangeStreamChunk);
    let tail = read_all(cursor, &RangePosition::default(), &mut |row| {
        message.push(row);
        if message.len() < limit {
            return ControlFlow::Continue(());
        }
        limit = MESSAGE_BYTES;
        reach(Failpoint::BeforeRangeStreamChunk);
        match sink.send_frame(std::mem::replace(&mut message, Pairs::new()).into_stream_frame()) {
            Ok(()) => ControlFlow::Continue(()),
            Err(error) => {
                refused = Some(error);
                ControlFlow::Break(())
            }
        }
    })?;
    match (refused, tail) {
        (Some(error), _) => Err(error),
        (None, Some(tail)) => {
            let rest =
                RangeResponse { header: Some(*header), kvs: Vec::new(), more: tail.more, count: tail.count };
            rest.encode_raw(&mut message.bytes);
            sink.send_frame(message.into_stream_frame())
        }
        (None, None) => Err(Error::Canceled),
    }
}

/// Reads to the end. Returns `None` if `visit` has stopped before.
fn read_all(
    cursor: &dyn RangeCursor,
    from: &RangePosition,
    visit: &mut dyn FnMut(&[u8]) -> ControlFlow<()>,
) -> Result<Option<RangeTail>, Error> {
    Ok(cursor.read(from, visit)?.ok())
}

/// Sends a range as one message. Returns the size of its frame, and the number of keys in the range.
fn send_whole(cursor: &dyn RangeCursor, header: &ResponseHeader, sink: &Sink) -> Result<(usize, i64), Error> {
    let mut spool = Spool::default();
    let read = cursor.read(&RangePosition::default(), &mut |row| {
        spool.push(row);
        if spool.bytes < SPOOL_BYTES as u64 { ControlFlow::Continue(()) } else { ControlFlow::Break(()) }
    })?;
    match read {
        Ok(tail) => {
            let ends = Ends::new(header, spool.bytes, &tail)?;
            let size = ends.size;
            sink.begin_message(size);
            spool.finish(ends).into_iter().try_for_each(|part| sink.send_part(part))?;
            Ok((size, tail.count))
        }
        Err(position) => {
            let (rest, tail) = measure(cursor, &position, sink)?;
            let ends = Ends::new(header, spool.bytes + rest, &tail)?;
            let size = ends.size;
            sink.begin_message(size);
            sink.send_part(ends.head)?;
            spool.into_parts().into_iter().try_for_each(|part| sink.send_part(part))?;
            if send_rest(cursor, &position, &ends.tail, sink)? != rest {
                return Err(Error::Unknown("etcdserver: the range changed while it was read".into()));
            }
            Ok((size, tail.count))
        }
    }
}

/// Returns the size of the pairs after `position` in a response, and the fields after them.
fn measure(
    cursor: &dyn RangeCursor,
    position: &RangePosition,
    sink: &Sink,
) -> Result<(u64, RangeTail), Error> {
    let mut length = 0;
    let tail = cursor.measure(position, &mut |len| {
        length += encoded_len(len);
        if sink.is_wanted() { ControlFlow::Continue(()) } else { ControlFlow::Break(()) }
    })?;
    let tail = tail.ok_or(Error::Canceled)?;
    let count = tail.count + i64::try_from(position.shown).unwrap_or(i64::MAX);
    Ok((length, RangeTail { count, ..tail }))
}

/// Sends the pairs after `position`, and then `tail`. Returns the size of the pairs in the response.
fn send_rest(
    cursor: &dyn RangeCursor,
    position: &RangePosition,
    tail: &[u8],
    sink: &Sink,
) -> Result<u64, Error> {
    let mut sent = 0;
    let mut pairs = Pairs::new();
    let mut refused = None;
    let read = cursor.read(position, &mut |row| {
        sent += encoded_len(row.len());
        pairs.push(row);
        if pairs.len() < CHUNK_BYTES {
            return ControlFlow::Continue(());
        }
        match sink.send_part(std::mem::replace(&mut pairs, Pairs::new()).into_part()) {
            Ok(()) => ControlFlow::Continue(()),
            Err(error) => {
                refused = Some(error);
                ControlFlow::Break(())
            }
        }
    })?;
    read.map_err(|_| refused.unwrap_or(Error::Canceled))?;
    pairs.bytes.extend_from_slice(tail);
    sink.send_part(pairs.into_part())?;
    Ok(sent)
}

/// Returns the size in a response of a pair of `len` bytes.
fn encoded_len(len: usize) -> u64 {
    (1 + encoded_len_varint(len as u64) + len) as u64
}

/// Encoded pairs, with reserved space before them.
struct Pairs {
    bytes: BytesMut,
}

impl Pairs {
    fn new() -> Self {
        let mut bytes = BytesMut::with_capacity(HEAD_ROOM + CHUNK_BYTES + (8 << 10));
        bytes.put_bytes(0, HEAD_ROOM);
        Self { bytes }
    }

    /// Returns the size without the reserved space.
    fn len(&self) -> usize {
        self.bytes.len() - HEAD_ROOM
    }

    fn push(&mut self, row: &[u8]) {
        encode_key(field::KVS, WireType::LengthDelimited, &mut self.bytes);
        encode_varint(row.len() as u64, &mut self.bytes);
        self.bytes.extend_from_slice(row);
    }

    /// Returns only the pairs.
    fn into_part(self) -> Bytes {
        self.bytes.freeze().slice(HEAD_ROOM..)
    }

    /// Returns `head` and the pairs.
    fn into_part_after(mut self, head: &[u8]) -> Bytes {
        let start = HEAD_ROOM - head.len();
        self.bytes[start..HEAD_ROOM].copy_from_slice(head);
        self.bytes.freeze().slice(start..)
    }

    /// Returns a complete `RangeStreamResponse` with its frame.
    fn into_stream_frame(self) -> Bytes {
        let inner = self.len();
        let mut field = BytesMut::with_capacity(16);
        encode_key(field::RANGE_RESPONSE, WireType::LengthDelimited, &mut field);
        encode_varint(inner as u64, &mut field);
        let mut head = BytesMut::with_capacity(32);
        // A message has at most a few megabytes.
        head.put_slice(&prefix((field.len() + inner) as u32));
        head.extend_from_slice(&field);
        self.into_part_after(&head)
    }
}

/// The first part of a response, in chunks.
#[derive(Default)]
struct Spool {
    full: Vec<Pairs>,
    last: Option<Pairs>,
    /// The total size of the pairs in the response.
    bytes: u64,
}

impl Spool {
    fn push(&mut self, row: &[u8]) {
        let last = self.last.get_or_insert_with(Pairs::new);
        last.push(row);
        self.bytes += encoded_len(row.len());
        if last.len() >= CHUNK_BYTES {
            self.full.extend(self.last.take());
        }
    }

    fn into_parts(self) -> Vec<Bytes> {
        self.full.into_iter().chain(self.last).map(Pairs::into_part).collect()
    }

    /// Returns the complete response. If it is small, it is one part.
    fn finish(self, ends: Ends) -> Vec<Bytes> {
        let mut chunks = self.full;
        chunks.extend(self.last);
        if chunks.is_empty() {
            chunks.push(Pairs::new());
        }
        let last = chunks.len() - 1;
        chunks[last].bytes.extend_from_slice(&ends.tail);
        let mut head = Some(ends.head);
        let part = |pairs: Pairs| match head.take() {
            Some(head) => pairs.into_part_after(&head),
            None => pairs.into_part(),
        };
        chunks.into_iter().map(part).collect()
    }
}

/// The bytes before and after the pairs, in a response with one message.
struct Ends {
    /// The gRPC frame and the response header.
    head: Bytes,
    tail: Bytes,
    /// The size of the whole frame.
    size: usize,
}

impl Ends {
    /// `pairs` is the size of the pairs in bytes.
    ///
    /// # Errors
    /// If the response is larger than gRPC allows.
    fn new(header: &ResponseHeader, pairs: u64, tail: &RangeTail) -> Result<Self, Error> {
        let mut fields = BytesMut::with_capacity(HEAD_ROOM);
        let header_len = header.encoded_len();
        encode_key(field::HEADER, WireType::LengthDelimited, &mut fields);
        encode_varint(header_len as u64, &mut fields);
        header.encode_raw(&mut fields);
        let mut rest = BytesMut::new();
        if tail.more {
            encode_key(field::MORE, WireType::Varint, &mut rest);
            encode_varint(1, &mut rest);
        }
        if tail.count != 0 {
            encode_key(field::COUNT, WireType::Varint, &mut rest);
            encode_varint(tail.count.cast_unsigned(), &mut rest);
        }
        let size = fields.len() as u64 + pairs + rest.len() as u64;
        if size > SEND_LIMIT as u64 {
            return Err(Error::ResponseTooLarge { size, limit: SEND_LIMIT as u64 });
        }
        let mut head = BytesMut::with_capacity(PREFIX + fields.len());
        head.put_slice(&prefix(size as u32));
        head.extend_from_slice(&fields);
        debug_assert!(head.len() <= HEAD_ROOM, "a header has four numbers");
        Ok(Self { head: head.freeze(), tail: rest.freeze(), size: PREFIX + size as usize })
    }
}

#[cfg(test)]
mod tests;
