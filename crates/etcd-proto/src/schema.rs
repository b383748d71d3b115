//! A table of the client API's messages and their fields, for conversions to other formats, such as JSON.
//!
//! Generated from the same `.proto` files as the messages themselves. It only contains the messages that the
//! services use.
//!
//! ```
//! use etcd_proto::schema::{Kind, METHODS};
//!
//! let range = METHODS.iter().find(|method| method.path == "/etcdserverpb.KV/Range").expect("a method of etcd");
//! let limit = range.request.fields.iter().find(|field| field.name == "limit").expect("a field of it");
//! assert!(matches!(limit.kind, Kind::Int64));
//! ```

/// A gRPC method.
#[derive(Debug)]
pub struct Method {
    /// The path of the call: `/etcdserverpb.KV/Range`.
    pub path: &'static str,
    /// The request message.
    pub request: &'static Message,
    /// The response message.
    pub response: &'static Message,
    /// Whether the requests are a stream.
    pub streams_requests: bool,
    /// Whether the responses are a stream.
    pub streams_responses: bool,
}

/// A message.
#[derive(Debug)]
pub struct Message {
    /// The name with its package: `etcdserverpb.RangeRequest`.
    pub name: &'static str,
    /// The fields, sorted by number.
    pub fields: &'static [Field],
}

/// A field of a message. Members of a `oneof` are listed as normal fields.
#[derive(Debug)]
pub struct Field {
    /// The field number in the encoded message.
    pub number: u32,
    /// The name in the `.proto` file: `range_end`.
    pub name: &'static str,
    /// The name in JSON: `rangeEnd`.
    pub json_name: &'static str,
    /// The kind of its value.
    pub kind: Kind,
    /// Whether the field is a list.
    pub is_repeated: bool,
    /// The name of the `oneof` that the field is a member of.
    pub oneof: Option<&'static str>,
}

/// The kind of a field's value.
#[derive(Debug, Clone, Copy)]
#[expect(missing_docs, reason = "protobuf's own names")]
pub enum Kind {
    Bool,
    Int32,
    Int64,
    Uint32,
    Uint64,
    String,
    Bytes,
    Enum(&'static Enum),
    Message(&'static Message),
}

/// An enumeration.
#[derive(Debug)]
pub struct Enum {
    /// Numbers and names, in the order of the `.proto` file.
    pub values: &'static [(i32, &'static str)],
}

include!("generated/schema.rs");
