//! The read barrier: all readers that wait at the same time share one read index request to the leader.

use std::collections::VecDeque;

use crate::{Core, Leadership, ReadState};

#[cfg(test)]
mod tests;

/// Readers that wait until a local read is linearizable. `W` represents one reader.
///
/// A reader that arrives while a request is open waits for the next one: the leader may have answered the
/// open request before the reader's own earlier writes. Time is measured in ticks of the core.
///
/// # Source
/// etcd `server/etcdserver/v3_server.go` `linearizableReadLoop`.
#[derive(Debug)]
pub struct ReadBarrier<W> {
    next_context: u64,
    retry_ticks: u32,
    /// Readers that arrived after the open request was sent.
    waiting: Vec<W>,
    open: Option<Request<W>>,
    /// Readers that only wait for an index to be applied, by ascending index.
    answered: VecDeque<(u64, Vec<W>)>,
}

#[derive(Debug)]
struct Request<W> {
    readers: Vec<W>,
    /// Contexts of all attempts. A response to any of them is valid.
    contexts: std::ops::Range<u64>,
    sent_to: Leadership,
    age: u32,
}

/// The result of [`ReadBarrier::poll`].
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ReadPoll {
    /// No request was sent: there is no need for one, or no leader.
    Idle,
    /// A request for new readers was sent.
    Sent,
    /// The open request was repeated, because its response is late or the leader changed.
    Resent,
}

impl<W> ReadBarrier<W> {
    /// Creates a barrier. Contexts begin at `first_context`, which must be higher than all contexts of
    /// earlier runs of this member. An unanswered request is repeated after `retry_ticks` ticks.
    pub fn new(first_context: u64, retry_ticks: u32) -> Self {
        Self {
            next_context: first_context,
            retry_ticks,
            waiting: Vec::new(),
            open: None,
            answered: VecDeque::new(),
        }
    }

    /// Adds a reader.
    pub fn add(&mut self, reader: W) {
        self.waiting.push(reader);
    }

    /// Returns the number of waiting readers.
    pub fn len(&self) -> usize {
        let open = self.open.as_ref().map_or(0, |open| open.readers.len());
        self.waiting.len() + open + self.answered.iter().map(|(_, readers)| readers.len()).sum::<usize>()
    }

    /// Returns whether no reader waits.
    pub fn is_empty(&self) -> bool {
        self.len() == 0
    }

    /// Counts one tick.
    pub fn tick(&mut self) {
        if let Some(open) = &mut self.open {
            open.age += 1;
        }
    }

    /// Sends a request to the leader if one is needed. Call it after every change of the core.
    pub fn poll(&mut self, core: &mut Core) -> ReadPoll {
        if self.open.is_none() && self.waiting.is_empty() {
            return ReadPoll::Idle;
        }
        let leadership = core.status().leadership;
        let due = self.open.as_ref().is_none_or(|open| {
            open.age >= self.retry_ticks
                || (open.sent_to.leader, open.sent_to.term) != (leadership.leader, leadership.term)
        });
        if !due || core.read_index(self.next_context).is_err() {
            return ReadPoll::Idle;
        }
        let context = self.next_context;
        self.next_context += 1;
        if let Some(open) = &mut self.open {
            (open.contexts.end, open.sent_to, open.age) = (self.next_context, leadership, 0);
            return ReadPoll::Resent;
        }
        let readers = std::mem::take(&mut self.waiting);
        let contexts = context..self.next_context;
        self.open = Some(Request { readers, contexts, sent_to: leadership, age: 0 });
        ReadPoll::Sent
    }

    /// Handles a response from the core.
    pub fn respond(&mut self, state: ReadState) {
        if let Some(open) = self.open.take_if(|open| open.contexts.contains(&state.context)) {
            // An older response may have a higher index than a newer one. Readers are released in the order of
            // the responses, so the index must not decrease.
            let index = self.answered.back().map_or(state.index, |(last, _)| state.index.max(*last));
            self.answered.push_back((index, open.readers));
        }
    }

    /// Returns the next readers that may read, with the index from their response. `applied` is the applied
    /// index.
    pub fn release(&mut self, applied: u64) -> Option<(u64, Vec<W>)> {
        self.answered.pop_front_if(|(index, _)| *index <= applied)
    }

    /// Returns whether a request is open. New readers wait until it is answered.
    pub fn has_request(&self) -> bool {
        self.open.is_some()
    }

    /// Returns whether some readers only wait for more entries to be applied.
    pub fn waits_for_applied(&self) -> bool {
        !self.answered.is_empty()
    }

    /// Removes readers for which `is_gone` is true, and returns their number.
    pub fn prune(&mut self, mut is_gone: impl FnMut(&W) -> bool) -> usize {
        let before = self.len();
        self.waiting.retain(|reader| !is_gone(reader));
        if let Some(open) = &mut self.open {
            open.readers.retain(|reader| !is_gone(reader));
        }
        self.open.take_if(|open| open.readers.is_empty());
        for (_, readers) in &mut self.answered {
            readers.retain(|reader| !is_gone(reader));
        }
        before - self.len()
    }
}
