//! Queues with a limit, which need no memory while they are empty. A bounded channel has all its slots from the start.

use crossbeam_channel::Receiver;

use crate::SubmitError;

#[derive(Debug)]
pub(crate) struct Sender<T> {
    items: crossbeam_channel::Sender<T>,
    limit: usize,
}

/// Creates a queue. Threads that send at the same moment can exceed `limit` by one item each. Dropping the receiver drops
/// the queued items.
pub(crate) fn limited<T>(limit: usize) -> (Sender<T>, Receiver<T>) {
    let (items, receiver) = crossbeam_channel::unbounded();
    (Sender { items, limit }, receiver)
}

impl<T> Sender<T> {
    pub(crate) fn try_send(&self, item: T) -> Result<(), SubmitError> {
        if self.len() >= self.limit {
            return Err(SubmitError::TooManyRequests);
        }
        self.items.send(item).map_err(|_| SubmitError::Stopped)
    }

    pub(crate) fn len(&self) -> usize {
        self.items.len()
    }
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use super::*;

    #[test]
    fn the_number_of_items_is_limited_and_they_end_with_the_receiver() {
        let ((sender, receiver), item) = (limited(2), Arc::new(()));
        let send = || sender.try_send(Arc::clone(&item));
        assert!(matches!([send(), send(), send()], [Ok(()), Ok(()), Err(SubmitError::TooManyRequests)]));
        receiver.try_recv().unwrap();
        assert!(matches!([send(), send()], [Ok(()), Err(SubmitError::TooManyRequests)]));
        drop(receiver);
        assert!(matches!(send(), Err(SubmitError::Stopped)));
        assert_eq!(Arc::strong_count(&item), 1);
    }
}
