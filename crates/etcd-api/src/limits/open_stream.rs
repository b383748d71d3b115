//! Open streams: each uses memory for as long as the client wishes. Users share a limit for this memory.

use std::sync::Arc;
use std::time::{Duration, Instant};

use bytes::Bytes;
use etcd_http::{FairLimit, Share, User};
use tokio_util::sync::CancellationToken;

use crate::Error;

/// The approximate memory of an open stream.
const STREAM: usize = 8 << 10;

/// The approximate memory of a watcher.
const WATCHER: usize = 512;

/// Smaller messages are not counted, because an open stream needs as much memory.
const MIN_COUNTED: usize = 1 << 10;

/// If a client does not read a message for this time, other clients can displace its stream.
const STALL: Duration = Duration::from_secs(10);

/// Returns a limit for the memory of open streams.
pub(super) fn limit(bytes: usize) -> FairLimit {
    FairLimit::new(bytes, STALL)
}

/// The memory of an open stream, until all clones are dropped. If another user needs it, the stream is reset.
#[derive(Clone)]
pub(crate) struct OpenStream(Arc<Share>);

/// A message that the client has not read yet.
struct PendingMessage {
    message: Bytes,
    stream: OpenStream,
}

impl OpenStream {
    /// Starts to count an open stream of `user`.
    ///
    /// # Errors
    /// `TooManyRequests` if the user already uses most of the limit.
    pub(crate) fn new(limit: &FairLimit, user: User) -> Result<Self, Error> {
        let stream = Self(Arc::new(limit.begin(user)));
        stream.grow(STREAM)?;
        Ok(stream)
    }

    /// Counts a new watcher.
    ///
    /// # Errors
    /// The errors of [`OpenStream::new`].
    pub(crate) fn add_watcher(&self) -> Result<(), Error> {
        self.grow(WATCHER)
    }

    pub(crate) fn remove_watchers(&self, watchers: usize) {
        self.0.shrink(watchers * WATCHER);
    }

    /// Counts a message until it is dropped.
    ///
    /// # Errors
    /// The errors of [`OpenStream::new`].
    pub(crate) fn count(&self, message: Bytes) -> Result<Bytes, Error> {
        if message.len() < MIN_COUNTED {
            return Ok(message);
        }
        self.grow(message.len())?;
        self.0.set_stalled_since(Some(Instant::now()));
        Ok(Bytes::from_owner(PendingMessage { message, stream: self.clone() }))
    }

    /// Returns a token that is cancelled when the stream must be reset.
    pub(crate) fn ended(&self) -> &CancellationToken {
        self.0.ended_token()
    }

    fn grow(&self, bytes: usize) -> Result<(), Error> {
        self.0.grow(bytes).map_err(|_full| Error::TooManyRequests)
    }
}

impl AsRef<[u8]> for PendingMessage {
    fn as_ref(&self) -> &[u8] {
        &self.message
    }
}

impl Drop for PendingMessage {
    fn drop(&mut self) {
        self.stream.0.set_stalled_since(None);
        self.stream.0.shrink(self.message.len());
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn open(limit: &FairLimit, user: &str) -> Result<OpenStream, Error> {
        OpenStream::new(limit, User::Named(user.into()))
    }

    #[test]
    fn messages_count_until_they_are_dropped() {
        let limit = limit(3 * STREAM);
        let stream = open(&limit, "ann").ok().unwrap();
        let message = stream.count(vec![1; 2 * STREAM].into()).ok().unwrap();
        assert_eq!((message[0], limit.used()), (1, 3 * STREAM));
        assert!(stream.count(vec![1; STREAM].into()).is_err());
        drop(message);
        assert_eq!(limit.used(), STREAM);
        drop(stream);
        assert_eq!(limit.used(), 0);
    }

    #[test]
    fn a_user_with_many_streams_and_watchers_loses_one_to_another_user() {
        let limit = limit(8 * STREAM);
        let streams = [0, 1, 2, 3].map(|_| open(&limit, "ann").ok().unwrap());
        let watchers = 4 * STREAM / WATCHER;
        (0..watchers).for_each(|_| streams[0].add_watcher().ok().unwrap());
        assert!(streams[0].add_watcher().is_err() && open(&limit, "ann").is_err());
        let other = open(&limit, "bob").ok().unwrap();
        other.add_watcher().ok().unwrap();
        assert!(!other.ended().is_cancelled());
        assert_eq!(streams.iter().filter(|stream| stream.ended().is_cancelled()).count(), 1);
        let left = limit.used();
        other.remove_watchers(1);
        assert_eq!(limit.used(), left - WATCHER);
    }
}
