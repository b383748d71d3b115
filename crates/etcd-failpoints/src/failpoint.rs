//! The list of all places.

/// Defines the enum and its names, so that a place is written only once.
macro_rules! places {
    ($($(#[doc = $doc:literal])+ $variant:ident = $name:literal,)+) => {
        /// A place in the code. Most names are those of etcd.
        ///
        /// # Source
        /// The `gofail` comments below etcd's `server/`.
        #[derive(Debug, Clone, Copy, PartialEq, Eq)]
        pub enum Failpoint {
            $($(#[doc = $doc])+ $variant,)+
        }

        impl Failpoint {
            /// All places.
            pub const ALL: &[Self] = &[$(Self::$variant,)+];

            /// Returns the name, as it is used in settings.
            pub const fn name(self) -> &'static str {
                match self {
                    $(Self::$variant => $name,)+
                }
            }
        }
    };
}

places! {
    /// The leader sends messages.
    RaftBeforeLeaderSend = "raftBeforeLeaderSend",
    /// A member that does not lead sends messages.
    RaftBeforeFollowerSend = "raftBeforeFollowerSend",
    /// The log is about to write entries and the hard state.
    RaftBeforeSave = "raftBeforeSave",
    /// The log has written and synced them; no message was sent yet that depends on them.
    RaftAfterSave = "raftAfterSave",
    /// Raft is about to be notified that its changes are durable.
    RaftBeforeAdvance = "raftBeforeAdvance",
    /// The state machine is about to install a received snapshot.
    RaftBeforeApplySnap = "raftBeforeApplySnap",
    /// The state machine has installed it durably; its mark in the log is not committed.
    RaftAfterApplySnap = "raftAfterApplySnap",
    /// The log is about to write the mark of a received snapshot.
    RaftBeforeSaveSnap = "raftBeforeSaveSnap",
    /// The log has written that mark; the snapshot is not installed.
    RaftAfterSaveSnap = "raftAfterSaveSnap",
    /// The log has removed the segments that a received snapshot replaces.
    RaftAfterWALRelease = "raftAfterWALRelease",
    /// The log is about to write the mark of a snapshot, received or not. The spelling is etcd's.
    RaftBeforeWALSaveSnaphot = "raftBeforeWALSaveSnaphot",
    /// Messages have arrived on a stream from another member. An error drops them.
    RaftDropHeartbeat = "raftDropHeartbeat",
    /// The log is about to sync. An error is treated as a disk error.
    WalBeforeSync = "walBeforeSync",
    /// The log has synced.
    WalAfterSync = "walAfterSync",
    /// The database is about to begin a write transaction.
    BeforeStartDBTxn = "beforeStartDBTxn",
    /// The database has begun it.
    AfterStartDBTxn = "afterStartDBTxn",
    /// A commit has written all rows, but not the index of the last entry in them.
    CommitBeforePreCommitHook = "commitBeforePreCommitHook",
    /// A commit has written that index, too.
    CommitAfterPreCommitHook = "commitAfterPreCommitHook",
    /// The transaction is about to be committed. An error is treated as a disk error.
    BeforeCommit = "beforeCommit",
    /// The transaction is durable.
    AfterCommit = "afterCommit",
    /// The changes of one entry are about to be shown to readers.
    BeforeWritebackBuf = "beforeWritebackBuf",
    /// The changes of one entry are visible.
    AfterWritebackBuf = "afterWritebackBuf",
    /// A defragmentation is about to create its file. An error makes it fail.
    DefragOpenFileError = "defragOpenFileError",
    /// A defragmentation is about to copy the rows.
    DefragBeforeCopy = "defragBeforeCopy",
    /// A defragmentation is about to copy the rows. An error makes the copy fail.
    DefragdbFail = "defragdbFail",
    /// The copy is complete, and about to replace the database.
    DefragBeforeRename = "defragBeforeRename",
    /// The copy has replaced the database. The segments that it has emptied still exist. Not in etcd.
    DefragAfterRename = "defragAfterRename",
    /// Large values are written to a segment, but not synced. An error is treated as a disk error. Not in etcd.
    SegmentBeforeSync = "segmentBeforeSync",
    /// They are synced, but no commit points to them yet. Not in etcd.
    SegmentAfterSync = "segmentAfterSync",
    /// A database of an older format is converted, and about to be replaced. Not in etcd.
    UpgradeBeforeRename = "upgradeBeforeRename",
    /// A repair has received a database, and is about to move the corrupt one aside. Not in etcd.
    RepairBeforeKeep = "repairBeforeKeep",
    /// The corrupt database is moved aside, and the new one is not in place yet. Not in etcd.
    RepairAfterKeep = "repairAfterKeep",
    /// The new database is in place, but still marked as corrupt. Not in etcd.
    RepairAfterReplace = "repairAfterReplace",
    /// The record of a scheduled compaction is about to be written.
    CompactBeforeCommitScheduledCompact = "compactBeforeCommitScheduledCompact",
    /// The record of a scheduled compaction is written. The compaction has not begun.
    CompactAfterCommitScheduledCompact = "compactAfterCommitScheduledCompact",
    /// A compaction is about to remove some rows, but not the last ones.
    CompactBeforeCommitBatch = "compactBeforeCommitBatch",
    /// A compaction has removed some rows, but not the last ones.
    CompactAfterCommitBatch = "compactAfterCommitBatch",
    /// A compaction is about to remove its last rows, and to note that it has finished.
    CompactBeforeSetFinishedCompact = "compactBeforeSetFinishedCompact",
    /// A compaction has removed its last rows, and recorded that it has finished.
    CompactAfterSetFinishedCompact = "compactAfterSetFinishedCompact",
    /// The state machine is about to apply a request.
    BeforeApplyOneEntryNormal = "beforeApplyOneEntryNormal",
    /// The state machine is about to apply a membership change.
    BeforeApplyOneConfChange = "beforeApplyOneConfChange",
    /// A received database is about to replace the current one.
    ApplyBeforeOpenSnapshot = "applyBeforeOpenSnapshot",
    /// A received database has replaced the current one, and was not read yet.
    ApplyAfterOpenSnapshot = "applyAfterOpenSnapshot",
    /// The member is about to publish its name and client URLs.
    BeforePublishing = "beforePublishing",
    /// The leader is about to look up a lease that its own client asks about.
    BeforeLookupWhenLeaseTimeToLive = "beforeLookupWhenLeaseTimeToLive",
    /// The leader is about to look up a lease that another member asks about.
    BeforeLookupWhenForwardLeaseTimeToLive = "beforeLookupWhenForwardLeaseTimeToLive",
    /// The leader is about to renew a lease for another member.
    BeforeServeHTTPLeaseRenew = "beforeServeHTTPLeaseRenew",
    /// The leader is about to renew a lease, and to remove its checkpoint if there is one.
    BeforeCheckpointInLeaseRenew = "beforeCheckpointInLeaseRenew",
    /// A watch stream is about to send its queued responses.
    BeforeSendWatchResponse = "beforeSendWatchResponse",
    /// A streamed range is about to read its pairs, or has sent a message and goes on.
    BeforeRangeStreamChunk = "beforeRangeStreamChunk",
    /// Watchers that were held up by a full stream are about to go on.
    BeforeMoveVictims = "beforeMoveVictims",
    /// Watchers are about to read changes that they have missed.
    BeforeSyncWatchers = "beforeSyncWatchers",
    /// A watch stream is about to send a progress notification.
    BeforeProgressIfSync = "beforeProgressIfSync",
}

impl Failpoint {
    /// Returns the place with this name.
    pub fn named(name: &str) -> Option<Self> {
        Self::ALL.iter().copied().find(|place| place.name() == name)
    }
}
