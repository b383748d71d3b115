//! The queue of readers. It counts them, because a bounded channel would need the memory for its limit from the start.

use std::sync::atomic::{AtomicUsize, Ordering};
use std::sync::{Arc, mpsc};

use tokio::sync::oneshot;

use crate::SubmitError;

/// Gets the read index.
type Reader = oneshot::Sender<u64>;

#[derive(Debug)]
pub(crate) struct Sender {
    readers: mpsc::Sender<Reader>,
    room: Arc<AtomicUsize>,
}

/// Dropping it drops the queued readers.
pub(crate) struct Receiver {
    readers: mpsc::Receiver<Reader>,
    room: Arc<AtomicUsize>,
}

/// Creates a queue for at most `limit` readers.
pub(crate) fn queue(limit: usize) -> (Sender, Receiver) {
    let ((sender, receiver), room) = (mpsc::channel(), Arc::new(AtomicUsize::new(limit)));
    (Sender { readers: sender, room: Arc::clone(&room) }, Receiver { readers: receiver, room })
}

impl Sender {
    pub(crate) fn try_send(&self, reader: Reader) -> Result<(), SubmitError> {
        self.room
            .fetch_update(Ordering::Relaxed, Ordering::Relaxed, |room| room.checked_sub(1))
            .map_err(|_| SubmitError::TooManyRequests)?;
        self.readers.send(reader).map_err(|_| SubmitError::Stopped)
    }
}

impl Receiver {
    pub(crate) fn try_iter(&self) -> impl Iterator<Item = Reader> {
        self.readers.try_iter().inspect(|_| {
            self.room.fetch_add(1, Ordering::Relaxed);
        })
    }
}

impl Drop for Receiver {
    fn drop(&mut self) {
        // From now on, readers must learn that the member has stopped, and not that it is busy.
        self.room.store(usize::MAX, Ordering::Relaxed);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_number_of_queued_readers_is_limited() {
        let (sender, receiver) = queue(2);
        let send = || sender.try_send(oneshot::channel().0);
        assert!(matches!([send(), send(), send()], [Ok(()), Ok(()), Err(SubmitError::TooManyRequests)]));
        assert!(receiver.try_iter().next().is_some());
        assert!(matches!([send(), send()], [Ok(()), Err(SubmitError::TooManyRequests)]));
        drop(receiver);
        assert!(matches!(send(), Err(SubmitError::Stopped)));
    }
}
