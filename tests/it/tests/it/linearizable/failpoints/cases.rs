//! All failpoints: the member that reaches each of them, and why it does.

use super::requests::Request;

/// A failpoint, and what a test must do so that a member reaches it.
#[derive(Debug, Clone, Copy)]
pub(super) struct Case {
    pub(super) place: &'static str,
    pub(super) role: Role,
    pub(super) cause: Cause,
}

/// The member that reaches a failpoint.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Role {
    Any,
    Leader,
    Follower,
}

/// The reason for which it is reached.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Cause {
    /// The writes and reads of the clients.
    Load,
    /// The member has missed so much that it needs a snapshot.
    Snapshot,
    /// A start.
    Start,
    /// A request.
    Request(Request),
}

const fn case(place: &'static str, role: Role, cause: Cause) -> Case {
    Case { place, role, cause }
}

pub(super) const LOG: &[Case] = &[
    case("raftBeforeLeaderSend", Role::Leader, Cause::Load),
    case("raftBeforeFollowerSend", Role::Follower, Cause::Load),
    case("raftBeforeSave", Role::Any, Cause::Load),
    case("raftAfterSave", Role::Any, Cause::Load),
    case("raftBeforeAdvance", Role::Any, Cause::Load),
    case("raftBeforeWALSaveSnaphot", Role::Any, Cause::Load),
    case("raftDropHeartbeat", Role::Any, Cause::Load),
    case("walBeforeSync", Role::Any, Cause::Load),
    case("walAfterSync", Role::Any, Cause::Load),
    case("beforeApplyOneEntryNormal", Role::Any, Cause::Load),
    case("beforeApplyOneConfChange", Role::Any, Cause::Request(Request::UpdateMember)),
    case("beforePublishing", Role::Any, Cause::Start),
];

pub(super) const DATABASE: &[Case] = &[
    case("beforeStartDBTxn", Role::Any, Cause::Load),
    case("afterStartDBTxn", Role::Any, Cause::Load),
    case("commitBeforePreCommitHook", Role::Any, Cause::Load),
    case("commitAfterPreCommitHook", Role::Any, Cause::Load),
    case("beforeCommit", Role::Any, Cause::Load),
    case("afterCommit", Role::Any, Cause::Load),
    case("beforeWritebackBuf", Role::Any, Cause::Load),
    case("afterWritebackBuf", Role::Any, Cause::Load),
    case("defragOpenFileError", Role::Any, Cause::Request(Request::Defragment)),
    case("defragBeforeCopy", Role::Any, Cause::Request(Request::Defragment)),
    case("defragdbFail", Role::Any, Cause::Request(Request::Defragment)),
    case("defragBeforeRename", Role::Any, Cause::Request(Request::Defragment)),
    case("defragAfterRename", Role::Any, Cause::Request(Request::Defragment)),
    case("segmentBeforeSync", Role::Any, Cause::Load),
    case("segmentAfterSync", Role::Any, Cause::Load),
];

pub(super) const HISTORY: &[Case] = &[
    case("compactBeforeCommitScheduledCompact", Role::Any, Cause::Request(Request::Compact)),
    case("compactAfterCommitScheduledCompact", Role::Any, Cause::Request(Request::Compact)),
    case("compactBeforeCommitBatch", Role::Any, Cause::Request(Request::Compact)),
    case("compactAfterCommitBatch", Role::Any, Cause::Request(Request::Compact)),
    case("compactBeforeSetFinishedCompact", Role::Any, Cause::Request(Request::Compact)),
    case("compactAfterSetFinishedCompact", Role::Any, Cause::Request(Request::Compact)),
    case("raftBeforeApplySnap", Role::Follower, Cause::Snapshot),
    case("raftAfterApplySnap", Role::Follower, Cause::Snapshot),
    case("raftBeforeSaveSnap", Role::Follower, Cause::Snapshot),
    case("raftAfterSaveSnap", Role::Follower, Cause::Snapshot),
    case("raftAfterWALRelease", Role::Follower, Cause::Snapshot),
    case("applyBeforeOpenSnapshot", Role::Follower, Cause::Snapshot),
    case("applyAfterOpenSnapshot", Role::Follower, Cause::Snapshot),
];

pub(super) const REQUESTS: &[Case] = &[
    case("beforeLookupWhenLeaseTimeToLive", Role::Leader, Cause::Request(Request::TimeToLive)),
    case(
        "beforeLookupWhenForwardLeaseTimeToLive",
        Role::Leader,
        Cause::Request(Request::TimeToLiveElsewhere),
    ),
    case("beforeServeHTTPLeaseRenew", Role::Leader, Cause::Request(Request::KeepAliveElsewhere)),
    case("beforeCheckpointInLeaseRenew", Role::Leader, Cause::Request(Request::KeepAlive)),
    case("beforeSendWatchResponse", Role::Any, Cause::Request(Request::Watch)),
    case("beforeSyncWatchers", Role::Any, Cause::Request(Request::Watch)),
    case("beforeProgressIfSync", Role::Any, Cause::Request(Request::Watch)),
    case("beforeRangeStreamChunk", Role::Any, Cause::Request(Request::RangeStream)),
];

/// Reached by a reader that is slower than the writers. That needs writes that are too large for the load.
pub(super) const SLOW_READER: &str = "beforeMoveVictims";
