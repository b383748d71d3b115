//! The core: the Raft state of one member, without clock, threads, disk or network.

use std::collections::VecDeque;

use bytes::Bytes;
use etcd_proto::raftpb;
use raft::eraftpb;
use raft::{RawNode, StateRole};

use crate::convert::{entry, message};
use crate::logger;
use announce::Announced;
use applied::AppliedConf;
use held_change::HeldChange;
use lost_leader::EarlyElections;
use lost_log::{Acknowledged, LostLog};
use options::CoreOptions;
use output::{Leadership, Role};
use read_requests::ReadRequests;
use recover::{LoadError, RecoveredLog};
use sent_snapshots::Delivered;
use storage::LogStore;
use successor::Contacts;
use timeouts::Timeouts;
use transfer::PendingTransfer;
use validate::StepError;

mod announce;
mod applied;
mod held_change;
pub(crate) mod idle;
mod lost_leader;
pub(crate) mod lost_log;
mod membership;
pub(crate) mod options;
pub(crate) mod output;
mod progress;
mod read_requests;
mod reads;
pub(crate) mod recover;
mod rounds;
mod sent_snapshots;
mod stalled_log;
pub(crate) mod status;
pub(crate) mod storage;
mod successor;
#[cfg(test)]
mod tests;
mod timeouts;
mod transfer;
mod trim;
pub(crate) mod validate;

pub use membership::{ConfChangeError, TransferError};
pub use reads::ReadIndexError;

/// The error of proposing entries.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum ProposeError {
    /// This member does not know a leader.
    #[error("no leader")]
    NoLeader,
    /// The leader is transferring leadership to another member.
    #[error("leadership is being transferred")]
    Transferring,
    /// Too many bytes are uncommitted or not yet applied.
    #[error("too many entries are uncommitted or not applied")]
    Overloaded,
    /// The configuration change cannot be decoded.
    #[error("malformed configuration change")]
    Malformed,
}

/// The Raft state of one member. Give it an input, then call [`Core::take_output`] until it returns `None`.
pub struct Core {
    raw: RawNode<LogStore>,
    options: CoreOptions,
    timeouts: Timeouts,
    /// The current election timeout in ticks, and the term and role that it was drawn for.
    timeout: usize,
    drawn_for: (u64, StateRole),
    /// Numbers of the rounds that are not durable yet, and whether they change the log.
    rounds: VecDeque<(u64, bool)>,
    /// The number of ticks in which rounds have waited and none has become durable.
    ticks_without_sync: usize,
    /// A hard state in which only the commit index changed. It is saved together with the next round that
    /// must be synced.
    unsaved: Option<eraftpb::HardState>,
    leadership: Leadership,
    applied_conf: AppliedConf,
    announced: Announced,
    /// Read index requests to this leader.
    read_requests: ReadRequests,
    /// See [`Core::hold_heartbeat_rounds`].
    holds_heartbeat_rounds: bool,
    /// Committed entries that were returned but not applied yet: the last index and the size in bytes of each
    /// batch.
    unapplied: VecDeque<(u64, u64)>,
    unapplied_bytes: u64,
    /// The index that the state machine reported as applied. Raft gets it as soon as it can accept it.
    applied: u64,
    /// A snapshot that was returned but is not applied yet.
    installing: Option<eraftpb::SnapshotMetadata>,
    /// New members get a snapshot instead of the entries up to this index.
    hidden: u64,
    /// The commit index of the last hard state that was returned to be saved.
    saved_commit: u64,
    restarts_at: Option<raftpb::SnapshotMetadata>,
    /// A leadership transfer to this member that cannot be completed yet.
    transfer: Option<PendingTransfer>,
    early_elections: Option<EarlyElections>,
    delivered: Vec<Delivered>,
    held_change: Option<HeldChange>,
    contacts: Contacts,
    acknowledged: Acknowledged,
    lost_log: Option<LostLog>,
}

impl std::fmt::Debug for Core {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Core").field("status", &self.status()).finish_non_exhaustive()
    }
}

impl Core {
    /// Creates a member that continues from its log and its state machine.
    ///
    /// # Errors
    /// If log and state machine do not fit together, or the options are invalid.
    pub fn new(options: CoreOptions, recovered: RecoveredLog) -> Result<Self, LoadError> {
        let (store, restart) = recover::load(recovered)?;
        let applied = store.applied;
        let start = raftpb::SnapshotMetadata {
            conf_state: Some(crate::convert::conf::state_from_raft(store.conf_state.clone())),
            index: store.base.index,
            term: store.base.term,
        };
        let applied_conf = AppliedConf::restore(&store.conf_state).map_err(|_| LoadError::ConfState)?;
        let saved_commit = store.hard_state.commit;
        let config = options.config(applied);
        let raw = RawNode::new(&config, store, &logger::logger())
            .map_err(|source| LoadError::Settings { source })?;
        let mut timeouts = Timeouts::new(options.seed, config.min_election_tick, config.max_election_tick);
        let mut core = Self {
            timeout: timeouts.draw(),
            drawn_for: (raw.raft.term, raw.raft.state),
            leadership: Leadership { term: raw.raft.term, ..Leadership::default() },
            acknowledged: Acknowledged::new(raw.raft.term),
            lost_log: None,
            timeouts,
            raw,
            options,
            rounds: VecDeque::new(),
            ticks_without_sync: 0,
            unsaved: None,
            applied_conf,
            announced: Announced::default(),
            read_requests: ReadRequests::default(),
            holds_heartbeat_rounds: false,
            unapplied: VecDeque::new(),
            unapplied_bytes: 0,
            applied,
            installing: None,
            hidden: 0,
            saved_commit,
            restarts_at: restart.then_some(start),
            transfer: None,
            early_elections: None,
            delivered: Vec::new(),
            held_change: None,
            contacts: Contacts::default(),
        };
        core.hide_entries();
        core.set_timeout();
        Ok(core)
    }

    /// Returns a snapshot mark if the state machine holds a snapshot that the log has not committed. This mark,
    /// and the hard state from [`Core::hard_state`], must be written to the log before anything else.
    pub fn restarts_at(&self) -> Option<&raftpb::SnapshotMetadata> {
        self.restarts_at.as_ref()
    }

    /// Counts one tick.
    pub fn tick(&mut self) {
        if self.lost_log.is_some() {
            return;
        }
        self.read_requests.tick();
        self.tick_transfer();
        self.tick_early_elections();
        self.tick_delivered();
        self.tick_held_change();
        self.contacts.tick(self.options.election_ticks);
        self.tick_stalled_log();
        let raft = &mut self.raw.raft;
        let due = raft.election_elapsed + 1 >= self.timeout;
        if due && raft.state != StateRole::Leader && !self.may_campaign() {
            // Time must pass, so that this member can vote for others, but no election may start.
            self.raw.raft.election_elapsed += 1;
            return;
        }
        self.raw.tick();
        self.set_timeout();
    }

    /// Starts an election now, if this member is a voter, its log is durable and no snapshot is being
    /// installed. Returns whether an election was started.
    pub fn campaign(&mut self) -> bool {
        let may =
            self.may_campaign() && self.raw.raft.promotable() && self.raw.raft.state != StateRole::Leader;
        let started = may && self.raw.campaign().is_ok();
        self.set_timeout();
        started
    }

    /// Handles a message from another member.
    ///
    /// # Errors
    /// If raft could not handle the message. The message is dropped, which Raft tolerates. After
    /// [`StepError::LogLost`], the member must stop.
    pub fn step(&mut self, mut message: raftpb::Message) -> Result<(), StepError> {
        if let Some(lost) = self.lost_log {
            return Err(StepError::LogLost(lost));
        }
        let kind = validate::check(self, &message)?;
        match kind {
            raftpb::MessageType::MsgHeartbeat => message.commit = self.commit_of_heartbeat(&message)?,
            raftpb::MessageType::MsgApp => self.check_unconfirmed(&message)?,
            _ => {}
        }
        self.record_contact(message.from);
        if self.ignores(kind, &message)? {
            return Ok(());
        }
        if kind == raftpb::MessageType::MsgTimeoutNow {
            self.accept_transfer(message);
            return Ok(());
        }
        if kind == raftpb::MessageType::MsgReadIndex && self.is_leader() {
            self.handle_read_index(message);
            return Ok(());
        }
        if kind == raftpb::MessageType::MsgProp
            && matches!(&message.entries[..], [entry] if entry.r#type() == raftpb::EntryType::EntryConfChange)
        {
            self.hold_change(message.entries.remove(0));
            return Ok(());
        }
        let from = message.from;
        let unknown = StepError::UnknownType(message.r#type);
        let message = message::to_raft(message).ok_or(unknown)?;
        let outcome = self.raw.step(message);
        self.set_timeout();
        match outcome {
            Ok(()) => Ok(()),
            Err(raft::Error::StepPeerNotFound) => Err(StepError::UnknownPeer { from }),
            Err(_) => Err(StepError::Dropped),
        }
    }

    /// Proposes `batch` as one message with one entry per item, in this order. A follower forwards it to the
    /// leader; it may get lost on the way.
    ///
    /// # Errors
    /// No entry of the batch was proposed.
    pub fn propose(&mut self, batch: Vec<Bytes>) -> Result<(), ProposeError> {
        if batch.is_empty() {
            return Ok(());
        }
        self.propose_entries(batch.into_iter().map(entry::proposal).collect())
    }

    /// Takes the data out of proposals that a follower forwarded to this leader. The caller can then propose
    /// them together with others; raft would replicate each message by itself. The same applies if there is no leader:
    /// this member has just handed over, and raft would drop them. Any other message is returned, for [`Core::step`].
    ///
    /// # Errors
    /// The message, unchanged.
    pub fn take_forwarded(&self, message: Box<raftpb::Message>) -> Result<Vec<Bytes>, Box<raftpb::Message>> {
        let is_data = |entry: &raftpb::Entry| entry.r#type() == raftpb::EntryType::EntryNormal;
        let is_proposal =
            message.r#type() == raftpb::MessageType::MsgProp && message.entries.iter().all(is_data);
        let has_other_leader = !self.is_leader() && self.raw.raft.leader_id != raft::INVALID_ID;
        if has_other_leader || !is_proposal || validate::check(self, &message).is_err() {
            return Err(message);
        }
        Ok(message.entries.into_iter().map(|entry| entry.data).collect())
    }

    /// Proposes a configuration change. It waits until the leader has applied the previous change. If that one is not
    /// even committed, raft replaces the new change by an empty entry. A leader that the change removes transfers
    /// its leadership first.
    ///
    /// # Errors
    /// Nothing was proposed.
    pub fn propose_conf_change(&mut self, change: &raftpb::ConfChange) -> Result<(), ProposeError> {
        let data = Bytes::from(etcd_proto::prost::Message::encode_to_vec(change));
        if !validate::check_conf_change(&data) {
            return Err(ProposeError::Malformed);
        }
        let r#type = raftpb::EntryType::EntryConfChange.into();
        self.can_propose()?;
        self.hold_change(raftpb::Entry { r#type, data, ..raftpb::Entry::default() });
        Ok(())
    }

    /// Checks whether a proposal would be accepted now. If not, a driver keeps its proposals back.
    ///
    /// # Errors
    /// The error that [`Core::propose`] would return.
    pub fn can_propose(&self) -> Result<(), ProposeError> {
        let raft = &self.raw.raft;
        let limit = usize::try_from(self.options.max_uncommitted_bytes).unwrap_or(usize::MAX);
        if raft.leader_id == raft::INVALID_ID {
            Err(ProposeError::NoLeader)
        } else if raft.state != StateRole::Leader {
            Ok(())
        } else if raft.lead_transferee.is_some() {
            Err(ProposeError::Transferring)
        } else if self.is_overloaded() || raft.uncommitted_size() >= limit {
            Err(ProposeError::Overloaded)
        } else {
            Ok(())
        }
    }

    fn propose_entries(&mut self, entries: Vec<eraftpb::Entry>) -> Result<(), ProposeError> {
        self.can_propose()?;
        let mut message = eraftpb::Message::default();
        message.set_msg_type(eraftpb::MessageType::MsgPropose);
        message.from = self.options.id;
        message.set_entries(entries.into());
        self.raw.step(message).map_err(|_| match self.raw.raft.leader_id {
            raft::INVALID_ID => ProposeError::NoLeader,
            _ => ProposeError::Overloaded,
        })
    }

    /// Returns whether a valid message must not reach raft 0.7.0 in its current state.
    fn ignores(&self, kind: raftpb::MessageType, message: &raftpb::Message) -> Result<bool, StepError> {
        use raftpb::MessageType as Kind;
        let raft = &self.raw.raft;
        Ok(match kind {
            // only a leader can hand over
            Kind::MsgTransferLeader => raft.state != StateRole::Leader,
            // a new leader's log must be durable
            Kind::MsgVoteResp | Kind::MsgPreVoteResp => !self.log_is_durable(),
            // this rejection is older than the follower's latest acknowledgement
            Kind::MsgAppResp if message.reject && message.term == raft.term => {
                raft.prs().get(message.from).is_some_and(|pr| message.index <= pr.matched)
            }
            Kind::MsgApp if !message.entries.is_empty() && self.is_overloaded() => {
                return Err(StepError::Overloaded);
            }
            _ => false,
        })
    }

    /// Returns whether raft may start an election. The log must be durable, and raft reads it from
    /// the applied index on, which a snapshot may have removed.
    fn may_campaign(&self) -> bool {
        self.installing.is_none() && self.log_is_durable() && self.raw.raft.msgs.is_empty()
    }

    fn log_is_durable(&self) -> bool {
        self.raw.raft.raft_log.unstable_entries().is_empty()
            && self.raw.raft.snap().is_none()
            && self.rounds.iter().all(|(_, changes_log)| !changes_log)
    }

    fn is_overloaded(&self) -> bool {
        self.unapplied_bytes > self.options.max_unapplied_bytes
    }

    /// Replaces raft's random timeout by one from our seed, so that a run can be repeated.
    fn set_timeout(&mut self) {
        let raft = &mut self.raw.raft;
        let now = (raft.term, raft.state);
        if now != self.drawn_for {
            self.drawn_for = now;
            self.timeout = self.timeouts.draw();
        }
        raft.set_randomized_election_timeout(self.timeout);
    }
}
