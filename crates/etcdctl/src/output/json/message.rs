//! Converts responses to JSON, based on the table of messages: field names as in the `.proto` file, numbers
//! for numbers and enums, base64 for bytes, and no empty fields.

use bytes::{Buf as _, Bytes};
use etcd_proto::etcdserverpb::ResponseHeader;
use etcd_proto::mvccpb::Event;
use etcd_proto::prost::Message;
use etcd_proto::prost::encoding::{WireType, decode_key, decode_varint};
use etcd_proto::schema::{self, Kind, METHODS};

use super::Json;

/// Converts the response of the call `path`.
pub(super) fn message(path: &str, response: &impl Message) -> Json {
    decode(path, response.encode_to_vec())
}

/// Converts a response from its protobuf bytes.
pub(super) fn decode(path: &str, response: Vec<u8>) -> Json {
    let method = METHODS.iter().find(|method| method.path == path).expect("a call of the table");
    object(method.response, response)
}

/// The fields of a response's header.
pub(super) fn header(header: Option<&ResponseHeader>) -> Vec<(&'static str, Json)> {
    match header.map(|header| object(part("header"), header.encode_to_vec())) {
        Some(Json::Object(fields)) => fields,
        _ => Vec::new(),
    }
}

/// Converts an event of a watcher.
pub(super) fn event(event: &Event) -> Json {
    object(part("events"), event.encode_to_vec())
}

/// Returns the schema of a field in a watch response.
fn part(name: &str) -> &'static schema::Message {
    let watch = METHODS.iter().find(|method| method.path == "/etcdserverpb.Watch/Watch");
    let field = watch.and_then(|watch| watch.response.fields.iter().find(|field| field.name == name));
    match field.map(|field| field.kind) {
        Some(Kind::Message(schema)) => schema,
        _ => panic!("a watch has {name}"),
    }
}

fn object(schema: &'static schema::Message, bytes: Vec<u8>) -> Json {
    fields(schema, bytes.into()).expect("the encoder and the table are generated from the same files")
}

/// Returns `None` if `wire` is not a valid message.
fn fields(schema: &'static schema::Message, mut wire: Bytes) -> Option<Json> {
    let mut fields: Vec<(&'static str, Json)> = Vec::new();
    while wire.has_remaining() {
        let (number, wire_type) = decode_key(&mut wire).ok()?;
        let field = schema.fields.iter().find(|field| field.number == number)?;
        let value = if wire_type == WireType::LengthDelimited {
            let length = usize::try_from(decode_varint(&mut wire).ok()?).ok()?;
            if length > wire.len() {
                return None;
            }
            delimited(field.kind, wire.split_to(length))?
        } else {
            scalar(field.kind, decode_varint(&mut wire).ok()?)
        };
        match fields.last_mut() {
            // The items of a list are adjacent.
            Some((name, Json::List(items))) if field.is_repeated && *name == field.name => items.push(value),
            _ if field.is_repeated => fields.push((field.name, Json::List(vec![value]))),
            _ => fields.push((field.name, value)),
        }
    }
    let object = Json::Object(fields);
    // Go has a separate structure for each `oneof`.
    Some(if schema.name == "etcdserverpb.ResponseOp" { Json::object([("Response", object)]) } else { object })
}

fn delimited(kind: Kind, content: Bytes) -> Option<Json> {
    Some(match kind {
        Kind::Message(schema) => fields(schema, content)?,
        Kind::String => Json::text(&String::from_utf8_lossy(&content)),
        _ => Json::bytes(&content),
    })
}

fn scalar(kind: Kind, value: u64) -> Json {
    match kind {
        Kind::Bool => Json::Bool(value != 0),
        Kind::Int32 | Kind::Int64 | Kind::Enum(_) => Json::number(value as i64),
        _ => Json::number(value),
    }
}
