//! One member: its flags, its files, and the state that a crash destroys.

use std::collections::{BTreeMap, VecDeque};

use bytes::Bytes;
use etcd_consensus::{Core, Persist, ReadBarrier};
use etcd_membership::Cluster;
use etcd_proto::raftpb;
use etcd_recovery::{Damage, Part};
use etcd_wal::sim::Fault;
use etcd_wal::{Scrubber, Wal};

use crate::checks::Violation;
use crate::data_dir::{DataDir, Marker};
use crate::database::{State, Transfer};
use crate::floors::Keeper;
use crate::history::History;

/// A member.
pub(crate) struct Member {
    /// Its address. The member list has this address for the id with the same number.
    pub(crate) site: u64,
    pub(crate) flags: Flags,
    pub(crate) dir: DataDir,
    /// Number of starts. It makes the contexts of read index requests unique.
    pub(crate) starts: u64,
    pub(crate) live: Option<Live>,
    /// The time of the next start if it is stopped.
    pub(crate) restart_at: u64,
    /// The fault that the disk has in this step.
    pub(crate) fault: Option<Fault>,
    /// Disk and state machine are this many times slower than those of other members.
    pub(crate) slowness: u64,
    /// The part that a schedule has damaged. Only the checks use it.
    pub(crate) harmed: Option<Part>,
}

/// The settings of a member.
pub(crate) struct Flags {
    /// The members at its first start.
    pub(crate) members: Cluster,
    pub(crate) is_founder: bool,
    /// Whether it plays Go's etcd, which has no floors and no timeline, and gives no database for a repair.
    pub(crate) is_go: bool,
}

/// The state of a running member.
pub(crate) struct Live {
    pub(crate) core: Core,
    pub(crate) wal: Wal,
    pub(crate) scrubber: Scrubber,
    pub(crate) state: State,
    pub(crate) keeper: Keeper,
    /// Each reader is the minimum index of its result.
    pub(crate) barrier: ReadBarrier<u64>,
    pub(crate) log_jobs: VecDeque<LogJob>,
    pub(crate) apply_jobs: VecDeque<ApplyJob>,
    /// The round of a snapshot that is not installed yet.
    pub(crate) installing: Option<Persist>,
    pub(crate) received: BTreeMap<u64, Transfer>,
    /// The writes that clients of this member wait for.
    pub(crate) waiting: Vec<Bytes>,
    /// Whether the next request is the first one of the cluster, and names its timeline.
    pub(crate) awaits_first_request: bool,
    /// Whether a quorum had the hash of this member since the alarm was raised.
    pub(crate) is_confirmed: bool,
}

/// Work for the disk.
pub(crate) enum LogJob {
    Round(Persist),
    /// Write a hard state and a mark that it commits, and remove the segments before the mark.
    Mark {
        hard_state: raftpb::HardState,
        mark: raftpb::SnapshotMetadata,
    },
    /// Write the mark of a received snapshot. Then the database can be replaced.
    Install(raftpb::SnapshotMetadata),
    /// Remove the segments that the snapshot at this index replaces.
    Installed(u64),
}

/// Work for the state machine.
pub(crate) enum ApplyJob {
    Entries(Vec<raftpb::Entry>),
    Install(raftpb::SnapshotMetadata),
    Snapshot(raftpb::Message),
}

/// The reason why a step ends the process.
#[derive(Debug)]
pub(crate) enum Stop {
    /// The disk or the power has failed.
    Disk,
    Damage(Damage),
    /// The directory is a copy, or its member was removed.
    Unwanted,
    /// This ends the whole run.
    Violation(Violation),
}

impl Member {
    /// Creates a member that starts with the next tick.
    pub(crate) fn new(site: u64, flags: Flags, dir: DataDir) -> Self {
        Self {
            site,
            flags,
            dir,
            starts: 0,
            live: None,
            restart_at: 0,
            fault: None,
            slowness: 1,
            harmed: None,
        }
    }

    /// Returns the history that this member has applied.
    pub(crate) fn history(&self) -> &History {
        self.live.as_ref().map_or(&self.dir.database.history, |live| &live.state.history)
    }

    /// Returns whether the database has stored all applied entries.
    pub(crate) fn is_durable(&self) -> bool {
        self.history().position == self.dir.database.history.position
    }

    /// Returns whether this member never starts again.
    pub(crate) fn is_out(&self) -> bool {
        matches!(self.dir.marker, Some(Marker::Retired | Marker::Unwanted))
    }

    /// Lets an operation of the disk fail, counted from 0, or lets all succeed again.
    pub(crate) fn set_fault(&mut self, fault: Option<(u64, Fault)>) {
        self.fault = fault.map(|(_, fault)| fault);
        match fault {
            Some((operation, fault)) => self.dir.disk.fail_at(operation, fault),
            None => self.dir.disk.heal(),
        }
    }

    /// Stops the member. After a power failure, a part of the unsynced data is lost; otherwise only the
    /// process ends. In both cases, the database loses all that it has not committed.
    pub(crate) fn crash(&mut self, power: Option<u64>, now: u64) {
        if let Some(machine) = self.live.take().and_then(|live| live.state.machine) {
            machine.kill();
        }
        match power {
            Some(seed) => {
                self.dir.disk.crash(seed);
                self.dir.floors.lose_power(now);
            }
            None => self.dir.disk.kill(),
        }
    }
}

impl Live {
    pub(crate) fn term(&self) -> u64 {
        self.core.status().leadership.term
    }

    pub(crate) fn has_leader(&self) -> bool {
        self.core.status().leadership.leader != 0
    }

    /// Returns whether the disk or the state machine has work.
    pub(crate) fn has_work(&self) -> bool {
        !self.log_jobs.is_empty() || !self.apply_jobs.is_empty() || self.installing.is_some()
    }

    /// Returns whether clients wait for a response.
    pub(crate) fn has_requests(&self) -> bool {
        !self.barrier.is_empty() || !self.waiting.is_empty()
    }

    /// Returns whether this is a leader with entries that not all followers know to be committed.
    pub(crate) fn may_announce(&self) -> bool {
        let status = self.core.status();
        self.core.has_unannounced_commit() || (self.core.is_leader() && status.last_index > status.commit)
    }
}

impl From<Damage> for Stop {
    fn from(damage: Damage) -> Self {
        Self::Damage(damage)
    }
}

impl From<Violation> for Stop {
    fn from(violation: Violation) -> Self {
        Self::Violation(violation)
    }
}
