//! A range response whose pairs are already encoded.

use bytes::{Buf, BufMut, Bytes};
use prost::encoding::{DecodeContext, WireType, encode_key, encode_varint};
use prost::{DecodeError, Message};

use crate::etcdserverpb::{RangeResponse, ResponseHeader};

/// The field number of the pairs.
const KVS: u32 = 2;

/// The maximum size of the field number and the length before a pair.
const PAIR_PREFIX: usize = 6;

/// A [`RangeResponse`] whose pairs are already encoded. Both have the same bytes on the wire.
///
/// A stored row is an encoded pair. So a server can send it without decoding it and encoding it again.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct EncodedRange {
    /// The header of the response.
    pub header: Option<ResponseHeader>,
    /// The pairs, each with its field number and its length.
    kvs: Vec<u8>,
    /// Whether there are more keys than the limit allows.
    pub more: bool,
    /// The number of keys in the range, regardless of the limit.
    pub count: i64,
}

impl EncodedRange {
    /// Appends an encoded [`KeyValue`](crate::mvccpb::KeyValue). The bytes are not checked.
    pub fn push(&mut self, pair: &[u8]) {
        self.kvs.reserve(PAIR_PREFIX + pair.len());
        encode_key(KVS, WireType::LengthDelimited, &mut self.kvs);
        encode_varint(pair.len() as u64, &mut self.kvs);
        self.kvs.extend_from_slice(pair);
    }

    /// Reserves memory for `bytes` more bytes of pairs.
    pub fn reserve(&mut self, bytes: usize) {
        self.kvs.reserve(bytes);
    }

    fn without_pairs(&self) -> RangeResponse {
        RangeResponse { header: self.header, kvs: Vec::new(), more: self.more, count: self.count }
    }

    /// Appends the pairs of a response, and takes its other fields.
    fn append(&mut self, RangeResponse { header, kvs, more, count }: RangeResponse) {
        (self.header, self.more, self.count) = (header, more, count);
        let pairs = RangeResponse { kvs, ..RangeResponse::default() };
        self.kvs.reserve(pairs.encoded_len());
        pairs.encode_raw(&mut self.kvs);
    }
}

impl Message for EncodedRange {
    fn encode_raw(&self, out: &mut impl BufMut) {
        RangeResponse { header: self.header, ..RangeResponse::default() }.encode_raw(out);
        out.put_slice(&self.kvs);
        RangeResponse { header: None, ..self.without_pairs() }.encode_raw(out);
    }

    fn merge_field(
        &mut self,
        tag: u32,
        wire_type: WireType,
        bytes: &mut impl Buf,
        context: DecodeContext,
    ) -> Result<(), DecodeError> {
        let mut response = self.without_pairs();
        response.merge_field(tag, wire_type, bytes, context)?;
        self.append(response);
        Ok(())
    }

    fn encoded_len(&self) -> usize {
        self.without_pairs().encoded_len() + self.kvs.len()
    }

    fn clear(&mut self) {
        *self = Self::default();
    }
}

impl From<RangeResponse> for EncodedRange {
    fn from(response: RangeResponse) -> Self {
        let mut range = Self::default();
        range.append(response);
        range
    }
}

impl TryFrom<EncodedRange> for RangeResponse {
    type Error = DecodeError;

    fn try_from(range: EncodedRange) -> Result<Self, DecodeError> {
        let mut response = range.without_pairs();
        response.merge(Bytes::from(range.kvs))?;
        Ok(response)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::mvccpb::KeyValue;

    #[test]
    fn both_responses_have_the_same_bytes() {
        let header = Some(ResponseHeader { revision: 7, ..ResponseHeader::default() });
        let pair = KeyValue { key: "a".into(), value: vec![1; 300].into(), lease: -1, ..KeyValue::default() };
        let full = RangeResponse { header, kvs: vec![pair, KeyValue::default()], more: true, count: 3 };
        for response in [full, RangeResponse::default()] {
            let encoded = EncodedRange::from(response.clone());
            assert_eq!(encoded.encode_to_vec(), response.encode_to_vec());
            assert_eq!(encoded.encoded_len(), response.encoded_len());
            assert_eq!(EncodedRange::decode(&*response.encode_to_vec()).as_ref(), Ok(&encoded));
            assert_eq!(RangeResponse::try_from(encoded), Ok(response));
        }
    }
}
