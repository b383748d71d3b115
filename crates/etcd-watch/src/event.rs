//! One change, shared by all watchers that get it.

use std::sync::OnceLock;

use bytes::{Bytes, BytesMut};
use etcd_mvcc::{RangeError, Store};
use etcd_proto::etcdserverpb::RangeRequest;
use etcd_proto::mvccpb::event::EventType;
use etcd_proto::mvccpb::{self, KeyValue};
use etcd_proto::prost::encoding;

/// The field `events` of an `etcdserverpb.WatchResponse`.
const FIELD: u32 = 11;

/// A change of one key. Each encoded form is created once, when it is first needed.
#[derive(Debug)]
pub struct Event {
    message: mvccpb::Event,
    plain: OnceLock<Bytes>,
    previous: OnceLock<Result<Option<KeyValue>, RangeError>>,
    with_previous: OnceLock<Bytes>,
}

impl Event {
    pub(crate) fn new(message: mvccpb::Event) -> Self {
        let (plain, previous, with_previous) = (OnceLock::new(), OnceLock::new(), OnceLock::new());
        Self { message, plain, previous, with_previous }
    }

    /// Returns the event without the previous key-value pair.
    pub fn message(&self) -> &mvccpb::Event {
        &self.message
    }

    /// Checks that the previous key-value pair is not missing by an error.
    ///
    /// # Errors
    /// If its row is corrupt, or cannot be read. The event must not be sent with the previous pair then.
    pub fn check_previous(&self, store: &Store) -> Result<(), &RangeError> {
        self.read_previous(store).as_ref().map(drop)
    }

    /// Returns the event with the key-value pair that it replaced or deleted, if there was one and it is not
    /// compacted.
    pub fn message_with_previous(&self, store: &Store) -> mvccpb::Event {
        mvccpb::Event { prev_kv: self.previous(store).cloned(), ..self.message.clone() }
    }

    /// Returns the event encoded as the field `events` of an `etcdserverpb.WatchResponse`: tag, length,
    /// message.
    pub fn encoded(&self) -> &Bytes {
        self.plain.get_or_init(|| encode(&self.message))
    }

    /// Returns the encoded event with the previous key-value pair.
    pub fn encoded_with_previous(&self, store: &Store) -> &Bytes {
        match self.previous(store) {
            None => self.encoded(),
            Some(_) => self.with_previous.get_or_init(|| encode(&self.message_with_previous(store))),
        }
    }

    pub(crate) fn key(&self) -> &[u8] {
        key(&self.message)
    }

    pub(crate) fn revision(&self) -> i64 {
        self.message.kv.as_ref().map_or(0, |pair| pair.mod_revision)
    }

    /// Returns the approximate size in memory, in bytes.
    pub(crate) fn cost(&self) -> usize {
        const FIXED: usize = 192;
        FIXED + self.message.kv.as_ref().map_or(0, |pair| pair.key.len() + pair.value.len())
    }

    fn previous(&self, store: &Store) -> Option<&KeyValue> {
        self.read_previous(store).as_ref().ok()?.as_ref()
    }

    /// Reads the previous pair when it is first needed. Most watchers do not need it, and it must not delay
    /// the writer.
    fn read_previous(&self, store: &Store) -> &Result<Option<KeyValue>, RangeError> {
        self.previous.get_or_init(|| {
            let is_create =
                |pair: &KeyValue| !is_delete(&self.message) && pair.create_revision == pair.mod_revision;
            let Some(pair) = self.message.kv.as_ref().filter(|pair| !is_create(pair)) else {
                return Ok(None);
            };
            let revision = pair.mod_revision - 1;
            match store.range(&RangeRequest { key: pair.key.clone(), revision, ..RangeRequest::default() }) {
                Ok((mut response, _)) => Ok(response.kvs.pop()),
                Err(error) if error.is_unreadable() => Err(error),
                // If the pair is compacted by now, the event has none, as in etcd.
                Err(_) => Ok(None),
            }
        })
    }
}

pub(crate) fn key(message: &mvccpb::Event) -> &[u8] {
    message.kv.as_ref().map_or(&[], |pair| &pair.key)
}

pub(crate) fn is_delete(message: &mvccpb::Event) -> bool {
    message.r#type == EventType::Delete as i32
}

fn encode(message: &mvccpb::Event) -> Bytes {
    let mut bytes = BytesMut::with_capacity(encoding::message::encoded_len(FIELD, message));
    encoding::message::encode(FIELD, message, &mut bytes);
    bytes.freeze()
}
