//! Invalid requests, which the server must see unchanged, and random bytes.

use proptest::prelude::{Just, Strategy, any};
use proptest::{collection, prop_assert_eq, prop_oneof, proptest};

use super::super::filter::Filter;
use super::{
    CONTINUATION, CORRECTED, DATA, END_HEADERS, HEADERS, LIMIT, OLD, PADDED, PREFACE, PRIORITY, connection,
    filtered, frame, in_chunks,
};

#[test]
fn invalid_header_blocks_are_not_changed() {
    let whole = || frame(HEADERS, END_HEADERS, OLD);
    let begun = || frame(HEADERS, 0, &OLD[..10]);
    let mut elsewhere = frame(CONTINUATION, END_HEADERS, &OLD[10..]);
    elsewhere[8] = 3;
    let cases: &[&[Vec<u8>]] = &[
        // Another frame type, another stream, or a second block begins within a block.
        &[begun(), frame(DATA, 0, b"x"), whole()],
        &[begun(), elsewhere, whole()],
        &[begun(), whole()],
        // Padding or priority is longer than the frame.
        &[frame(HEADERS, END_HEADERS | PADDED, b""), whole()],
        &[frame(HEADERS, END_HEADERS | PADDED, b"\xff\x41\x0ahttp://h:1"), whole()],
        &[frame(HEADERS, END_HEADERS | PRIORITY, b"\0\0\0\0"), whole()],
        // The block ends within a literal.
        &[frame(HEADERS, END_HEADERS, &OLD[..OLD.len() - 1]), whole()],
        // The payload is too long.
        &[frame(HEADERS, END_HEADERS, &[OLD, &[0x82; 16 << 10]].concat()), whole()],
        // A CONTINUATION frame without a block, and incomplete frames.
        &[frame(CONTINUATION, END_HEADERS, OLD), frame(HEADERS, END_HEADERS, CORRECTED)],
        &[whole()[..20].to_vec()],
        &[begun(), frame(CONTINUATION, END_HEADERS, &OLD[10..])[..9].to_vec()],
    ];
    for frames in cases {
        let input = connection(frames);
        for chunk in [1, 5, input.len()] {
            assert!(filtered(&input, chunk) == input, "{:x?}", frames[0]);
        }
    }
}

#[test]
fn nothing_is_passed_on_after_an_unparsed_block_if_the_tables_differ() {
    let whole = |block| frame(HEADERS, END_HEADERS, block);
    let too_long = [frame(HEADERS, 0, &[]), frame(CONTINUATION, 0, &[0x82; 16 << 10]).repeat(4)].concat();
    for unparsed in [whole(b"\x41\x0ahttp"), too_long] {
        let input = connection(&[whole(OLD), unparsed, whole(b"\xbe")]);
        assert_eq!(filtered(&input, 3), connection(&[whole(CORRECTED)]));
    }
}

#[test]
fn the_held_bytes_are_limited() {
    // A block that never ends: in full frames, in frames of one byte, and in empty frames.
    for payload in [16 << 10, 1, 0] {
        let mut filter = Filter::new(LIMIT);
        let mut input = [PREFACE, &frame(HEADERS, 0, &vec![0x82; payload])].concat();
        let mut output = Vec::new();
        filter.feed(&input, &mut output);
        for _ in 0..=LIMIT / (payload + 9) {
            assert!(input.len() - output.len() <= LIMIT);
            let more = frame(CONTINUATION, 0, &vec![0x82; payload]);
            filter.feed(&more, &mut output);
            input.extend(more);
        }
        assert!(filter.is_out() && output == input, "{payload}");
    }
    let mut filter = Filter::new(LIMIT);
    let mut output = Vec::new();
    filter.feed(&[PREFACE, b"\xff\xff\xff\x01\x04\0\0\0\x01"].concat(), &mut output);
    assert!(filter.is_out());
}

/// Returns a frame that is most likely invalid.
fn any_frame() -> impl Strategy<Value = Vec<u8>> {
    let kind = prop_oneof![3 => Just(HEADERS), 3 => Just(CONTINUATION), 1 => any::<u8>()];
    let block = collection::vec(
        prop_oneof![
            Just(b"\x82".to_vec()),
            Just(b"\x41".to_vec()),
            Just(b"\x41\x0ahttp://h:1".to_vec()),
            Just(OLD.to_vec()),
            collection::vec(any::<u8>(), 0..12),
        ],
        0..4,
    );
    (kind, any::<u8>(), block).prop_map(|(kind, flags, block)| frame(kind, flags, &block.concat()))
}

proptest! {
    #[test]
    fn random_bytes_are_not_changed(
        noise in collection::vec(any::<u8>(), 0..2000),
        lengths in collection::vec(1..50_usize, 1..20),
    ) {
        let input = [PREFACE, &noise].concat();
        prop_assert_eq!(in_chunks(&input, &lengths), input);
    }

    #[test]
    fn the_output_does_not_depend_on_chunks(
        frames in collection::vec(any_frame(), 0..8),
        tail in collection::vec(any::<u8>(), 0..20),
        lengths in collection::vec(1..50_usize, 1..20),
    ) {
        let input = [connection(&frames), tail].concat();
        let output = in_chunks(&input, &lengths);
        prop_assert_eq!(&output, &filtered(&input, input.len()));
    }
}
