//! Splits lines of `txn` and of `watch --interactive` into words.

use bytes::Bytes;
use etcd_cli::go;

/// A quoted word is invalid.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("invalid quoted string")]
pub(crate) struct Unclosed;

/// Splits a line into words. Double quotes support escape sequences; single quotes do not.
pub(crate) fn words(line: &[u8]) -> Result<Vec<Bytes>, Unclosed> {
    let mut words = Vec::new();
    let mut rest = line.trim_ascii_start();
    while let Some(first) = rest.first() {
        let (word, after) = match first {
            b'"' => go::unquote(rest).ok_or(Unclosed)?,
            b'\'' => {
                let end = rest[1..].iter().position(|byte| *byte == b'\'').ok_or(Unclosed)?;
                (rest[1..=end].to_vec(), &rest[end + 2..])
            }
            _ => {
                let end = rest.iter().position(u8::is_ascii_whitespace).unwrap_or(rest.len());
                (rest[..end].to_vec(), &rest[end..])
            }
        };
        words.push(word.into());
        rest = after.trim_ascii_start();
    }
    Ok(words)
}
