use etcd_proto::mvccpb::KeyValue;
use tokio::runtime::Runtime;

use super::*;
use crate::grpc::{Taken, take};

/// Rows in order.
struct Rows {
    rows: Vec<Vec<u8>>,
    limit: usize,
}

impl RangeCursor for Rows {
    fn revision(&self) -> i64 {
        9
    }

    fn read(
        &self,
        from: &RangePosition,
        visit: &mut dyn FnMut(&[u8]) -> ControlFlow<()>,
    ) -> Result<Result<RangeTail, RangePosition>, Error> {
        for (number, row) in self.rows.iter().enumerate().skip(from.shown).take(self.limit - from.shown) {
            if visit(row).is_break() {
                return Ok(Err(RangePosition { after: Bytes::new(), shown: number + 1 }));
            }
        }
        let count = (self.rows.len() - from.shown) as i64;
        Ok(Ok(RangeTail { more: self.rows.len() > self.limit, count }))
    }
}

fn pairs(count: usize, size: usize) -> Vec<KeyValue> {
    let pair = |n: usize| KeyValue {
        key: format!("key-{n:06}").into(),
        create_revision: n as i64,
        mod_revision: 2,
        version: 1,
        value: vec![n as u8; size].into(),
        lease: 0,
    };
    (0..count).map(pair).collect()
}

const HEADER: ResponseHeader =
    ResponseHeader { cluster_id: u64::MAX, member_id: u64::MAX, revision: i64::MAX, raft_term: u64::MAX };

fn cursor(pairs: &[KeyValue], limit: usize) -> Box<Rows> {
    let rows = pairs.iter().map(|pair| pair.encode_to_vec()).collect();
    Box::new(Rows { rows, limit })
}

fn expected(pairs: &[KeyValue], limit: usize) -> RangeResponse {
    RangeResponse {
        header: Some(HEADER),
        kvs: pairs.iter().take(limit).cloned().collect(),
        more: pairs.len() > limit,
        count: pairs.len() as i64,
    }
}

/// Returns the messages in the parts that were sent.
fn messages(taken: &Taken) -> Vec<Bytes> {
    let mut rest = Bytes::from(taken.parts.concat());
    let mut messages = Vec::new();
    while !rest.is_empty() {
        let prefix = rest.split_to(PREFIX);
        assert_eq!(prefix[0], 0);
        let length = u32::from_be_bytes(prefix[1..].try_into().unwrap()) as usize;
        messages.push(rest.split_to(length));
    }
    messages
}

const CASES: [(usize, usize, usize); 8] = [
    (0, 0, 10),
    (1, 10, 10),
    (300, 100, 1000),
    (300, 100, 200),
    // These are read twice.
    (40, 100_000, 1000),
    (40, 100_000, 30),
    (3, 3_000_000, 3),
    (30_000, 100, 30_000),
];

#[test]
fn one_message_is_what_an_encoder_makes_of_it() {
    let runtime = Runtime::new().unwrap();
    for (count, size, limit) in CASES {
        let pairs = pairs(count, size);
        let rows = cursor(&pairs, limit);
        let taken = take(&runtime, move |sink| send_whole(&*rows, &HEADER, sink).map(drop));
        taken.ended.as_ref().unwrap();
        let found = messages(&taken);
        assert_eq!(found.len(), 1, "{count} x {size}");
        assert!(found[0] == expected(&pairs, limit).encode_to_vec(), "{count} x {size}, limit {limit}");
        assert!(taken.parts.iter().all(|part| part.len() < CHUNK_BYTES + size + 1000));
        if count * size <= 50_000 {
            assert_eq!(taken.parts.len(), 1, "a short response is sent at once");
        }
    }
}

#[test]
fn the_messages_of_a_stream_make_the_same_answer() {
    let runtime = Runtime::new().unwrap();
    for (count, size, limit) in CASES {
        let pairs = pairs(count, size);
        let rows = cursor(&pairs, limit);
        let taken = take(&runtime, move |sink| stream(&*rows, &HEADER, sink));
        taken.ended.as_ref().unwrap();
        let mut whole = RangeResponse::default();
        let messages = messages(&taken);
        for (number, message) in messages.iter().enumerate() {
            let part = RangeStreamResponse::decode(message.clone()).unwrap().range_response.unwrap();
            let is_last = number + 1 == messages.len();
            assert_eq!(
                (part.header.is_some(), part.count != 0 || count == 0),
                (is_last, is_last || count == 0)
            );
            whole.merge(part.encode_to_vec().as_slice()).unwrap();
        }
        assert!(whole == expected(&pairs, limit), "{count} x {size}, limit {limit}");
    }
}

#[test]
fn what_can_be_read_in_parts_is_not_in_memory_as_a_whole() {
    let all = || RangeRequest { key: "a".into(), range_end: "z".into(), ..RangeRequest::default() };
    for (request, expected) in [
        (all(), true),
        (RangeRequest { limit: 10, ..all() }, true),
        (RangeRequest { range_end: Bytes::new(), ..all() }, false),
        (RangeRequest { count_only: true, ..all() }, false),
        (RangeRequest { keys_only: true, ..all() }, true),
        (RangeRequest { sort_order: SortOrder::Descend as i32, ..all() }, true),
        (RangeRequest { sort_target: SortTarget::Mod as i32, limit: 1, ..all() }, true),
        (RangeRequest { sort_target: SortTarget::Value as i32, ..all() }, false),
        (RangeRequest { max_create_revision: 5, ..all() }, true),
    ] {
        assert_eq!(may_be_sent_in_parts(&request), expected, "{request:?}");
    }
}
