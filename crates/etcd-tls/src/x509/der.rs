//! Splits DER into elements, for the names and extensions of which `x509-parser` silently drops invalid parts.

use x509_parser::asn1_rs::{Any, FromDer as _};

pub(super) const OID: u8 = 0x06;
pub(super) const SEQUENCE: u8 = 0x30;
pub(super) const SET: u8 = 0x31;

/// The first byte of an element (class, form and tag), and its content.
pub(super) type Element<'a> = (u8, &'a [u8]);

/// Returns the elements that follow each other in `bytes`, or `None` if one is invalid.
pub(super) fn elements(mut bytes: &[u8]) -> Option<Vec<Element<'_>>> {
    let mut found = Vec::new();
    while let Some(tag) = bytes.first() {
        let (rest, element) = Any::from_der(bytes).ok()?;
        found.push((*tag, element.data));
        bytes = rest;
    }
    Some(found)
}

/// Returns the elements of a sequence, or `None` if `bytes` is anything else.
pub(super) fn sequence(bytes: &[u8]) -> Option<Vec<Element<'_>>> {
    match elements(bytes)?[..] {
        [(SEQUENCE, content)] => elements(content),
        _ => None,
    }
}

/// Returns the content of an integer as a number, or `None` if it is negative or too large.
pub(super) fn count(content: &[u8]) -> Option<usize> {
    let first = content.first().filter(|first| **first < 0x80)?;
    content[1..]
        .iter()
        .try_fold(usize::from(*first), |sum, byte| sum.checked_mul(256)?.checked_add(usize::from(*byte)))
}

/// Returns the text of an `IA5String`.
pub(super) fn ascii(content: &[u8]) -> Option<&str> {
    str::from_utf8(content).ok().filter(|text| text.is_ascii())
}
