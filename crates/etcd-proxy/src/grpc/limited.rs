//! A response that is passed on as it arrives.

use std::pin::Pin;
use std::task::{Context, Poll, ready};

use bytes::Bytes;
use etcd_grpc::{PREFIX, message_size, trailers};
use http_body::{Frame, SizeHint};
use hyper::body::Incoming;

use super::BoxError;
use super::frame::lost;

/// The body of a member's response. It ends with an error if a message is larger than `--max-recv-bytes`.
pub(super) struct Limited {
    body: Incoming,
    scan: Scan,
    has_ended: bool,
}

/// The position in a stream of messages.
struct Scan {
    limit: usize,
    prefix: [u8; PREFIX],
    /// The number of bytes of the current prefix that were read.
    read: usize,
    /// The number of bytes that are left of the current message.
    rest: usize,
}

impl Limited {
    pub(super) const fn new(body: Incoming, limit: usize) -> Self {
        Self { body, scan: Scan::new(limit), has_ended: false }
    }
}

impl Scan {
    const fn new(limit: usize) -> Self {
        Self { limit, prefix: [0; PREFIX], read: 0, rest: 0 }
    }

    /// Reads the prefixes in the next bytes of the stream.
    fn advance(&mut self, mut bytes: &[u8]) -> Result<(), tonic::Status> {
        while !bytes.is_empty() {
            let skipped = self.rest.min(bytes.len());
            self.rest -= skipped;
            bytes = &bytes[skipped..];
            let count = (self.prefix.len() - self.read).min(bytes.len());
            self.prefix[self.read..self.read + count].copy_from_slice(&bytes[..count]);
            self.read += count;
            bytes = &bytes[count..];
            if self.read == self.prefix.len() {
                self.rest = message_size(self.prefix, self.limit)?;
                self.read = 0;
            }
        }
        Ok(())
    }
}

impl http_body::Body for Limited {
    type Data = Bytes;
    type Error = BoxError;

    fn poll_frame(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
    ) -> Poll<Option<Result<Frame<Bytes>, BoxError>>> {
        if self.has_ended {
            return Poll::Ready(None);
        }
        let frame = match ready!(Pin::new(&mut self.body).poll_frame(context)) {
            Some(Ok(frame)) => frame,
            Some(Err(error)) => {
                self.has_ended = true;
                return Poll::Ready(Some(Ok(Frame::trailers(trailers(Some(&lost(error.into())))))));
            }
            None => return Poll::Ready(None),
        };
        if let Some(data) = frame.data_ref()
            && let Err(status) = self.scan.advance(data)
        {
            self.has_ended = true;
            return Poll::Ready(Some(Ok(Frame::trailers(trailers(Some(&status))))));
        }
        Poll::Ready(Some(Ok(frame)))
    }

    fn is_end_stream(&self) -> bool {
        self.has_ended || self.body.is_end_stream()
    }

    fn size_hint(&self) -> SizeHint {
        // The length is not known, because the body can end early.
        SizeHint::default()
    }
}

#[cfg(test)]
mod tests {
    use super::super::frame::frame;
    use super::*;

    #[test]
    fn large_messages_are_found_in_any_part() {
        let bytes = [frame(b"1234"), frame(b""), frame(b"12345")].concat();
        for part in 1..bytes.len() {
            let end_of = |limit| {
                let mut scan = Scan::new(limit);
                bytes.chunks(part).try_for_each(|part| scan.advance(part))
            };
            assert!(end_of(5).is_ok(), "{part}");
            assert!(end_of(4).is_err(), "{part}");
        }
    }
}
