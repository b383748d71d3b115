//! Finds the end of a JSON value and checks its syntax, while the bytes arrive.
//!
//! The scanner is a state machine that processes each byte once, even if a value arrives in many pieces. The error
//! texts are those of Go's `encoding/json`, like in etcd's gateway. Scripts show them to users.

use std::fmt::Write as _;

/// The maximum depth of nested objects and arrays.
const MAX_DEPTH: usize = 10_000;

/// The reason why a text is not JSON.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct SyntaxError(pub(super) String);

/// Scans one value.
#[derive(Debug, Default)]
pub(super) struct Scanner {
    state: ScanState,
    /// The open containers. `true` means an object, and `false` an array.
    open: Vec<bool>,
    began: bool,
}

#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
enum ScanState {
    #[default]
    Value,
    /// After `[`.
    ValueOrEnd,
    /// After `{`.
    KeyOrEnd,
    /// After `,` in an object.
    Key,
    /// After a key.
    Colon,
    /// After a value.
    Next,
    Text {
        is_key: bool,
    },
    Escape {
        is_key: bool,
    },
    Hex {
        is_key: bool,
        left: u8,
    },
    Minus,
    Zero,
    Digits,
    Point,
    Fraction,
    Exponent,
    ExponentSign,
    ExponentDigits,
    Word {
        word: &'static str,
        at: usize,
    },
}

/// The effect of a byte.
enum Step {
    On(ScanState),
    /// The value is complete with this byte.
    Last,
    /// The value was complete before this byte.
    Past,
}

impl Scanner {
    /// Scans more bytes. If the value is complete, returns how many of these bytes belong to it.
    ///
    /// # Errors
    /// If a character is not allowed. The text is that of Go.
    pub(super) fn feed(&mut self, bytes: &[u8]) -> Result<Option<usize>, SyntaxError> {
        let mut at = 0;
        while let Some(&byte) = bytes.get(at) {
            // Most bytes are inside strings.
            if let ScanState::Text { .. } = self.state {
                let plain = bytes[at..].iter().position(|b| *b == b'"' || *b == b'\\' || *b < 0x20);
                let Some(plain) = plain else { return Ok(None) };
                at += plain;
            }
            match self.step(bytes.get(at).copied().unwrap_or(byte))? {
                Step::On(state) => self.state = state,
                Step::Last => return Ok(Some(at + 1)),
                Step::Past => return Ok(Some(at)),
            }
            at += 1;
        }
        Ok(None)
    }

    /// Returns whether there was a character other than white space.
    pub(super) const fn began(&self) -> bool {
        self.began
    }

    /// Returns whether the value is complete if no more data follows. This is only possible for a number.
    pub(super) fn is_complete_number(&self) -> bool {
        self.open.is_empty()
            && matches!(
                self.state,
                ScanState::Zero | ScanState::Digits | ScanState::Fraction | ScanState::ExponentDigits
            )
    }

    fn step(&mut self, byte: u8) -> Result<Step, SyntaxError> {
        let is_space = matches!(byte, b' ' | b'\t' | b'\r' | b'\n');
        match self.state {
            ScanState::Value
            | ScanState::ValueOrEnd
            | ScanState::KeyOrEnd
            | ScanState::Key
            | ScanState::Colon
            | ScanState::Next
                if is_space =>
            {
                Ok(Step::On(self.state))
            }
            ScanState::ValueOrEnd if byte == b']' => Ok(self.close()),
            ScanState::KeyOrEnd if byte == b'}' => Ok(self.close()),
            ScanState::Value | ScanState::ValueOrEnd => self.value(byte),
            ScanState::KeyOrEnd | ScanState::Key if byte == b'"' => {
                Ok(Step::On(ScanState::Text { is_key: true }))
            }
            ScanState::KeyOrEnd | ScanState::Key => {
                Err(unexpected(byte, "looking for beginning of object key string"))
            }
            ScanState::Colon if byte == b':' => Ok(Step::On(ScanState::Value)),
            ScanState::Colon => Err(unexpected(byte, "after object key")),
            ScanState::Next => self.next(byte),
            ScanState::Text { is_key } => match byte {
                b'"' if is_key => Ok(Step::On(ScanState::Colon)),
                b'"' => Ok(self.after()),
                b'\\' => Ok(Step::On(ScanState::Escape { is_key })),
                0..0x20 => Err(unexpected(byte, "in string literal")),
                _ => Ok(Step::On(self.state)),
            },
            ScanState::Escape { is_key } => match byte {
                b'b' | b'f' | b'n' | b'r' | b't' | b'\\' | b'/' | b'"' => {
                    Ok(Step::On(ScanState::Text { is_key }))
                }
                b'u' => Ok(Step::On(ScanState::Hex { is_key, left: 4 })),
                _ => Err(unexpected(byte, "in string escape code")),
            },
            ScanState::Hex { is_key, left } if byte.is_ascii_hexdigit() => Ok(Step::On(if left == 1 {
                ScanState::Text { is_key }
            } else {
                ScanState::Hex { is_key, left: left - 1 }
            })),
            ScanState::Hex { .. } => Err(unexpected(byte, "in \\u hexadecimal character escape")),
            ScanState::Word { word, at } => self.word(word, at, byte),
            _ => self.number(byte),
        }
    }

    fn value(&mut self, byte: u8) -> Result<Step, SyntaxError> {
        self.began = true;
        let word = |word| Ok(Step::On(ScanState::Word { word, at: 1 }));
        match byte {
            b'{' => self.descend(true, ScanState::KeyOrEnd),
            b'[' => self.descend(false, ScanState::ValueOrEnd),
            b'"' => Ok(Step::On(ScanState::Text { is_key: false })),
            b'-' => Ok(Step::On(ScanState::Minus)),
            b'0' => Ok(Step::On(ScanState::Zero)),
            b'1'..=b'9' => Ok(Step::On(ScanState::Digits)),
            b't' => word("true"),
            b'f' => word("false"),
            b'n' => word("null"),
            _ => Err(unexpected(byte, "looking for beginning of value")),
        }
    }

    fn descend(&mut self, is_object: bool, state: ScanState) -> Result<Step, SyntaxError> {
        if self.open.len() >= MAX_DEPTH {
            return Err(SyntaxError("exceeded max depth".to_owned()));
        }
        self.open.push(is_object);
        Ok(Step::On(state))
    }

    fn close(&mut self) -> Step {
        self.open.pop();
        self.after()
    }

    fn after(&self) -> Step {
        if self.open.is_empty() { Step::Last } else { Step::On(ScanState::Next) }
    }

    fn next(&mut self, byte: u8) -> Result<Step, SyntaxError> {
        match (self.open.last(), byte) {
            (Some(true), b',') => Ok(Step::On(ScanState::Key)),
            (Some(true), b'}') | (Some(false), b']') => Ok(self.close()),
            (Some(false), b',') => Ok(Step::On(ScanState::Value)),
            (Some(true), _) => Err(unexpected(byte, "after object key:value pair")),
            (Some(false), _) => Err(unexpected(byte, "after array element")),
            (None, _) => Ok(Step::Past),
        }
    }

    fn word(&self, word: &'static str, at: usize, byte: u8) -> Result<Step, SyntaxError> {
        let expected = word.as_bytes()[at];
        if byte != expected {
            return Err(unexpected(
                byte,
                &format!("in literal {word} (expecting '{}')", char::from(expected)),
            ));
        }
        Ok(if at + 1 == word.len() { self.after() } else { Step::On(ScanState::Word { word, at: at + 1 }) })
    }

    /// Processes a byte after the beginning of a number. The first byte that cannot belong to the number ends it.
    fn number(&mut self, byte: u8) -> Result<Step, SyntaxError> {
        let state = match (self.state, byte) {
            (ScanState::Minus, b'0') => ScanState::Zero,
            (ScanState::Minus, b'1'..=b'9') | (ScanState::Digits, b'0'..=b'9') => ScanState::Digits,
            (ScanState::Minus, _) => return Err(unexpected(byte, "in numeric literal")),
            (ScanState::Zero | ScanState::Digits, b'.') => ScanState::Point,
            (ScanState::Point | ScanState::Fraction, b'0'..=b'9') => ScanState::Fraction,
            (ScanState::Point, _) => return Err(unexpected(byte, "after decimal point in numeric literal")),
            (ScanState::Zero | ScanState::Digits | ScanState::Fraction, b'e' | b'E') => ScanState::Exponent,
            (ScanState::Exponent, b'+' | b'-') => ScanState::ExponentSign,
            (ScanState::Exponent | ScanState::ExponentSign | ScanState::ExponentDigits, b'0'..=b'9') => {
                ScanState::ExponentDigits
            }
            (ScanState::Exponent | ScanState::ExponentSign, _) => {
                return Err(unexpected(byte, "in exponent of numeric literal"));
            }
            _ => {
                self.state = ScanState::Next;
                if self.open.is_empty() {
                    return Ok(Step::Past);
                }
                let is_space = matches!(byte, b' ' | b'\t' | b'\r' | b'\n');
                return if is_space { Ok(Step::On(ScanState::Next)) } else { self.next(byte) };
            }
        };
        Ok(Step::On(state))
    }
}

/// Checks that a text is exactly one JSON value.
///
/// # Errors
/// If it is not. The text is that of Go.
pub(super) fn check(text: &[u8]) -> Result<(), SyntaxError> {
    let mut scanner = Scanner::default();
    let end = match scanner.feed(text)? {
        Some(end) => end,
        None if scanner.is_complete_number() => text.len(),
        None => return Err(SyntaxError("unexpected end of JSON input".to_owned())),
    };
    match text[end..].iter().find(|byte| !byte.is_ascii_whitespace()) {
        None => Ok(()),
        Some(byte) => Err(unexpected(*byte, "after top-level value")),
    }
}

/// Returns Go's error text, which contains the byte as a character.
fn unexpected(byte: u8, place: &str) -> SyntaxError {
    let mut text = String::from("invalid character '");
    match byte {
        b'\'' => text.push_str("\\'"),
        b'\\' => text.push_str("\\\\"),
        b'\t' => text.push_str("\\t"),
        b'\n' => text.push_str("\\n"),
        b'\r' => text.push_str("\\r"),
        0x07 => text.push_str("\\a"),
        0x08 => text.push_str("\\b"),
        0x0b => text.push_str("\\v"),
        0x0c => text.push_str("\\f"),
        0..0x20 | 0x7f => drop(write!(text, "\\x{byte:02x}")),
        0x80..=0xa0 | 0xad => drop(write!(text, "\\u{:04x}", u32::from(byte))),
        _ => text.push(char::from(byte)),
    }
    text.push_str("' ");
    text.push_str(place);
    SyntaxError(text)
}

#[cfg(test)]
mod tests;
