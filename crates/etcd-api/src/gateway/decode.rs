//! Converts JSON to protobuf with the table of messages.
//!
//! It accepts the JSON of etcd 3.7's gateway, with its error texts. Field names are those of the `.proto` file or in camel
//! case. Unknown fields and unknown names of enums are ignored. A field with the value null is not set. Integers can be
//! strings, and can have a fraction or an exponent. Bytes are base64 in either alphabet, with or without padding.
//!
//! # Source
//! protobuf-go `encoding/protojson`, with the option `DiscardUnknown`.

use std::borrow::Cow;

use base64::Engine as _;
use base64::alphabet::{STANDARD, URL_SAFE};
use base64::engine::{DecodePaddingMode, GeneralPurpose, GeneralPurposeConfig};
use etcd_proto::prost::encoding::{WireType, encode_key, encode_varint};
use etcd_proto::schema::{Field, Kind, Message};

use super::scan::{self, SyntaxError};
use super::value::{ValueType, elements, members, text, value_type};

/// The maximum depth of nested messages. The protobuf decoder accepts 100.
const MAX_DEPTH: usize = 64;

/// Appends the message for a JSON value, which was already scanned.
///
/// # Errors
/// If the value does not match the message. The text is for the client.
pub(super) fn message(schema: &Message, json: &[u8], out: &mut Vec<u8>) -> Result<(), SyntaxError> {
    let whole = json.trim_ascii();
    let has_password = schema.fields.iter().any(|field| field.name == "password");
    Decoder { whole, has_password }.message(schema, whole, 0, out)
}

struct Decoder<'a> {
    /// The request. All values are parts of it, so errors can contain their position.
    whole: &'a [u8],
    /// Whether errors must not repeat values. Clients write error texts to their logs.
    has_password: bool,
}

impl Decoder<'_> {
    fn message(
        &self,
        schema: &Message,
        json: &[u8],
        depth: usize,
        out: &mut Vec<u8>,
    ) -> Result<(), SyntaxError> {
        self.expect(ValueType::Object, json)?;
        if depth >= MAX_DEPTH {
            return Err(SyntaxError(format!("more than {MAX_DEPTH} levels of nested messages")));
        }
        let (mut seen, mut chosen) = (Vec::new(), Vec::new());
        for (key, value) in members(json) {
            let name = self.text(key)?;
            let found = schema.fields.iter().find(|field| field.json_name == name || field.name == name);
            let Some(field) = found else { continue };
            if seen.contains(&field.number) {
                return Err(self.error("", key, &format!("duplicate field {}", token(key))));
            }
            seen.push(field.number);
            if value_type(value) == ValueType::Null {
                continue;
            }
            if let Some(oneof) = field.oneof {
                if chosen.contains(&oneof) {
                    let reason =
                        format!("error parsing {}, oneof {}.{oneof} is already set", token(key), schema.name);
                    return Err(self.error("", key, &reason));
                }
                chosen.push(oneof);
            }
            if field.is_repeated {
                self.expect(ValueType::Array, value)?;
                elements(value).try_for_each(|element| self.value(field, element, depth, out))?;
            } else {
                self.value(field, value, depth, out)?;
            }
        }
        Ok(())
    }

    /// Appends a value of a field. Zeros are included, because they have a meaning in a `oneof`.
    fn value(&self, field: &Field, json: &[u8], depth: usize, out: &mut Vec<u8>) -> Result<(), SyntaxError> {
        let invalid = || {
            let (kind, name) = (kind_name(field.kind), field.json_name);
            let shown = if name == "name" { token(json) } else { self.shown(json) };
            self.error("", json, &format!("invalid value for {kind} field {name}: {shown}"))
        };
        match (field.kind, value_type(json)) {
            (Kind::Message(schema), _) => {
                let mut inner = Vec::new();
                self.message(schema, json, depth + 1, &mut inner)?;
                delimited(field.number, &inner, out);
            }
            (Kind::String, ValueType::Text) => delimited(field.number, self.text(json)?.as_bytes(), out),
            (Kind::Bytes, ValueType::Text) => {
                delimited(field.number, &base64(&self.text(json)?).ok_or_else(invalid)?, out);
            }
            (Kind::Bool, ValueType::Bool) => varint(field.number, u64::from(json == b"true"), out),
            (Kind::Enum(known), ValueType::Text) => {
                let name = self.text(json)?;
                if let Some((number, _)) = known.values.iter().find(|(_, known)| *known == name) {
                    varint(field.number, i64::from(*number) as u64, out);
                }
            }
            (kind, ValueType::Text) => {
                let digits = self.text(json)?;
                let is_number = digits.trim() == digits && scan::check(digits.as_bytes()).is_ok();
                let number = is_number.then(|| integer(kind, digits.as_bytes())).flatten();
                varint(field.number, number.ok_or_else(invalid)?, out);
            }
            (kind, ValueType::Number) => varint(field.number, integer(kind, json).ok_or_else(invalid)?, out),
            _ => return Err(invalid()),
        }
        Ok(())
    }

    fn text<'a>(&self, string: &'a [u8]) -> Result<Cow<'a, str>, SyntaxError> {
        text(string).ok_or_else(|| self.error("syntax error ", string, "invalid UTF-8 in string"))
    }

    fn expect(&self, expected: ValueType, json: &[u8]) -> Result<(), SyntaxError> {
        if value_type(json) == expected {
            return Ok(());
        }
        Err(self.error("syntax error ", json, &format!("unexpected token {}", self.shown(json))))
    }

    fn shown<'a>(&self, json: &'a [u8]) -> Cow<'a, str> {
        if self.has_password { "***".into() } else { token(json) }
    }

    /// Returns an error with the line and the column of `part`.
    fn error(&self, kind: &str, part: &[u8], reason: &str) -> SyntaxError {
        let offset = part.as_ptr().addr().saturating_sub(self.whole.as_ptr().addr());
        let before = String::from_utf8_lossy(self.whole.get(..offset).unwrap_or_default());
        let line = before.matches('\n').count() + 1;
        let column = before.chars().rev().take_while(|letter| *letter != '\n').count() + 1;
        SyntaxError(format!("proto: {kind}(line {line}:{column}): {reason}"))
    }
}

/// Returns a value for an error text. Of an array or an object, this is only the bracket.
fn token(json: &[u8]) -> Cow<'_, str> {
    let is_container = matches!(value_type(json), ValueType::Object | ValueType::Array);
    String::from_utf8_lossy(if is_container { &json[..1] } else { json })
}

const fn kind_name(kind: Kind) -> &'static str {
    match kind {
        Kind::Bool => "bool",
        Kind::Int32 => "int32",
        Kind::Int64 => "int64",
        Kind::Uint32 => "uint32",
        Kind::Uint64 => "uint64",
        Kind::String => "string",
        Kind::Bytes => "bytes",
        Kind::Enum(_) => "enum",
        Kind::Message(_) => "message",
    }
}

fn varint(field: u32, value: u64, out: &mut Vec<u8>) {
    encode_key(field, WireType::Varint, out);
    encode_varint(value, out);
}

fn delimited(field: u32, bytes: &[u8], out: &mut Vec<u8>) {
    encode_key(field, WireType::LengthDelimited, out);
    encode_varint(bytes.len() as u64, out);
    out.extend_from_slice(bytes);
}

/// Returns the varint for a scanned value. Returns `None` if it is not a whole number in the range of `kind`.
fn integer(kind: Kind, json: &[u8]) -> Option<u64> {
    let number = whole_number(std::str::from_utf8(json).ok()?)?;
    let fits = match kind {
        Kind::Int32 | Kind::Enum(_) => i32::try_from(number).is_ok(),
        Kind::Int64 => i64::try_from(number).is_ok(),
        Kind::Uint32 => u32::try_from(number).is_ok(),
        Kind::Uint64 => u64::try_from(number).is_ok(),
        Kind::Bool | Kind::String | Kind::Bytes | Kind::Message(_) => false,
    };
    fits.then_some(number as u64)
}

/// Returns the exact value of a number such as `30.0` or `1e2`. A float would round large ids.
fn whole_number(text: &str) -> Option<i128> {
    if let Ok(number) = text.parse() {
        return Some(number);
    }
    let (mantissa, exponent) = text.split_once(['e', 'E']).unwrap_or((text, "0"));
    let (whole, fraction) = mantissa.split_once('.').unwrap_or((mantissa, ""));
    let all = format!("{whole}{fraction}");
    let digits = all.trim_end_matches('0');
    if matches!(digits, "" | "-") {
        return Some(0);
    }
    let zeros = (all.len() - digits.len()) as i64 - fraction.len() as i64;
    let power = u32::try_from(i64::from(exponent.parse::<i32>().ok()?) + zeros).ok()?;
    digits.parse::<i128>().ok()?.checked_mul(10_i128.checked_pow(power)?)
}

/// Decodes base64. Line breaks are ignored.
fn base64(text: &str) -> Option<Vec<u8>> {
    const CONFIG: GeneralPurposeConfig = GeneralPurposeConfig::new().with_decode_allow_trailing_bits(true);
    const UNPADDED: GeneralPurposeConfig = CONFIG.with_decode_padding_mode(DecodePaddingMode::RequireNone);
    static PLAIN: GeneralPurpose = GeneralPurpose::new(&STANDARD, CONFIG);
    PLAIN.decode(text).ok().or_else(|| {
        let alphabet = if text.contains(['-', '_']) { &URL_SAFE } else { &STANDARD };
        let engine = GeneralPurpose::new(alphabet, if text.contains('=') { CONFIG } else { UNPADDED });
        engine.decode(text.replace(['\r', '\n'], "")).ok()
    })
}

#[cfg(test)]
mod tests;
