//! Header blocks without frames.

use super::super::hpack::{Malformed, Rewriter};

fn string(text: &str) -> Vec<u8> {
    super::string(text.as_bytes(), false)
}

fn rewrite(block: &[u8]) -> Result<Option<Vec<u8>>, Malformed> {
    Rewriter::default().rewrite(block)
}

#[test]
fn values_that_the_library_refuses_are_replaced() {
    let check = |value: &[u8], is_replaced: bool| {
        // Literals with incremental indexing, without indexing, and never indexed.
        for kind in [0x41, 0x01, 0x11] {
            let block = [&[0x83, kind], value, b"\x86"].concat();
            assert_eq!(rewrite(&block), Ok(is_replaced.then(|| b"\x83\x01\x01-\x86".to_vec())), "{value:x?}");
        }
    };
    for value in
        ["", "/", "http://h:1", "#initially=[http://h:1]", "a:1,b:1", "dir%2Fe.sock", "a b", "ä", "[", "a@"]
    {
        check(&string(value), true);
    }
    check(&string(&"/".repeat(70_000)), true);
    check(&super::string(b"\xff", false), true);
    // Huffman encoded: nothing, `http://`, and a backslash.
    for coded in [b"".as_slice(), b"\x9d\x29\xae\xe3\x0c\x7f", b"\xff\xfe\x1f"] {
        check(&super::string(coded, true), true);
    }
    for value in ["h", "127.0.0.1:2379", "[::1]:2379", ":2379"] {
        check(&string(value), false);
    }
    check(&super::string(b"\xf1\xe3\xc2\xe5\xf2\x3a\x6b\xa0\xab\x90\xf4\xff", true), false);
    // The static table has the empty value.
    assert_eq!(rewrite(b"\x81"), Ok(Some(b"\x01\x01-".to_vec())));
}

#[test]
fn all_encodings_of_the_name_are_recognized() {
    let value = string("http://h:1");
    let coded_name = b"\x88\xb8\x3b\x53\x39\xec\x32\x7d\x7f";
    for name in [b"\x41".as_slice(), b"\x40\x0a:authority", &[b"\x40", coded_name.as_slice()].concat()] {
        let block = [name, &value].concat();
        assert_eq!(rewrite(&block), Ok(Some(b"\x01\x01-".to_vec())), "{name:x?}");
    }
    // `:method`, and a name that only begins like `:authority`.
    for name in [b"\x42".as_slice(), b"\x40\x0b:authority2", b"\x40\x88\xb8\x3b\x53\x39\xec\x32\x7d\x3f"] {
        assert_eq!(rewrite(&[name, &value].concat()), Ok(None), "{name:x?}");
    }
}

#[test]
fn other_fields_are_copied() {
    let url = string("http://h:1");
    // Table size updates and indexes, short and long; other literals with the same value; and two
    // `:authority` literals.
    let before = [b"\x20\x3f\xe1\x1f\x82\xff\x80\x01\x44".as_slice(), &url, b"\x40\x01x", &url].concat();
    let after = [b"\x7f\x80\x02".as_slice(), &url, b"\x0f\x00\x00"].concat();
    let block = [&*before, b"\x41", &url, b"\x01", &url, &after].concat();
    let expected = [&*before, b"\x01\x01-\x01\x01-", &after].concat();
    assert_eq!(rewrite(&block), Ok(Some(expected)));
}

#[test]
fn invalid_blocks_are_reported() {
    for block in [
        b"\x41".as_slice(),
        b"\x41\x05http",
        b"\x41\x7f",
        b"\x41\x7f\x80",
        b"\x41\x7f\xff\xff\xff\xff\x7f",
        b"\xff",
        b"\xff\xff\xff\xff\xff\xff\x00",
        b"\x40\x0a:author",
        b"\x40\x0a:authority",
        b"\x3f",
        b"\x41\x0ahttp://h:1\x41",
    ] {
        assert_eq!(rewrite(block), Err(Malformed), "{block:x?}");
    }
}
