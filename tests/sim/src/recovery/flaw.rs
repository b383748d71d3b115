//! Ways to take one rule out.
//!
//! The rules have no switches for this. A flaw is a driver that lies to them, or skips a step of its own.

use std::path::Path;

use etcd_proto::raftpb::{Message, MessageType};
use etcd_recovery::floors::{Floors, Report, Verdict};
use etcd_wal::OpenError;

use crate::data_dir::{DataDir, WAL_DIR};
use crate::history::cluster_of;

/// A rule that is taken out.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Flaw {
    /// Members have no floors.
    NoFloors,
    /// A member only knows the floors that it has witnessed itself.
    UnsharedFloors,
    /// A restart forgets the floors.
    UnstoredFloors,
    /// A member exchanges Raft messages with a peer before it has its floors.
    NoGate,
    /// The term of a pre-vote is a floor.
    PreVoteFloor,
    /// An acknowledged index is a floor before it is committed.
    UncommittedFloor,
    /// The commit index of a member is its floor, although its own log may not be synced that far.
    UnsyncedFloor,
    /// A member that is below the floor of a peer with an unknown history retires its id.
    UnprovenIsBehind,
    /// Such a member exchanges Raft messages with that peer.
    UnprovenPasses,
    /// A heartbeat that commits more than the log has does not retire the id.
    IgnoredHeartbeat,
    /// A restart forgets that the id is retired.
    NoMarker,
    /// The log is cut at its damage.
    CutAtDamage,
    /// A torn tail counts as damage.
    TornIsDamage,
    /// A full disk counts as damage.
    FullDiskIsDamage,
    /// The log is not told of a fetched database.
    NoAnnouncement,
    /// A member is repaired any number of times a day.
    NoLimit,
    /// A peer sends its database to a member with another timeline.
    AnyDonor,
    /// A peer sends its database while the hashes differ, and no quorum has confirmed its own.
    DoubtfulDonor,
    /// One peer with another hash proves damage.
    NoHashQuorum,
    /// All members seem to have one timeline.
    IgnoredTimeline,
    /// A member does not ask which process runs at its address.
    NoLocator,
}

/// Passes the report of a peer to `floors`.
pub(crate) fn judge(flaw: Option<Flaw>, floors: &mut Floors, mut report: Report) -> Verdict {
    match flaw {
        Some(Flaw::NoFloors) => (report.witnessed, report.floors) = Default::default(),
        Some(Flaw::UnsharedFloors) => report.floors.clear(),
        _ => {}
    }
    let verdict = floors.judge(&report);
    match (flaw, verdict) {
        (Some(Flaw::UnprovenPasses), Verdict::Unproven) => floors.pass(report.from),
        (Some(Flaw::UnprovenIsBehind), Verdict::Unproven) => {
            floors.observe(&cluster_of([]), report.timeline, 0);
            return floors.judge(&report);
        }
        _ => {}
    }
    verdict
}

/// Derives a floor from a received message that proves none.
pub(crate) fn raise_more(flaw: Flaw, floors: &mut Floors, message: &Message) {
    let &Message { from, to, term, index, .. } = message;
    match (flaw, message.r#type()) {
        (Flaw::PreVoteFloor, MessageType::MsgPreVote) => {
            floors.receive(&Message { r#type: MessageType::MsgVote.into(), ..message.clone() });
        }
        (Flaw::UncommittedFloor, MessageType::MsgAppResp) if !message.reject => {
            let r#type = MessageType::MsgHeartbeat.into();
            floors.send(&Message { r#type, from: to, to: from, term, commit: index, ..Message::default() });
        }
        _ => {}
    }
}

/// Removes the damage of the last segment, and all that follows it.
pub(crate) fn cut_at_damage(dir: &DataDir) {
    if let Err(OpenError::Damaged { path, offset, .. }) =
        etcd_wal::read_only(&dir.disk, Path::new(WAL_DIR), u64::MAX)
        && dir.segments().last() == Some(&path)
    {
        let mut bytes = dir.disk.read(&path).expect("a healthy disk");
        bytes.truncate(usize::try_from(offset).unwrap_or(0));
        dir.disk.put(&path, &bytes).expect("a healthy disk");
    }
}
