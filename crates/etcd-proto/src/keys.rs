//! Ranges of keys, as requests name them with `key` and `range_end`.

use bytes::Bytes;

/// The range end of an open range.
pub const OPEN_END: Bytes = Bytes::from_static(b"\0");

/// Returns the first key after all keys that begin with `prefix`, or [`OPEN_END`] if there is none.
pub fn prefix_end(prefix: &[u8]) -> Bytes {
    match prefix.iter().rposition(|byte| *byte < 0xff) {
        Some(last) => {
            let mut end = prefix[..=last].to_vec();
            end[last] += 1;
            end.into()
        }
        None => OPEN_END,
    }
}

/// Returns key and range end for all keys that begin with `prefix`. An empty prefix means all keys.
pub fn prefix_range(prefix: Bytes) -> (Bytes, Bytes) {
    if prefix.is_empty() {
        return (OPEN_END, OPEN_END);
    }
    let end = prefix_end(&prefix);
    (prefix, end)
}

/// Returns key and range end for `key` and all keys after it.
pub fn range_from(key: Bytes) -> (Bytes, Bytes) {
    (if key.is_empty() { OPEN_END } else { key }, OPEN_END)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_end_of_a_prefix_is_the_next_key() {
        for (prefix, end) in [(&b"a"[..], &b"b"[..]), (b"a\xff", b"b"), (b"\xff\xff", b"\0"), (b"", b"\0")] {
            assert_eq!(prefix_end(prefix), end);
        }
        assert_eq!(prefix_range(Bytes::new()), (OPEN_END, OPEN_END));
        assert_eq!(range_from("a".into()), ("a".into(), OPEN_END));
    }
}
