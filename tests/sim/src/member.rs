//! One member: its durable state, and the state that a crash destroys.

use std::collections::{BTreeMap, VecDeque};
use std::path::Path;
use std::sync::Arc;

use bytes::Bytes;
use etcd_consensus::{Core, CoreOptions, Persist, Position, ReadBarrier, RecoveredLog, bootstrap};
use etcd_proto::raftpb;
use etcd_wal::sim::{Fault, SimDisk};
use etcd_wal::{Dump, Metadata, OpenError, Options, Wal};

use crate::disk_steps::Failed;
use crate::kv::Kv;

const DIR: &str = "/wal";

/// A member.
pub(crate) struct Member {
    pub(crate) id: u64,
    pub(crate) disk: SimDisk,
    /// The durable state of the database.
    pub(crate) durable: Kv,
    /// Number of starts. It makes the contexts of read index requests unique.
    pub(crate) starts: u64,
    pub(crate) live: Option<Live>,
    /// The time of the next start if it is stopped.
    pub(crate) restart_at: u64,
    /// The fault that the disk has in this step.
    pub(crate) fault: Option<Fault>,
    /// Disk and state machine are this many times slower than those of other members.
    pub(crate) slowness: u64,
}

/// The state of a running member.
pub(crate) struct Live {
    pub(crate) core: Core,
    pub(crate) wal: Wal,
    pub(crate) barrier: ReadBarrier<Read>,
    pub(crate) log_jobs: VecDeque<LogJob>,
    pub(crate) apply_jobs: VecDeque<ApplyJob>,
    /// The round of a snapshot that is not installed yet.
    pub(crate) installing: Option<Persist>,
    pub(crate) state: Kv,
    pub(crate) received: BTreeMap<u64, Kv>,
    /// Numbers of writes that clients of this member wait for.
    pub(crate) waiting: Vec<u64>,
}

/// A read, and the minimum index of its result.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Read {
    pub(crate) min_index: u64,
}

/// Work for the disk.
pub(crate) enum LogJob {
    Round(Persist),
    Mark {
        hard_state: Option<raftpb::HardState>,
        mark: raftpb::SnapshotMetadata,
    },
    /// All earlier entries are durable. The database can be replaced now.
    Install(raftpb::SnapshotMetadata),
}

/// Work for the state machine.
pub(crate) enum ApplyJob {
    Entries(Vec<raftpb::Entry>),
    Install(raftpb::SnapshotMetadata),
    Snapshot(raftpb::Message),
}

impl Member {
    /// Creates an initial member of a cluster with `founders` members, or a member that joins (`founders` is
    /// 0).
    pub(crate) fn new(id: u64, founders: u64, seed: u64) -> Self {
        let disk = SimDisk::new();
        let metadata = Metadata { node_id: id, cluster_id: 1 };
        let mut wal =
            Wal::create(Arc::new(disk.clone()), Path::new(DIR), metadata, options()).expect("a new log");
        let mut durable = Kv::default();
        if founders > 0 {
            let begin = bootstrap((1..=founders).map(|id| (id, Bytes::from_static(b"{}"))));
            wal.append(&begin.entries, Some(&begin.hard_state), true).expect("a healthy disk");
            durable.conf_state = begin.conf_state;
        }
        drop(wal);
        disk.kill();
        let mut member =
            Self { id, disk, durable, starts: 0, live: None, restart_at: 0, fault: None, slowness: 1 };
        member.start(seed, None).expect("a healthy disk");
        member
    }

    /// Starts the member from its durable state. `fault` makes an operation of its disk fail, counted from 0.
    pub(crate) fn start(&mut self, seed: u64, fault: Option<(u64, Fault)>) -> Result<(), Failed> {
        self.starts += 1;
        self.fault = fault.map(|(_, fault)| fault);
        if let Some((operation, fault)) = fault {
            self.disk.fail_at(operation, fault);
        }
        let disk = Arc::new(self.disk.clone());
        let at = self.durable.position;
        let (mut wal, found) = match Wal::open(disk, Path::new(DIR), options(), at.index) {
            Ok(opened) => opened,
            Err(OpenError::Io { .. } | OpenError::NoSpace { .. }) if fault.is_some() => return Err(Failed),
            Err(error) => panic!("member {}, durable at {at:?}: {error}{}", self.id, self.dump()),
        };
        let recovered = RecoveredLog {
            mark: Position { index: found.mark.index, term: found.mark.term },
            entries: found.entries,
            hard_state: found.hard_state,
            applied: at,
            conf_state: self.durable.conf_state.clone(),
        };
        let core = CoreOptions {
            max_message_bytes: 4096,
            max_inflight: 8,
            max_committed_bytes: 2048,
            max_unapplied_bytes: 16 << 10,
            ..CoreOptions::new(self.id, seed)
        };
        let core = Core::new(core, recovered).expect("log and state match");
        if let Some(mark) = core.restarts_at() {
            let saved = save_mark(&mut wal, mark) && wal.append(&[], Some(&core.hard_state()), true).is_ok();
            if !saved {
                assert!(fault.is_some(), "the log refused the mark {mark:?}");
                return Err(Failed);
            }
        }
        self.disk.heal();
        self.fault = None;
        self.live = Some(Live {
            core,
            wal,
            barrier: ReadBarrier::new(self.starts << 32, 5),
            log_jobs: VecDeque::new(),
            apply_jobs: VecDeque::new(),
            installing: None,
            state: self.durable.clone(),
            received: BTreeMap::new(),
            waiting: Vec::new(),
        });
        Ok(())
    }

    /// Returns the configuration that this member has applied.
    pub(crate) fn conf_state(&self) -> raftpb::ConfState {
        self.live.as_ref().map_or(&self.durable, |live| &live.state).conf_state.clone()
    }

    /// Returns whether the database has stored all applied entries.
    pub(crate) fn is_durable(&self) -> bool {
        self.live.as_ref().is_none_or(|live| live.state.position == self.durable.position)
    }

    /// Returns the records of a log that cannot be opened.
    fn dump(&self) -> String {
        let Ok(dump) = Dump::open(&self.disk, Path::new(DIR)) else { return String::new() };
        dump.map(|record| format!("\n  {record:?}").chars().take(240).collect::<String>()).collect()
    }

    /// Stops the member. After a power failure, a part of the unsynced data is lost; otherwise only the
    /// process ends.
    pub(crate) fn crash(&mut self, power: Option<u64>, restart_at: u64) {
        self.live = None;
        self.restart_at = restart_at;
        match power {
            Some(seed) => self.disk.crash(seed),
            None => self.disk.kill(),
        }
    }
}

impl Live {
    pub(crate) fn term(&self) -> u64 {
        self.core.status().leadership.term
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

/// Saves a snapshot mark. Returns false if the disk has failed.
pub(crate) fn save_mark(wal: &mut Wal, mark: &raftpb::SnapshotMetadata) -> bool {
    let mark = etcd_proto::walpb::Snapshot {
        index: mark.index,
        term: mark.term,
        conf_state: mark.conf_state.clone(),
    };
    wal.save_mark(&mark).is_ok()
}

fn options() -> Options {
    Options { segment_bytes: 16 << 10, no_sync: false, max_wals: 2 }
}
