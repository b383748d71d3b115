//! Converts protobuf to JSON with the table of messages.
//!
//! The JSON is the same as that of etcd's gateway. Field names are those of the `.proto` file, in the order of their
//! numbers. Zeros are omitted, 64-bit numbers are strings, enums are names, and bytes are base64.

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use bytes::{Buf as _, Bytes};
use etcd_proto::prost::DecodeError;
use etcd_proto::prost::encoding::{DecodeContext, WireType, decode_key, decode_varint, skip_field};
use etcd_proto::schema::{Field, Kind, Message};

/// The response does not match the table of messages.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) struct Malformed;

impl From<DecodeError> for Malformed {
    fn from(_: DecodeError) -> Self {
        Self
    }
}

/// Appends the message in `wire` as JSON.
///
/// The values of a repeated field must be next to each other in `wire`. All encoders in this process ensure this.
///
/// # Errors
/// If `wire` is not a valid message.
pub(super) fn message(schema: &Message, wire: Bytes, out: &mut Vec<u8>) -> Result<(), Malformed> {
    let mut fields = Fields::new(schema);
    fields.append(wire, out)?;
    fields.end(out);
    Ok(())
}

/// Writes the JSON of a message, field by field.
pub(super) struct Fields<'a> {
    schema: &'a Message,
    /// The repeated field whose array is not closed yet.
    list: Option<u32>,
    has_begun: bool,
}

impl<'a> Fields<'a> {
    pub(super) fn new(schema: &'a Message) -> Self {
        Self { schema, list: None, has_begun: false }
    }

    /// Appends complete fields.
    ///
    /// # Errors
    /// If `wire` does not contain valid fields.
    pub(super) fn append(&mut self, mut wire: Bytes, out: &mut Vec<u8>) -> Result<(), Malformed> {
        while wire.has_remaining() {
            let (number, wire_type) = decode_key(&mut wire)?;
            match self.schema.fields.iter().find(|field| field.number == number) {
                Some(field) => {
                    self.begin(field, out);
                    one_or_packed(field, wire_type, &mut wire, out)?;
                }
                None => skip_field(wire_type, number, &mut wire, DecodeContext::default())?,
            }
        }
        Ok(())
    }

    /// Writes the characters before a value: separators, brackets and the field name.
    fn begin(&mut self, field: &Field, out: &mut Vec<u8>) {
        if self.list == Some(field.number) {
            out.push(b',');
            return;
        }
        if self.list.take().is_some() {
            out.push(b']');
        }
        out.push(if self.has_begun { b',' } else { b'{' });
        self.has_begun = true;
        string(field.name, out);
        out.push(b':');
        if field.is_repeated {
            out.push(b'[');
            self.list = Some(field.number);
        }
    }

    /// Appends the end of the message.
    pub(super) fn end(self, out: &mut Vec<u8>) {
        if self.list.is_some() {
            out.push(b']');
        }
        if !self.has_begun {
            out.push(b'{');
        }
        out.push(b'}');
    }
}

/// Returns the number of bytes at the beginning of `wire` that are complete fields.
///
/// # Errors
/// If the data is not a valid field.
pub(super) fn whole_fields(wire: &[u8]) -> Result<usize, Malformed> {
    let mut rest = wire;
    loop {
        let end = wire.len() - rest.len();
        // A key and a length have at most ten bytes each.
        let is_cut = rest.len() < 20;
        let length = match decode_key(&mut rest) {
            Ok((_, WireType::LengthDelimited)) => decode_varint(&mut rest),
            Ok((_, WireType::Varint)) => decode_varint(&mut rest).map(|_| 0),
            Ok(_) => return Err(Malformed),
            Err(error) => Err(error),
        };
        match length {
            Ok(length) => match usize::try_from(length).ok().and_then(|length| rest.get(length..)) {
                Some(next) => rest = next,
                None => return Ok(end),
            },
            Err(_) if is_cut => return Ok(end),
            Err(_) => return Err(Malformed),
        }
    }
}

fn one_or_packed(
    field: &Field,
    wire_type: WireType,
    wire: &mut Bytes,
    out: &mut Vec<u8>,
) -> Result<(), Malformed> {
    let is_delimited = matches!(field.kind, Kind::String | Kind::Bytes | Kind::Message(_));
    match (wire_type, is_delimited) {
        (WireType::LengthDelimited, true) => one(field.kind, delimited(wire)?, out),
        (WireType::LengthDelimited, false) if field.is_repeated => {
            let mut packed = delimited(wire)?;
            let mut separator: &[u8] = b"";
            while packed.has_remaining() {
                out.extend_from_slice(separator);
                scalar(field.kind, decode_varint(&mut packed)?, out);
                separator = b",";
            }
            Ok(())
        }
        (WireType::Varint, false) => {
            scalar(field.kind, decode_varint(wire)?, out);
            Ok(())
        }
        _ => Err(Malformed),
    }
}

fn delimited(wire: &mut Bytes) -> Result<Bytes, Malformed> {
    let length = usize::try_from(decode_varint(wire)?).ok().filter(|length| *length <= wire.len());
    Ok(wire.split_to(length.ok_or(Malformed)?))
}

fn one(kind: Kind, content: Bytes, out: &mut Vec<u8>) -> Result<(), Malformed> {
    match kind {
        Kind::Message(schema) => message(schema, content, out)?,
        Kind::Bytes => {
            out.push(b'"');
            let from = out.len();
            out.resize(from + content.len().div_ceil(3) * 4, 0);
            // The slice has the exact size, so this cannot fail.
            let _size = STANDARD.encode_slice(&content, &mut out[from..]);
            out.push(b'"');
        }
        _ => string(std::str::from_utf8(&content).map_err(|_| Malformed)?, out),
    }
    Ok(())
}

fn scalar(kind: Kind, value: u64, out: &mut Vec<u8>) {
    let text = match kind {
        Kind::Bool => (value != 0).to_string(),
        Kind::Int32 => (value as i32).to_string(),
        Kind::Uint32 => (value as u32).to_string(),
        Kind::Int64 => format!("\"{}\"", value as i64),
        Kind::Enum(values) => {
            let number = value as i32;
            match values.values.iter().find(|(known, _)| *known == number) {
                Some((_, name)) => format!("\"{name}\""),
                None => number.to_string(),
            }
        }
        _ => format!("\"{value}\""),
    };
    out.extend_from_slice(text.as_bytes());
}

/// Appends a string in the format of Go's `protojson`.
pub(super) fn string(text: &str, out: &mut Vec<u8>) {
    out.push(b'"');
    for letter in text.chars() {
        match letter {
            '"' => out.extend_from_slice(b"\\\""),
            '\\' => out.extend_from_slice(b"\\\\"),
            '\n' => out.extend_from_slice(b"\\n"),
            '\r' => out.extend_from_slice(b"\\r"),
            '\t' => out.extend_from_slice(b"\\t"),
            '\u{8}' => out.extend_from_slice(b"\\b"),
            '\u{c}' => out.extend_from_slice(b"\\f"),
            '\0'..='\u{1f}' => {
                out.extend_from_slice(format!("\\u{:04x}", u32::from(letter)).as_bytes());
            }
            plain => out.extend_from_slice(plain.encode_utf8(&mut [0; 4]).as_bytes()),
        }
    }
    out.push(b'"');
}

#[cfg(test)]
mod tests;
