//! Linearizable reads: when to request a read index, and when to release the readers.

use std::sync::atomic::Ordering;
use std::time::Instant;

use tracing::warn;

use super::RaftThread;
use crate::barrier::ReadPoll;

impl<S: 'static> RaftThread<S> {
    /// Takes the readers from the queue, and returns their number.
    pub(super) fn take_reads(&mut self) -> usize {
        let before = self.barrier.len();
        let room = self.options.max_readers.saturating_sub(before);
        for reader in self.queues.reads.try_iter().take(room) {
            self.barrier.add(reader);
        }
        let taken = self.barrier.len() - before;
        self.pace.add_readers(taken, before + taken);
        taken
    }

    /// Sends a read index request if one is needed and due. While a leader waits for more readers, it also
    /// holds its heartbeat rounds, so that the requests of its followers share the next one.
    pub(super) fn request_read_index(&mut self) {
        let waits = self.pace.next_request_at().is_some();
        self.core.hold_heartbeat_rounds(waits);
        if waits {
            return;
        }
        match self.barrier.poll(&mut self.core) {
            ReadPoll::Idle => return,
            ReadPoll::Sent => {}
            ReadPoll::Resent => {
                self.shared.metrics.slow_read_indexes.add(1);
                warn!("waiting for ReadIndex response took too long, retrying");
            }
        }
        self.pace.request_sent(Instant::now());
    }

    pub(super) fn release_readers(&mut self) {
        let applied = self.shared.applied.load(Ordering::Acquire);
        while let Some((index, readers)) = self.barrier.release(applied) {
            for reader in readers {
                let _ = reader.send(index);
            }
        }
    }
}
