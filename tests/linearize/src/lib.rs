//! Checks whether a concurrent history is linearizable.
//!
//! A [`Recorder`] records a history: [`Recorder::call`] when a client begins an operation, and
//! [`Recorder::complete`] with its result. An operation without a result is *pending*: it may have had an
//! effect at any time after its call, or never. [`check`] searches for an order of the operations that a
//! [`Model`] accepts.
//!
//! [`check_watch`] compares the messages of a watch with the changes of the store, by the guarantees of etcd.
//!
//! There is no clock, no random number and no I/O. The order in which the methods of a recorder are called is
//! the order in time. So call `call` before the operation begins, and `complete` after it has ended.
//!
//! Porcupine, the checker that etcd uses, needs a Go toolchain. `lincheck` runs threads under `loom`, and is not made for the
//! histories of real processes.
//!
//! ```
//! use etcd_linearize::{Model, Recorder, Verdict, check};
//!
//! struct Register;
//! impl Model for Register {
//!     type State = u32;
//!     type Op = Option<u32>; // a write, or a read
//!     type Output = u32;
//!     fn initial(&self) -> u32 {
//!         0
//!     }
//!     fn step(&self, state: &u32, op: &Option<u32>, output: Option<&u32>) -> Option<u32> {
//!         let next = op.unwrap_or(*state);
//!         output.is_none_or(|output| *output == next).then_some(next)
//!     }
//! }
//!
//! let mut history = Recorder::new();
//! let write = history.call(Some(7));
//! let read = history.call(None);
//! history.complete(write, 7);
//! history.complete(read, 0);
//! assert_eq!(check(&Register, &history, 1000), Verdict::Linearizable, "the read may come first");
//!
//! let late = history.call(None);
//! history.complete(late, 0);
//! assert!(matches!(check(&Register, &history, 1000), Verdict::NotLinearizable { .. }), "a stale read");
//! ```

mod check;
mod history;
#[cfg(test)]
mod tests;
mod watch;

use std::fmt::Debug;
use std::hash::Hash;

pub use check::{Verdict, check};
pub use history::{Id, Operation, Recorder};
pub use watch::{Guarantee, Message, Violation, check_watch};

/// A sequential object: it describes the effect of operations that do not overlap.
pub trait Model {
    /// The state of the object. Equal states must behave in the same way.
    type State: Clone + Eq + Hash;
    /// An operation.
    type Op: Debug;
    /// The result of an operation.
    type Output: Debug;

    /// Returns whether an operation with this output never changes the state. The search is much shorter if it knows all
    /// of them.
    fn is_read(&self, _op: &Self::Op, _output: &Self::Output) -> bool {
        false
    }

    /// Returns the state at the start of a history.
    fn initial(&self) -> Self::State;

    /// Returns the state after `op`, or `None` if `op` cannot return `output` in `state`. If `output` is
    /// `None`, the result is unknown and any result is accepted.
    fn step(&self, state: &Self::State, op: &Self::Op, output: Option<&Self::Output>) -> Option<Self::State>;
}
