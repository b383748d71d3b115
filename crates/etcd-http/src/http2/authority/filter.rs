//! The rewriting of a byte stream, without I/O.

use super::block::{Block, MAX_PAYLOAD, is_plain};
use super::hpack::{self, Rewriter};
use crate::http2::frame::{CONTINUATION, FRAME_HEADER_LEN, FrameHeader, PREFACE};

/// Parses the frames of a connection and rewrites header blocks.
///
/// A header block is held back until it is complete, but at most `limit` bytes. All other bytes are passed on
/// at once. If a block is longer or is not valid HTTP/2, the filter passes on everything from there on unchanged.
/// But if the tables of client and server differ by then, it fails: the indexes would mean other headers.
pub(super) struct Filter {
    mode: Mode,
    rewriter: Rewriter,
    limit: usize,
    /// The number of bytes to pass on without parsing them.
    pass: usize,
    /// The bytes that are held back. They begin with a frame.
    held: Vec<u8>,
    /// The start of the last frame in `held`.
    frame: usize,
    /// The length of `held` that is needed for the next step. It is greater than the current length, except
    /// during a step.
    wanted: usize,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Mode {
    Parsing,
    /// All bytes are passed on unchanged.
    Out,
    /// No more bytes are passed on.
    Failed,
}

impl Filter {
    /// Creates a filter for a connection, starting at the first byte of the preface.
    pub(super) fn new(limit: usize) -> Self {
        Self {
            mode: Mode::Parsing,
            rewriter: Rewriter::default(),
            limit,
            pass: PREFACE.len(),
            held: Vec::new(),
            frame: 0,
            wanted: FRAME_HEADER_LEN,
        }
    }

    /// Returns whether the filter is finished: it holds no bytes back and passes everything on.
    pub(super) fn is_out(&self) -> bool {
        self.mode == Mode::Out
    }

    /// Returns whether the connection must be closed.
    pub(super) fn has_failed(&self) -> bool {
        self.mode == Mode::Failed
    }

    /// Processes received bytes as long as they need no change, and returns their number. The caller passes them
    /// on itself, and the rest to [`Filter::feed`].
    pub(super) fn skip(&mut self, input: &[u8]) -> usize {
        let mut at = 0;
        while self.mode == Mode::Parsing && self.held.is_empty() {
            let count = self.pass.min(input.len() - at);
            self.pass -= count;
            at += count;
            let Some(header) = FrameHeader::read(&input[at..]) else { break };
            if header.is_headers() {
                let block = input[at + FRAME_HEADER_LEN..].get(..header.length).filter(|_| is_plain(&header));
                if !self.may_hold(&header) || !block.is_some_and(|block| self.rewriter.skip(block)) {
                    break;
                }
            }
            self.pass = FRAME_HEADER_LEN + header.length;
        }
        at
    }

    /// Processes received bytes, and appends the bytes that may be passed on to `ready`.
    pub(super) fn feed(&mut self, mut input: &[u8], ready: &mut Vec<u8>) {
        while !input.is_empty() && !self.has_failed() {
            let count = match self.mode {
                Mode::Out => input.len(),
                _ if self.pass > 0 => self.pass.min(input.len()),
                _ => (self.wanted - self.held.len()).min(input.len()),
            };
            let (taken, rest) = input.split_at(count);
            input = rest;
            if self.mode == Mode::Out {
                ready.extend_from_slice(taken);
            } else if self.pass > 0 {
                self.pass -= count;
                ready.extend_from_slice(taken);
            } else {
                self.held.extend_from_slice(taken);
                if self.held.len() == self.wanted {
                    self.step(ready);
                }
            }
        }
    }

    /// Passes on the bytes that are held back, and finishes the filter.
    pub(super) fn end(&mut self, ready: &mut Vec<u8>) {
        ready.append(&mut self.held);
        self.mode = Mode::Out;
    }

    /// Finishes the filter at bytes that it cannot parse.
    fn stop(&mut self, ready: &mut Vec<u8>) {
        if self.rewriter.tables_differ() {
            self.mode = Mode::Failed;
        } else {
            self.end(ready);
        }
    }

    /// Processes a frame header or a whole frame.
    fn step(&mut self, ready: &mut Vec<u8>) {
        let Some(header) = FrameHeader::read(&self.held[self.frame..]) else { return self.stop(ready) };
        if self.held.len() == self.frame + FRAME_HEADER_LEN {
            if self.frame == 0 && !header.is_headers() {
                self.pass = header.length;
                return self.release(ready);
            }
            if !self.may_hold(&header) {
                return self.stop(ready);
            }
            self.wanted += header.length;
            if header.length > 0 {
                return;
            }
        }
        if header.ends_block() {
            self.rewrite_block(ready);
        } else {
            self.frame = self.wanted;
            self.wanted += FRAME_HEADER_LEN;
        }
    }

    /// Returns whether the frame can be part of a header block and does not exceed the limits.
    fn may_hold(&self, header: &FrameHeader) -> bool {
        let continues = |first: FrameHeader| header.kind == CONTINUATION && header.stream == first.stream;
        let in_place = self.frame == 0 || FrameHeader::read(&self.held).is_some_and(continues);
        in_place && header.length <= MAX_PAYLOAD && self.held.len() + header.length <= self.limit
    }

    /// Rewrites the complete header block if necessary.
    fn rewrite_block(&mut self, ready: &mut Vec<u8>) {
        let Some(mut block) = Block::join(&self.held) else { return self.stop(ready) };
        match self.rewriter.rewrite(&block.fragment) {
            Ok(Some(fragment)) => {
                block.fragment = fragment;
                block.write(ready);
                self.held.clear();
                self.release(ready);
            }
            Ok(None) => self.release(ready),
            Err(hpack::Malformed) => self.stop(ready),
        }
    }

    /// Passes on the bytes that are held back. The next bytes are a new frame.
    fn release(&mut self, ready: &mut Vec<u8>) {
        ready.append(&mut std::mem::take(&mut self.held));
        self.frame = 0;
        self.wanted = FRAME_HEADER_LEN;
    }
}
