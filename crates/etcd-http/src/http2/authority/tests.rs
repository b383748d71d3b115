//! Header blocks with an invalid `:authority`, and all input that must stay unchanged.

mod connection;
mod damage;
mod frames;
mod huffman;
mod literals;
mod tables;

use super::filter::Filter;

const LIMIT: usize = 64 << 10;
const PREFACE: &[u8] = b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n";

const DATA: u8 = 0;
const HEADERS: u8 = 1;
const SETTINGS: u8 = 4;
const CONTINUATION: u8 = 9;

const END_STREAM: u8 = 0x01;
const END_HEADERS: u8 = 0x04;
const PADDED: u8 = 0x08;
const PRIORITY: u8 = 0x20;

/// The start of the header block that etcdctl 3.4.23 sends for `--endpoints=http://127.0.0.1:23790 endpoint
/// status`, up to `:authority`; and the same block with the replacement.
const OLD: &[u8] = b"\
    \x83\x86\x45\x97\x60\xa9\x24\x88\x2d\x9d\xcb\x65\x71\xaf\xa0\x66\xa9\x25\xa8\x75\x10\xac\x6e\x48\xd3\
    \x6a\x3f\
    \x41\x90\x9d\x29\xae\xe3\x0c\x04\x4e\xae\x05\xc0\xb8\x6e\x09\x97\x5f\x07";
const CORRECTED: &[u8] = b"\
    \x83\x86\x45\x97\x60\xa9\x24\x88\x2d\x9d\xcb\x65\x71\xaf\xa0\x66\xa9\x25\xa8\x75\x10\xac\x6e\x48\xd3\
    \x6a\x3f\
    \x01\x01-";

fn frame(kind: u8, flags: u8, payload: &[u8]) -> Vec<u8> {
    let mut frame = (payload.len() as u32).to_be_bytes()[1..].to_vec();
    frame.extend([kind, flags, 0, 0, 0, 1]);
    frame.extend(payload);
    frame
}

/// Returns a connection with these frames.
fn connection(frames: &[Vec<u8>]) -> Vec<u8> {
    [PREFACE, &frame(SETTINGS, 0, &[]), &frames.concat()].concat()
}

/// Passes bytes through a filter as the layer does.
fn pass(filter: &mut Filter, bytes: &[u8], output: &mut Vec<u8>) {
    let (unchanged, rest) = bytes.split_at(filter.skip(bytes));
    output.extend(unchanged);
    filter.feed(rest, output);
}

/// Returns the output of a filter that gets the bytes in chunks of these lengths, which are repeated.
fn in_chunks(mut bytes: &[u8], lengths: &[usize]) -> Vec<u8> {
    let mut filter = Filter::new(LIMIT);
    let mut output = Vec::new();
    let mut lengths = lengths.iter().cycle();
    while let Some(length) = lengths.next().filter(|_| !bytes.is_empty()) {
        let (chunk, rest) = bytes.split_at(bytes.len().min(*length));
        pass(&mut filter, chunk, &mut output);
        bytes = rest;
    }
    if !filter.has_failed() {
        filter.end(&mut output);
    }
    output
}

fn filtered(bytes: &[u8], chunk: usize) -> Vec<u8> {
    in_chunks(bytes, &[chunk])
}

/// Returns an HPACK string.
fn string(bytes: &[u8], is_coded: bool) -> Vec<u8> {
    let mut string = integer(u8::from(is_coded) << 7, 7, bytes.len());
    string.extend(bytes);
    string
}

/// Returns an HPACK integer. `high` has the high bits of its first byte.
fn integer(high: u8, bits: u32, value: usize) -> Vec<u8> {
    let full = (1 << bits) - 1;
    if value < full {
        return vec![high | value as u8];
    }
    let mut integer = vec![high | full as u8];
    let mut rest = value - full;
    while rest >= 128 {
        integer.push((rest % 128 + 128) as u8);
        rest /= 128;
    }
    integer.push(rest as u8);
    integer
}
