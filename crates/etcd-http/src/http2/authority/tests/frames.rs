//! Header blocks in different frames, split at every position.

use super::super::block::MAX_PAYLOAD;
use super::super::filter::Filter;
use super::{
    CONTINUATION, CORRECTED, DATA, END_HEADERS, END_STREAM, HEADERS, LIMIT, OLD, PADDED, PREFACE, PRIORITY,
    SETTINGS, connection, filtered, frame, pass,
};

/// Checks the output for all chunk sizes, and for all ways to split the input in two.
fn check(frames: &[Vec<u8>], expected: &[Vec<u8>]) {
    let (input, expected) = (connection(frames), connection(expected));
    let at_once = filtered(&input, input.len());
    assert!(at_once == expected, "{at_once:x?}\n{expected:x?}");
    for chunk in 1..input.len().min(300) {
        assert!(filtered(&input, chunk) == expected, "chunks of {chunk}");
    }
    for cut in 0..input.len().min(300) {
        let mut filter = Filter::new(LIMIT);
        let mut output = Vec::new();
        pass(&mut filter, &input[..cut], &mut output);
        pass(&mut filter, &input[cut..], &mut output);
        assert!(output == expected, "split at {cut}");
    }
}

fn headers(block: &[u8]) -> Vec<u8> {
    frame(HEADERS, END_HEADERS, block)
}

#[test]
fn the_url_of_etcdctl_is_replaced() {
    check(&[headers(OLD)], &[headers(CORRECTED)]);
}

#[test]
fn later_blocks_are_rewritten() {
    let body = frame(DATA, END_STREAM, &[7; 40]);
    let frames =
        |block, indexed| [headers(CORRECTED), headers(block), body.clone(), headers(indexed), headers(block)];
    // The authority and the path from the table.
    check(&frames(OLD, b"\x83\xbe\xbf"), &frames(CORRECTED, b"\x83\x01\x01-\xbe"));
}

#[test]
fn usual_calls_are_not_copied() {
    let call = [headers(b"\x83\x41\x06etcd:1\x01\x06etcd:1\xbe"), frame(DATA, END_STREAM, &[7; 40])].concat();
    let input = connection(&[call.clone(), call]);
    assert_eq!(Filter::new(LIMIT).skip(&input), input.len());
}

#[test]
fn padding_is_removed_and_priority_is_kept() {
    let priority = b"\x80\0\0\0\x0f";
    let padded = |content: &[u8]| [b"\x04", content, &[0; 4]].concat();
    let flags = END_HEADERS | END_STREAM;
    check(
        &[
            frame(HEADERS, flags | PADDED, &padded(OLD)),
            frame(HEADERS, flags | PRIORITY, &[priority, OLD].concat()),
            frame(HEADERS, flags | PRIORITY | PADDED, &padded(&[priority, OLD].concat())),
        ],
        &[
            frame(HEADERS, flags, CORRECTED),
            frame(HEADERS, flags | PRIORITY, &[priority, CORRECTED].concat()),
            frame(HEADERS, flags | PRIORITY, &[priority, CORRECTED].concat()),
        ],
    );
}

#[test]
fn a_block_in_several_frames_is_rewritten() {
    for cut in 0..=OLD.len() {
        let pieces = [
            frame(HEADERS, END_STREAM, &OLD[..cut]),
            frame(CONTINUATION, 0, &[]),
            frame(CONTINUATION, END_HEADERS, &OLD[cut..]),
        ];
        let input = connection(&pieces);
        let expected = connection(&[frame(HEADERS, END_STREAM | END_HEADERS, CORRECTED)]);
        for chunk in [1, 7, input.len()] {
            assert_eq!(filtered(&input, chunk), expected, "split at {cut}, chunks of {chunk}");
        }
    }
}

#[test]
fn a_block_that_becomes_too_long_is_split() {
    // Each index of the empty authority becomes a literal of three bytes.
    let block = vec![0x81; 8000];
    let plain = b"\x01\x01-".repeat(block.len());
    assert!(block.len() < MAX_PAYLOAD && plain.len() > MAX_PAYLOAD);
    let priority = b"\0\0\0\0\x0f";
    let (first, rest) = plain.split_at(MAX_PAYLOAD - priority.len());
    let input =
        connection(&[frame(HEADERS, PRIORITY | END_STREAM | END_HEADERS, &[priority, &*block].concat())]);
    let expected = connection(&[
        frame(HEADERS, PRIORITY | END_STREAM, &[priority, first].concat()),
        frame(CONTINUATION, END_HEADERS, rest),
    ]);
    for chunk in [1, 1000, input.len()] {
        assert!(filtered(&input, chunk) == expected, "in chunks of {chunk}");
    }
}

#[test]
fn frames_before_the_first_block_are_not_held_back() {
    let mut filter = Filter::new(LIMIT);
    let mut output = Vec::new();
    let opening = [PREFACE, &frame(SETTINGS, 0, &[1; 12])].concat();
    filter.feed(&opening, &mut output);
    assert_eq!(output, opening);
    // A partial payload is passed on at once. Only frame headers are held back until they are complete.
    output.clear();
    let ping = frame(6, 0, &[2; 8]);
    filter.feed(&ping[..8], &mut output);
    assert!(output.is_empty());
    filter.feed(&ping[8..12], &mut output);
    assert_eq!(output, &ping[..12]);
}
