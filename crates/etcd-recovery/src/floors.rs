//! Floors: what the peers remember of a member, so that it notices a lost tail, an old copy or an empty directory.
//!
//! Such a log looks healthy to its member. But with it, the member could vote twice in a term, or elect a leader that
//! lacks an acknowledged write. So each member keeps a [`Floor`] for all members, and exchanges a [`Report`] with a peer
//! before any Raft message. A member whose log is below a floor is [`Behind`].
//!
//! A floor is only raised by something that was synced. So crashes and partitions never put a member below it. Floors
//! may be lost or late, and then a loss is not noticed.
//!
//! [`Locator`] finds a data directory that is a copy of another member's.

mod floor;
mod place;
mod record;
mod report;
mod table;
#[cfg(test)]
mod tests;

pub use floor::Floor;
pub use place::{Locator, Place, Process, Sighting};
pub use record::Record;
pub use report::{Behind, Report, Verdict};
pub use table::Floors;
