//! Quoted texts.

use std::fmt;

/// A text that is displayed like `%q`.
#[derive(Debug, Clone, Copy)]
pub struct Quoted<'a>(pub &'a str);

impl fmt::Display for Quoted<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&quote(self.0.as_bytes()))
    }
}

/// A list of texts that is displayed like `%q`: `["a" "b"]`.
#[derive(Debug, Clone, Copy)]
pub struct QuotedList<'a>(pub &'a [String]);

impl fmt::Display for QuotedList<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let quoted: Vec<String> = self.0.iter().map(|text| quote(text.as_bytes())).collect();
        write!(f, "[{}]", quoted.join(" "))
    }
}

/// Quotes bytes with the escapes of `%q`.
pub fn quote(bytes: &[u8]) -> String {
    let mut quoted = String::from("\"");
    for chunk in bytes.utf8_chunks() {
        for letter in chunk.valid().chars() {
            match letter {
                '"' => quoted += "\\\"",
                '\\' => quoted += "\\\\",
                '\x07' => quoted += "\\a",
                '\x08' => quoted += "\\b",
                '\x0c' => quoted += "\\f",
                '\n' => quoted += "\\n",
                '\r' => quoted += "\\r",
                '\t' => quoted += "\\t",
                '\x0b' => quoted += "\\v",
                letter if letter.is_ascii_control() => quoted += &format!("\\x{:02x}", u32::from(letter)),
                letter if is_printable(letter) => quoted.push(letter),
                letter if u32::from(letter) <= 0xffff => quoted += &format!("\\u{:04x}", u32::from(letter)),
                letter => quoted += &format!("\\U{:08x}", u32::from(letter)),
            }
        }
        for byte in chunk.invalid() {
            quoted += &format!("\\x{byte:02x}");
        }
    }
    quoted.push('"');
    quoted
}

/// Returns whether a character is visible. Combining marks are tested after another letter.
fn is_printable(letter: char) -> bool {
    letter.is_ascii() || !format!("a{letter}").escape_debug().skip(1).any(|escaped| escaped == '\\')
}

/// Parses the quoted text with Go's escapes at the beginning of `text`. Also returns the rest of `text`.
/// Returns `None` if there is no valid quoted text.
pub fn unquote(text: &[u8]) -> Option<(Vec<u8>, &[u8])> {
    let mut rest = text.strip_prefix(b"\"")?;
    let mut plain = Vec::new();
    loop {
        let (&byte, after) = rest.split_first()?;
        rest = after;
        match byte {
            b'"' => return Some((plain, rest)),
            b'\n' => return None,
            b'\\' => rest = unescape(rest, &mut plain)?,
            byte => plain.push(byte),
        }
    }
}

/// Appends the character of an escape sequence. `text` begins after the backslash. Returns the rest of it.
fn unescape<'a>(text: &'a [u8], plain: &mut Vec<u8>) -> Option<&'a [u8]> {
    let (&kind, rest) = text.split_first()?;
    let number = |digits: &'a [u8], count: usize, base: u32| -> Option<(u32, &'a [u8])> {
        let (digits, rest) = digits.split_at_checked(count)?;
        let number = u32::from_str_radix(std::str::from_utf8(digits).ok()?, base).ok()?;
        Some((number, rest))
    };
    let (length, base) = match kind {
        b'x' => (2, 16),
        b'u' => (4, 16),
        b'U' => (8, 16),
        b'0'..=b'7' => (3, 8),
        kind => {
            let escapes = [b'a', b'b', b'f', b'n', b'r', b't', b'v', b'\\', b'"'];
            let meanings = *b"\x07\x08\x0c\n\r\t\x0b\\\"";
            let at = escapes.iter().position(|escape| *escape == kind)?;
            plain.push(meanings[at]);
            return Some(rest);
        }
    };
    let (number, rest) = number(if base == 8 { text } else { rest }, length, base)?;
    if length <= 3 {
        plain.push(u8::try_from(number).ok()?);
    } else {
        plain.extend_from_slice(char::from_u32(number)?.encode_utf8(&mut [0; 4]).as_bytes());
    }
    Some(rest)
}
