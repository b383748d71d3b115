//! Decodes the bytes of a stream to Raft messages.

use bytes::{Buf as _, Bytes, BytesMut};
use etcd_membership::MemberId;
use etcd_proto::prost::{self, Message as _};
use etcd_proto::raftpb::{Entry, Message, MessageType};

use super::frame::{Element, Expected, Step, scan, step};
use super::{StreamKind, is_link_heartbeat};

/// The additional cost of an entry. It limits messages with many empty entries.
const ENTRY_COST: usize = 64;
/// The maximum number of entries that get their memory before they arrive.
const RESERVED_ENTRIES: u64 = 256;
/// A buffer is freed after use if it is larger than this.
const KEEP_BUFFER: usize = 4 << 20;

/// The bytes are not a valid stream of this kind. The rest of the stream cannot be decoded.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum DecodeError {
    /// The size of a message exceeds the limit.
    #[error("message exceeds the limit of {limit} bytes")]
    TooLarge {
        /// The limit, in bytes.
        limit: usize,
    },
    /// A frame of the `msgapp` stream has an unknown form in its first byte.
    #[error("unknown form {form} in the msgapp stream")]
    Form {
        /// The byte.
        form: u8,
    },
    /// A message or an entry cannot be decoded.
    #[error("malformed raft message")]
    Malformed {
        /// The error of protobuf.
        source: prost::DecodeError,
    },
}

/// Decodes one stream.
///
/// The payloads of the returned messages share memory with other messages, but never with the read buffer of
/// the connection. So a small entry that is kept for long does not keep a large buffer in memory.
#[derive(Debug)]
pub struct Decoder {
    kind: StreamKind,
    local: u64,
    remote: u64,
    limit: usize,
    expected: Expected,
    /// The last term and index on the `msgapp` stream.
    term: u64,
    index: u64,
    /// A message of form 1 whose entries are not complete, and its cost so far.
    partial: Message,
    partial_cost: usize,
    /// The received bytes of an incomplete element.
    buffer: BytesMut,
    need: usize,
}

impl Decoder {
    /// Creates a decoder for a stream from `remote` to `local`. A message may have up to `limit` bytes.
    pub fn new(kind: StreamKind, local: MemberId, remote: MemberId, limit: usize) -> Self {
        Self {
            kind,
            local: local.get(),
            remote: remote.get(),
            limit,
            expected: Expected::Head,
            term: 0,
            index: 0,
            partial: Message::default(),
            partial_cost: 0,
            buffer: BytesMut::new(),
            need: 0,
        }
    }

    /// Processes the next bytes of the stream, in chunks of any size. Appends the completed messages to
    /// `messages`, except for heartbeats of the stream itself.
    ///
    /// # Errors
    /// If the stream is invalid. It cannot be used any further, but the messages that were already appended
    /// are valid.
    pub fn feed(&mut self, chunk: &[u8], messages: &mut Vec<Message>) -> Result<(), DecodeError> {
        if self.buffer.is_empty() {
            let (end, need) = scan(self.kind, self.expected, chunk, self.limit)?;
            self.decode(Bytes::copy_from_slice(&chunk[..end]), messages)?;
            self.buffer.extend_from_slice(&chunk[end..]);
            self.need = need;
            return Ok(());
        }
        self.buffer.extend_from_slice(chunk);
        if self.buffer.len() < self.need {
            return Ok(());
        }
        let (end, need) = scan(self.kind, self.expected, &self.buffer, self.limit)?;
        let complete = Bytes::copy_from_slice(&self.buffer[..end]);
        self.buffer.advance(end);
        if self.buffer.is_empty() && self.buffer.capacity() > KEEP_BUFFER {
            self.buffer = BytesMut::new();
        }
        self.need = need;
        self.decode(complete, messages)
    }

    /// Returns the number of buffered bytes of an incomplete element. It is at most the limit and one chunk.
    pub fn held(&self) -> usize {
        self.buffer.len()
    }

    /// Decodes complete elements.
    fn decode(&mut self, mut bytes: Bytes, messages: &mut Vec<Message>) -> Result<(), DecodeError> {
        while !bytes.is_empty() {
            let Step::Element { element, len, next } = step(self.kind, self.expected, &bytes, self.limit)?
            else {
                unreachable!("the scan returned only complete elements");
            };
            self.expected = next;
            let frame = bytes.split_to(len);
            if let Some(message) = self.element(element, frame)? {
                messages.push(message);
            }
        }
        Ok(())
    }

    fn element(&mut self, element: Element, frame: Bytes) -> Result<Option<Message>, DecodeError> {
        match element {
            Element::LinkHeartbeat => Ok(None),
            Element::Message(body) => self.message(frame.slice(body..)),
            Element::EntriesHead(count) => {
                self.partial_cost = 0;
                self.charge(lengths_bytes(count))?;
                self.partial = Message {
                    r#type: MessageType::MsgApp as i32,
                    from: self.remote,
                    to: self.local,
                    term: self.term,
                    log_term: self.term,
                    index: self.index,
                    entries: Vec::with_capacity(count.min(RESERVED_ENTRIES) as usize),
                    ..Message::default()
                };
                Ok(None)
            }
            Element::Entry(body) => {
                self.charge((frame.len() + ENTRY_COST) as u64)?;
                let entry = Entry::decode(frame.slice(body..)).map_err(malformed)?;
                self.index = self.index.wrapping_add(1);
                self.partial.entries.push(entry);
                Ok(None)
            }
            Element::Commit(commit) => {
                self.partial.commit = commit;
                Ok(Some(std::mem::take(&mut self.partial)))
            }
        }
    }

    fn message(&mut self, body: Bytes) -> Result<Option<Message>, DecodeError> {
        let message = Message::decode(body).map_err(malformed)?;
        if is_link_heartbeat(&message) {
            return Ok(None);
        }
        if self.kind == StreamKind::MsgApp {
            self.term = message.term;
            self.index = message.entries.last().map_or(message.index, |entry| entry.index);
        }
        Ok(Some(message))
    }

    fn charge(&mut self, bytes: u64) -> Result<(), DecodeError> {
        let cost = usize::try_from(bytes).unwrap_or(usize::MAX);
        self.partial_cost = self.partial_cost.saturating_add(cost);
        if self.partial_cost > self.limit {
            return Err(DecodeError::TooLarge { limit: self.limit });
        }
        Ok(())
    }
}

fn malformed(source: prost::DecodeError) -> DecodeError {
    DecodeError::Malformed { source }
}

/// Returns the size in bytes of the length fields of `count` entries.
pub(super) const fn lengths_bytes(count: u64) -> u64 {
    count.saturating_mul(8)
}
