//! Tracks the frames in one direction of a connection.

use crate::http2::frame::{CONTINUATION, FRAME_HEADER_LEN, FrameHeader, HEADERS};

/// The position within the frames of one direction.
#[derive(Debug)]
pub(super) struct FrameTracker {
    /// The number of bytes before the next frame header.
    skip: usize,
    /// The first `have` bytes of that header.
    header: [u8; FRAME_HEADER_LEN],
    have: usize,
    /// Whether a header block continues in the next frame. No other frame may come in between.
    is_in_block: bool,
}

impl FrameTracker {
    /// Creates a tracker. The first frame header begins after `skip` bytes.
    pub(super) const fn new(skip: usize) -> Self {
        Self { skip, header: [0; FRAME_HEADER_LEN], have: 0, is_in_block: false }
    }

    /// Advances by `bytes`. Calls `show` for each frame header that is completed.
    pub(super) fn advance(&mut self, mut bytes: &[u8], mut show: impl FnMut(&FrameHeader)) {
        while bytes.len() > self.skip {
            bytes = &bytes[self.skip..];
            self.skip = 0;
            let count = bytes.len().min(FRAME_HEADER_LEN - self.have);
            self.header[self.have..self.have + count].copy_from_slice(&bytes[..count]);
            self.have += count;
            bytes = &bytes[count..];
            if self.have < FRAME_HEADER_LEN {
                return;
            }
            self.have = 0;
            let header = FrameHeader::new(&self.header);
            self.skip = header.length;
            self.is_in_block = matches!(header.kind, HEADERS | CONTINUATION) && !header.ends_block();
            show(&header);
        }
        self.skip -= bytes.len();
    }

    /// Returns whether another frame may be inserted at this position.
    pub(super) const fn is_between_frames(&self) -> bool {
        self.rest_of_frame() == 0
    }

    /// Returns the number of bytes that are missing in the current frame header or payload.
    pub(super) const fn rest_of_frame(&self) -> usize {
        if self.have > 0 {
            FRAME_HEADER_LEN - self.have
        } else if self.skip == 0 && self.is_in_block {
            FRAME_HEADER_LEN
        } else {
            self.skip
        }
    }
}
