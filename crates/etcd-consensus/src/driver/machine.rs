//! The replicated state machine, as the driver needs it.

use std::cell::RefCell;
use std::sync::Arc;
use std::sync::mpsc::SyncSender;
use std::time::Instant;

use crossbeam_channel::bounded;
use etcd_proto::raftpb;

use super::control::{AnyConfChange, Control};
use super::shared::Shared;
use crate::ConfChangeError;

/// The replicated state machine. The `apply` thread calls it, one call at a time.
pub trait StateMachine: Send + 'static {
    /// A fixed state that can be sent to a follower. The driver does not interpret it.
    type Snapshot: Send + 'static;

    /// Applies committed entries, in order. If the machine accepts a configuration change, it must pass it to
    /// `context` before it applies the next entry, and store the returned configuration. After a restart,
    /// entries beyond [`StateMachine::durable_index`] are applied again.
    ///
    /// # Errors
    /// Stops the member. Return an error only if the state can no longer be trusted.
    fn apply(&mut self, entries: &[raftpb::Entry], context: &ApplyContext) -> Result<(), Stop>;

    /// Returns the index up to which the state is durable. Called often, so it must be fast.
    fn durable_index(&self) -> u64;

    /// Called when a snapshot mark begins to wait for [`Self::durable_index`]. Must not block. A state machine that makes its
    /// changes durable rarely should do so now.
    fn request_durability(&self) {}

    /// Returns the approximate size of a snapshot in bytes. A small state needs few entries in memory, because its
    /// snapshot is cheap. Called often, so it must be fast.
    fn snapshot_size(&self) -> u64 {
        u64::MAX
    }

    /// Returns the current state, for member `to`. The metadata must be that of the last applied entry.
    ///
    /// # Errors
    /// Stops the member.
    fn snapshot_for(&mut self, to: u64) -> Result<(raftpb::SnapshotMetadata, Self::Snapshot), Stop>;

    /// Replaces the state by a received snapshot, durably, before returning. The data arrived before the
    /// message; its index identifies it.
    ///
    /// # Errors
    /// Stops the member.
    fn install(&mut self, snapshot: &raftpb::SnapshotMetadata) -> Result<(), Stop>;
}

/// The reason why a member has to stop.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("{reason}")]
pub struct Stop {
    /// The text for the operator.
    pub reason: String,
    /// The kind of the failure. It decides the steps before the next start.
    pub kind: StopKind,
}

/// The failures that need different remedies.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum StopKind {
    /// The disk of the log is full. Nothing that was acknowledged is lost; the member can start again when there is space.
    DiskFull,
    /// The member has lost acknowledged entries, and must not start again under its id. See [`LostLog`](crate::LostLog).
    LogLost {
        /// The member whose heartbeat has proven it.
        leader: u64,
    },
    /// Any other failure.
    Other,
}

impl Stop {
    /// Creates a reason of the kind [`StopKind::Other`] from a text of one line.
    pub fn new(reason: impl Into<String>) -> Self {
        Self { reason: reason.into(), kind: StopKind::Other }
    }
}

/// The services of the driver that a state machine can use while it applies entries.
#[derive(Debug)]
pub struct ApplyContext {
    controls: SyncSender<Control>,
    shared: Arc<Shared>,
    /// The configuration as of the newest applied change.
    conf_state: RefCell<raftpb::ConfState>,
    pub(super) committed: Instant,
}

/// The error of applying a configuration change.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum ApplyConfError {
    /// The change was refused, as on every other member. The configuration stays the same.
    #[error("configuration change refused")]
    Refused {
        /// The reason.
        source: ConfChangeError,
    },
    /// The member is stopping.
    #[error("stopped")]
    Stopped,
}

impl ApplyContext {
    pub(super) fn new(
        controls: SyncSender<Control>,
        shared: Arc<Shared>,
        conf_state: raftpb::ConfState,
    ) -> Self {
        Self { controls, shared, conf_state: RefCell::new(conf_state), committed: Instant::now() }
    }

    /// Returns the time at which this member learned that the entries of the present call are committed.
    pub fn committed(&self) -> Instant {
        self.committed
    }

    /// Returns the configuration as of the newest applied change.
    pub fn conf_state(&self) -> raftpb::ConfState {
        self.conf_state.borrow().clone()
    }

    pub(super) fn set_conf_state(&self, state: raftpb::ConfState) {
        self.conf_state.replace(state);
    }

    /// Applies a committed configuration change, and returns the new configuration, which must be stored.
    /// Waits for the `raft` thread, which never waits for this thread.
    ///
    /// # Errors
    /// If the change is refused, or the member stops.
    pub fn apply_conf_change(&self, change: raftpb::ConfChange) -> Result<raftpb::ConfState, ApplyConfError> {
        self.ask(AnyConfChange::V1(change))
    }

    /// Applies a committed configuration change of version 2; see [`ApplyContext::apply_conf_change`].
    ///
    /// # Errors
    /// If the change is refused, or the member stops.
    pub fn apply_conf_change_v2(
        &self,
        change: raftpb::ConfChangeV2,
    ) -> Result<raftpb::ConfState, ApplyConfError> {
        self.ask(AnyConfChange::V2(change))
    }

    fn ask(&self, change: AnyConfChange) -> Result<raftpb::ConfState, ApplyConfError> {
        let (reply, response) = bounded(1);
        self.controls.send(Control::ConfChange { change, reply }).map_err(|_| ApplyConfError::Stopped)?;
        self.shared.wake();
        let response = response.recv().map_err(|_| ApplyConfError::Stopped)?;
        let state = response.map_err(|source| ApplyConfError::Refused { source })?;
        self.set_conf_state(state.clone());
        Ok(state)
    }
}
