//! Splits JSON that was already scanned.

use std::borrow::Cow;

/// The type of a value. Its first byte determines it.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum ValueType {
    Object,
    Array,
    Text,
    Bool,
    Null,
    Number,
}

/// Returns the type of a value. There must be no space before the value.
pub(super) fn value_type(value: &[u8]) -> ValueType {
    match value.first() {
        Some(b'{') => ValueType::Object,
        Some(b'[') => ValueType::Array,
        Some(b'"') => ValueType::Text,
        Some(b't' | b'f') => ValueType::Bool,
        Some(b'n') => ValueType::Null,
        _ => ValueType::Number,
    }
}

/// Returns the elements of an array, without the spaces around them.
pub(super) fn elements(array: &[u8]) -> impl Iterator<Item = &[u8]> {
    Items { text: array, at: 1 }
}

/// Returns the keys, with their quotes, and the values of an object, in their original order.
pub(super) fn members(object: &[u8]) -> impl Iterator<Item = (&[u8], &[u8])> {
    let mut items = Items { text: object, at: 1 };
    std::iter::from_fn(move || Some((items.next()?, items.next()?)))
}

/// Returns the text of a string. Returns `None` if it is not valid Unicode.
pub(super) fn text(string: &[u8]) -> Option<Cow<'_, str>> {
    let inner = string.get(1..string.len() - 1).unwrap_or_default();
    if !inner.contains(&b'\\') {
        return std::str::from_utf8(inner).ok().map(Cow::Borrowed);
    }
    let mut plain = Vec::with_capacity(inner.len());
    let mut at = 0;
    while let Some(&byte) = inner.get(at) {
        at += 1;
        if byte != b'\\' {
            plain.push(byte);
            continue;
        }
        let escape = inner.get(at).copied().unwrap_or_default();
        at += 1;
        if escape == b'u' {
            let (letter, used) = letter(&inner[at.min(inner.len())..])?;
            at += used;
            plain.extend_from_slice(letter.encode_utf8(&mut [0; 4]).as_bytes());
        } else {
            plain.push(match escape {
                b'b' => 0x08,
                b'f' => 0x0c,
                b'n' => b'\n',
                b'r' => b'\r',
                b't' => b'\t',
                same => same,
            });
        }
    }
    String::from_utf8(plain).ok().map(Cow::Owned)
}

/// Returns the character of `hhhh` or `hhhh\uhhhh`, and the number of bytes that it takes.
fn letter(digits: &[u8]) -> Option<(char, usize)> {
    let first = unit(digits)?;
    if let Some(plain) = char::from_u32(u32::from(first)) {
        return Some((plain, 4));
    }
    let second = unit(digits.get(4..)?.strip_prefix(b"\\u")?)?;
    Some((char::decode_utf16([first, second]).next()?.ok()?, 10))
}

fn unit(digits: &[u8]) -> Option<u16> {
    let digits = std::str::from_utf8(digits.get(..4)?).ok()?;
    u16::from_str_radix(digits, 16).ok()
}

/// Iterates over the items between separators.
struct Items<'a> {
    text: &'a [u8],
    at: usize,
}

impl<'a> Iterator for Items<'a> {
    type Item = &'a [u8];

    fn next(&mut self) -> Option<&'a [u8]> {
        while self
            .text
            .get(self.at)
            .is_some_and(|byte| matches!(byte, b' ' | b'\t' | b'\r' | b'\n' | b',' | b':'))
        {
            self.at += 1;
        }
        let from = self.at;
        let end = end(self.text, from);
        self.at = end;
        (end > from).then(|| &self.text[from..end])
    }
}

/// Returns the end of the value that starts at `from`. Returns `from` if a container ends there.
fn end(text: &[u8], from: usize) -> usize {
    let mut depth = 0_usize;
    let mut at = from;
    while let Some(&byte) = text.get(at) {
        match byte {
            b'"' => at = string_end(text, at),
            b'{' | b'[' => {
                depth += 1;
                at += 1;
            }
            b'}' | b']' if depth == 0 => return at,
            b'}' | b']' => {
                depth -= 1;
                at += 1;
            }
            b' ' | b'\t' | b'\r' | b'\n' | b',' | b':' if depth == 0 => return at,
            _ => {
                at += 1;
                continue;
            }
        }
        if depth == 0 {
            return at;
        }
    }
    at
}

fn string_end(text: &[u8], from: usize) -> usize {
    let mut at = from + 1;
    while let Some(&byte) = text.get(at) {
        match byte {
            b'"' => return at + 1,
            b'\\' => at += 2,
            _ => at += 1,
        }
    }
    text.len()
}

#[cfg(test)]
mod tests {
    use super::{elements, members, text};

    #[test]
    fn containers_are_taken_apart() {
        let object = br#"{ "a" : 1 , "b\n":[1,{"c":"]}"}], "d":"x\"y" , "e": { } }"#;
        let found: Vec<_> = members(object).collect();
        let expected: [(&str, &[u8]); 4] =
            [("a", b"1"), ("b\n", br#"[1,{"c":"]}"}]"#), ("d", br#""x\"y""#), ("e", b"{ }")];
        assert_eq!(found.len(), expected.len());
        for ((key, value), (expected_key, expected_value)) in found.into_iter().zip(expected) {
            assert_eq!((text(key).expect("a text").as_ref(), value), (expected_key, expected_value));
        }
        let array: Vec<&[u8]> = elements(b"[ 1 ,[], \"a,b\" ,null ]").collect();
        assert_eq!(array, [&b"1"[..], b"[]", b"\"a,b\"", b"null"]);
        assert_eq!(elements(b"[ ]").count(), 0);
        assert_eq!(members(b"{}").count(), 0);
    }

    #[test]
    fn texts_are_unescaped() {
        for (json, expected) in [
            (&br#""plain""#[..], "plain"),
            (br#""\"\\\/\b\f\n\r\t""#, "\"\\/\u{8}\u{c}\n\r\t"),
            (br#""\u00e4\ud83d\ude00!""#, "\u{e4}\u{1f600}!"),
        ] {
            assert_eq!(text(json).as_deref(), Some(expected));
        }
        for invalid in [&br#""\ud83d!""#[..], b"\"\xff\""] {
            assert_eq!(text(invalid), None);
        }
    }
}
