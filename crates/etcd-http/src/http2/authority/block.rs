//! Header blocks and their frames (RFC 9113, sections 6.2 and 6.10).
//!
//! ```text
//! HEADERS:      [pad length (1)] [priority (5)] fragment [padding]
//! CONTINUATION: fragment
//! ```

use crate::http2::frame::{CONTINUATION, END_HEADERS, FRAME_HEADER_LEN, FrameHeader};

/// The maximum payload of a frame. This is the default of HTTP/2, and the server does not change it.
pub(super) const MAX_PAYLOAD: usize = 16 << 10;

const PADDED: u8 = 0x08;
const PRIORITY: u8 = 0x20;

/// Returns whether the payload of a HEADERS frame is a whole block, and nothing else.
pub(super) const fn is_plain(header: &FrameHeader) -> bool {
    header.flags & (PADDED | PRIORITY | END_HEADERS) == END_HEADERS
}

/// A header block, and the other parts of its HEADERS frame.
pub(super) struct Block<'a> {
    first: FrameHeader,
    priority: &'a [u8],
    pub(super) fragment: Vec<u8>,
}

impl<'a> Block<'a> {
    /// Joins a HEADERS frame and its CONTINUATION frames. Returns `None` if one of them is invalid.
    pub(super) fn join(frames: &'a [u8]) -> Option<Self> {
        let first = FrameHeader::read(frames)?;
        let (mut payload, mut rest) = frames[FRAME_HEADER_LEN..].split_at_checked(first.length)?;
        if first.flags & PADDED != 0 {
            let (padding, padded) = payload.split_first()?;
            payload = &padded[..padded.len().checked_sub(usize::from(*padding))?];
        }
        let priority = if first.flags & PRIORITY == 0 { 0 } else { 5 };
        let (priority, payload) = payload.split_at_checked(priority)?;
        let mut fragment = payload.to_vec();
        while let Some(header) = FrameHeader::read(rest) {
            let (payload, after) = rest[FRAME_HEADER_LEN..].split_at_checked(header.length)?;
            fragment.extend_from_slice(payload);
            rest = after;
        }
        Some(Self { first, priority, fragment })
    }

    /// Writes the block as frames, without the original padding.
    pub(super) fn write(&self, written: &mut Vec<u8>) {
        let end = self.fragment.len().min(MAX_PAYLOAD - self.priority.len());
        let (payload, mut rest) = self.fragment.split_at(end);
        let flags = self.first.flags & !(PADDED | END_HEADERS) | end_headers(rest);
        let length = self.priority.len() + payload.len();
        FrameHeader { length, flags, ..self.first }.write(written);
        written.extend_from_slice(self.priority);
        written.extend_from_slice(payload);
        while !rest.is_empty() {
            let (payload, after) = rest.split_at(rest.len().min(MAX_PAYLOAD));
            let flags = end_headers(after);
            FrameHeader { length: payload.len(), kind: CONTINUATION, flags, ..self.first }.write(written);
            written.extend_from_slice(payload);
            rest = after;
        }
    }
}

fn end_headers(rest: &[u8]) -> u8 {
    if rest.is_empty() { END_HEADERS } else { 0 }
}
