//! The headers of HTTP/2 frames (RFC 9113, section 4.1).
//!
//! ```text
//! length (3) | type (1) | flags (1) | stream (4) | payload (length)
//! ```

/// The first bytes of every HTTP/2 connection.
pub(crate) const PREFACE: &[u8; 24] = b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n";
/// The length of a frame header in bytes.
pub(crate) const FRAME_HEADER_LEN: usize = 9;

pub(crate) const DATA: u8 = 0;
pub(crate) const HEADERS: u8 = 1;
pub(crate) const PING: u8 = 6;
pub(crate) const GOAWAY: u8 = 7;
pub(crate) const CONTINUATION: u8 = 9;

pub(crate) const ACK: u8 = 0x01;
pub(crate) const END_HEADERS: u8 = 0x04;

/// The header of a frame.
#[derive(Debug, Clone, Copy)]
pub(crate) struct FrameHeader {
    /// The length of the payload in bytes.
    pub(crate) length: usize,
    pub(crate) kind: u8,
    pub(crate) flags: u8,
    /// The stream number, including the reserved bit.
    pub(crate) stream: u32,
}

impl FrameHeader {
    pub(crate) fn new(bytes: &[u8; FRAME_HEADER_LEN]) -> Self {
        let [high, middle, low, kind, flags, a, b, c, d] = *bytes;
        let length = u32::from_be_bytes([0, high, middle, low]) as usize;
        Self { length, kind, flags, stream: u32::from_be_bytes([a, b, c, d]) }
    }

    /// Parses the header at the start of `bytes`. Returns `None` if it is incomplete.
    pub(crate) fn read(bytes: &[u8]) -> Option<Self> {
        bytes.first_chunk().map(Self::new)
    }

    pub(crate) fn write(&self, written: &mut Vec<u8>) {
        written.extend_from_slice(&(self.length as u32).to_be_bytes()[1..]);
        written.extend_from_slice(&[self.kind, self.flags]);
        written.extend_from_slice(&self.stream.to_be_bytes());
    }

    /// Returns the stream number without the reserved bit.
    pub(crate) const fn stream(&self) -> u32 {
        self.stream & (u32::MAX >> 1)
    }

    /// Returns whether the frame is a ping that needs a reply.
    pub(crate) const fn is_ping(&self) -> bool {
        self.kind == PING && self.flags & ACK == 0
    }

    /// Returns whether a header block begins with this frame.
    pub(crate) const fn is_headers(&self) -> bool {
        self.kind == HEADERS
    }

    /// Returns whether a header block ends with this frame.
    pub(crate) const fn ends_block(&self) -> bool {
        self.flags & END_HEADERS != 0
    }
}
