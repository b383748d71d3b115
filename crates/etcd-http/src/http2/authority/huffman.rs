//! The Huffman code of HPACK, for the characters of a URL.

/// Code lengths in bits, each with its symbols in the order of their codes. The code is canonical, so this
/// table defines it. Longer codes are omitted: no URL has their bytes.
///
/// # Source
/// RFC 7541, appendix B.
const CODE: [(usize, &[u8]); 10] = [
    (5, b"012aceiost"),
    (6, b" %-./3456789=A_bdfghlmnpru"),
    (7, b":BCDEFGHIJKLMNOPQRSTUVWYjkqvwxyz"),
    (8, b"&*,;XZ"),
    (10, b"!\"()?"),
    (11, b"'+|"),
    (12, b"#>"),
    (13, b"\0$@[]~"),
    (14, b"^}"),
    (15, b"<`{"),
];

const LONGEST: usize = CODE[CODE.len() - 1].0;

/// Decodes a string. Returns `None` if it is invalid or has a byte that is not allowed in URLs.
pub(super) fn decode(coded: &[u8]) -> Option<Vec<u8>> {
    let mut text = Vec::with_capacity(coded.len() * 8 / 5);
    let end = coded.len() * 8;
    let mut at = 0;
    loop {
        let window = window(coded, at);
        match symbol(window) {
            Some((symbol, length)) if at + length <= end => {
                text.push(symbol);
                at += length;
            }
            Some(_) => return None,
            // The last byte is padded with ones. The window is filled with ones as well.
            None => return (end - at < 8 && window == (1 << LONGEST) - 1).then_some(text),
        }
    }
}

/// Returns the next bits, starting at `at`, as many as the longest code has. After the end all bits are 1.
fn window(coded: &[u8], at: usize) -> u32 {
    let byte = |number| coded.get(at / 8 + number).copied().unwrap_or(0xff);
    let bits = u32::from_be_bytes([0, byte(0), byte(1), byte(2)]);
    bits >> (24 - LONGEST - at % 8) & ((1 << LONGEST) - 1)
}

/// Returns the symbol at the beginning of a window, and the length of its code.
fn symbol(window: u32) -> Option<(u8, usize)> {
    let (mut first, mut reached) = (0, CODE[0].0);
    for (length, symbols) in CODE {
        // Codes of the same length are consecutive, and the codes of the next length follow them.
        first <<= length - reached;
        let symbol_index = (window >> (LONGEST - length)).checked_sub(first)? as usize;
        if let Some(symbol) = symbols.get(symbol_index) {
            return Some((*symbol, length));
        }
        first += symbols.len() as u32;
        reached = length;
    }
    None
}
