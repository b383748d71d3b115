//! Applies committed entries in order.

mod callbacks;
mod error;
mod keys;
mod old_versions;

use etcd_failpoints::{Failpoint, reach};
use etcd_mvcc::{CompactError, Store, WriteTxn, Writer};
use etcd_proto::raftpb::{ConfChange, ConfState, Entry, EntryType};
use etcd_storage::{Bucket, Storage};
use tracing::warn;

pub use self::callbacks::{Observer, Reconfigure};
pub use self::error::{Fatal, OpenError};
use self::keys::apply_keys;
pub use self::old_versions::{has_ranges, leaves_out_ranges};
use crate::alarms::AlarmState;
use crate::auth::{AuthEvent, AuthState};
use crate::downgrade::DowngradeState;
use crate::envelope::{DecodeError, Envelope, Request};
use crate::leases::{LeaseWriter, Leases};
use crate::members::{ClusterState, MembershipChange};
use crate::outcome::{ApplyError, Outcome, Response};
use crate::v2::V2Keys;
use crate::{conf_change, conf_state, records};

/// The options of a [`Machine`].
#[derive(Debug, Clone, Default)]
pub struct Options {
    /// The options of the key-value store.
    pub mvcc: etcd_mvcc::Options,
    /// The maximum number of learners in the cluster.
    pub max_learners: usize,
    /// The rules for expiring leases on the leader. They do not affect the result of entries.
    pub leases: etcd_lease::Options,
}

/// The replicated state machine of one member.
pub struct Machine {
    storage: Storage,
    store: Store,
    writer: Writer,
    v2: V2Keys,
    leases: LeaseWriter,
    cluster: ClusterState,
    auth: AuthState,
    alarms: AlarmState,
    downgrade: DowngradeState,
    conf_state: Option<ConfState>,
    max_learners: usize,
    applied: u64,
    term: u64,
}

impl Machine {
    /// Loads the state from the storage.
    ///
    /// # Errors
    /// If the state could not be read or is not valid.
    pub fn open(storage: Storage, cluster: ClusterState, options: Options) -> Result<Self, OpenError> {
        let (store, writer) = Store::open(storage.clone(), options.mvcc)?;
        let v2 = V2Keys::open(&storage)?;
        let mut leases = LeaseWriter::new(Leases::new(options.leases));
        leases.load(&storage, store.take_leases())?;
        cluster.load(&storage)?;
        let auth = AuthState::open(&storage)?;
        let (alarms, downgrade) = (AlarmState::default(), DowngradeState::default());
        alarms.load(&storage)?;
        downgrade.load(&storage)?;
        let conf_state = conf_state::load(&storage)?;
        let applied = storage.durable_index();
        let term = load_term(&storage)?;
        let max_learners = options.max_learners;
        Ok(Self {
            storage,
            store,
            writer,
            v2,
            leases,
            cluster,
            auth,
            alarms,
            downgrade,
            conf_state,
            max_learners,
            applied,
            term,
        })
    }

    /// Returns the index of the last applied entry. After [`Machine::open`], this is the stored index.
    pub fn applied(&self) -> u64 {
        self.applied
    }

    /// Returns the term of the last applied entry.
    pub fn applied_term(&self) -> u64 {
        self.term
    }

    /// Returns Raft's configuration at the applied index, or `None` before the first membership change.
    pub fn conf_state(&self) -> Option<&ConfState> {
        self.conf_state.as_ref()
    }

    /// Returns the key-value store. It can be read from any thread.
    pub fn store(&self) -> &Store {
        &self.store
    }

    /// Returns the users and roles. They can be read from any thread.
    pub fn auth(&self) -> &AuthState {
        &self.auth
    }

    /// Returns the alarms. They can be read from any thread.
    pub fn alarms(&self) -> &AlarmState {
        &self.alarms
    }

    /// Returns the current downgrade. It can be read from any thread.
    pub fn downgrade(&self) -> &DowngradeState {
        &self.downgrade
    }

    /// Returns the v2 keys. They can be read and watched from any thread.
    pub fn v2(&self) -> &V2Keys {
        &self.v2
    }

    /// Returns the leases.
    pub fn leases(&self) -> &Leases {
        self.leases.leases()
    }

    /// Applies a committed entry. Skips it if it was already applied.
    ///
    /// # Errors
    /// If the member must stop.
    pub fn apply(
        &mut self,
        entry: &Entry,
        raft: &mut dyn Reconfigure,
        observer: &mut dyn Observer,
    ) -> Result<(), Fatal> {
        let index = entry.index;
        if index <= self.applied {
            return Ok(());
        }
        if index != self.applied + 1 {
            return Err(Fatal::Gap { index, applied: self.applied });
        }
        match entry.r#type() {
            EntryType::EntryNormal => {
                reach(Failpoint::BeforeApplyOneEntryNormal);
                self.apply_normal(entry, observer)?;
            }
            EntryType::EntryConfChange | EntryType::EntryConfChangeV2 => {
                reach(Failpoint::BeforeApplyOneConfChange);
                self.apply_conf_change(entry, raft, observer)?;
            }
        }
        self.applied = index;
        self.term = entry.term;
        Ok(())
    }

    /// Reloads the state after the storage was replaced by a snapshot. `index` is the index of the snapshot.
    ///
    /// # Errors
    /// If the state could not be read or is not valid.
    pub fn reload(&mut self, index: u64, observer: &mut dyn Observer) -> Result<(), OpenError> {
        self.store.reload()?;
        self.v2.reload(&self.storage)?;
        self.leases.load(&self.storage, self.store.take_leases())?;
        self.cluster.load(&self.storage)?;
        self.auth.reload(&self.storage)?;
        // This member has missed logins and revocations.
        observer.tokens_changed(AuthEvent::AllRevoked);
        self.alarms.load(&self.storage)?;
        self.downgrade.load(&self.storage)?;
        self.conf_state = conf_state::load(&self.storage)?;
        self.term = load_term(&self.storage)?;
        self.applied = index;
        observer.membership_changed(MembershipChange::Replaced);
        observer.leases_changed();
        Ok(())
    }

    fn apply_normal(&mut self, entry: &Entry, observer: &mut dyn Observer) -> Result<(), Fatal> {
        let index = entry.index;
        let mut txn = begin(&mut self.writer, entry, self.term);
        // The first entry of a new leader is empty.
        if entry.data.is_empty() {
            return commit(txn, index);
        }
        let envelope = match Envelope::decode(entry.data.clone()) {
            Ok(envelope) => envelope,
            Err(DecodeError::Unknown { field }) => {
                warn!(
                    index,
                    field,
                    "log entry carries a request that this version does not know; it changes nothing here"
                );
                return commit(txn, index);
            }
            Err(source) => {
                Envelope::decode_bare_v2(entry.data.clone()).ok_or(Fatal::Malformed { index, source })?
            }
        };
        let rejection = self.alarms.rejection(&envelope.request);
        let is_refused = rejection.is_some();
        let permitted = self.auth.authorize(&envelope, &|id, from| self.leases.leases().next_key(id, from));
        let mut outcome = match &envelope.request {
            _ if permitted.is_err() => permitted.map(|()| Response::Done).map_err(ApplyError::from),
            Request::Auth(request) => self
                .auth
                .apply(request, index, txn.batch(), &mut |event| observer.tokens_changed(event))
                .map_err(ApplyError::from),
            _ if rejection.is_some() => rejection.map_or(Ok(Response::Done), Err),
            Request::Alarm(request) => Ok(Response::Alarms(self.alarms.apply(request, txn.batch()))),
            Request::DowngradeInfoSet(request) => {
                self.downgrade.apply(request, txn.batch());
                Ok(Response::Done)
            }
            Request::ClusterVersionSet(request) => {
                self.cluster.set_version(&request.ver, txn.batch());
                Ok(Response::Done)
            }
            Request::ClusterMemberAttrSet(request) => {
                self.cluster.set_attributes(request, txn.batch());
                Ok(Response::Done)
            }
            Request::V2(request) => self.v2.apply(request, &self.cluster, txn.batch()),
            request @ (Request::Put(_)
            | Request::DeleteRange(_)
            | Request::Txn(_)
            | Request::Compaction(_)
            | Request::LeaseGrant(_)
            | Request::LeaseRevoke(_)
            | Request::LeaseCheckpoint(_)) => apply_keys(&mut txn, &mut self.leases, request),
        };
        outcome = same_on_all_members(outcome, index)?;
        if outcome.is_err()
            && !is_refused
            && let Some(rest) = old_versions::without_ranges(&envelope, self.cluster.get().version())
            && self.auth.authorize(&rest, &|id, from| self.leases.leases().next_key(id, from)).is_ok()
            && let Err(error) = apply_keys(&mut txn, &mut self.leases, &rest.request)
        {
            outcome = same_on_all_members(Err(error), index)?;
        }
        self.leases.update_keys(txn.events());
        commit(txn, index)?;
        if matches!(envelope.request, Request::LeaseGrant(_) | Request::LeaseRevoke(_)) {
            observer.leases_changed();
        }
        // As in etcd, it is not a failure if the revision is already compacted.
        let has_succeeded = matches!(outcome, Ok(_) | Err(ApplyError::Compact(CompactError::Compacted)));
        if has_succeeded {
            self.alarms.note_carried_out(&envelope.request);
        }
        observer.carried_out(envelope.request.kind(), has_succeeded);
        if envelope.id != 0 {
            observer.applied(envelope.id, outcome);
        }
        Ok(())
    }

    fn apply_conf_change(
        &mut self,
        entry: &Entry,
        raft: &mut dyn Reconfigure,
        observer: &mut dyn Observer,
    ) -> Result<(), Fatal> {
        let index = entry.index;
        let (raft_change, change) =
            conf_change::decode(entry).map_err(|source| Fatal::ConfChange { index, source })?;
        let checked = self.cluster.check(&change, self.max_learners);
        // Raft must always receive the entry. With the node id 0, it changes nothing.
        let node_id = if checked.is_ok() { raft_change.node_id } else { 0 };
        let id = raft_change.id;
        let state = raft
            .apply_conf_change(ConfChange { node_id, ..raft_change })
            .map_err(|reason| Fatal::Reconfigure { index, reason })?;
        let mut txn = begin(&mut self.writer, entry, self.term);
        records::conf_state(&state).put(txn.batch());
        let outcome = checked.map(|()| self.cluster.make(&change, txn.batch()));
        self.conf_state = Some(state);
        commit(txn, index)?;
        // The log may not have the new commit index yet. After a crash, this member would wait for the votes of members
        // that are gone.
        self.storage.commit().map_err(|source| Fatal::Commit { index, source })?;
        let outcome = match outcome {
            Ok(effect) => {
                observer.membership_changed(effect);
                Ok(Response::Members(self.cluster.members()))
            }
            Err(error) => {
                warn!(index, %error, "a membership change was refused");
                Err(ApplyError::Membership(error))
            }
        };
        if id != 0 {
            observer.applied(id, outcome);
        }
        Ok(())
    }
}

fn begin<'a>(writer: &'a mut Writer, entry: &Entry, applied_term: u64) -> WriteTxn<'a> {
    let mut txn = writer.begin(entry.index);
    if entry.term != applied_term {
        records::term(entry.term).put(txn.batch());
    }
    txn
}

/// Stops the member if the outcome is an error of its own storage.
fn same_on_all_members(outcome: Outcome, index: u64) -> Result<Outcome, Fatal> {
    match outcome {
        Err(ApplyError::Write(source)) if !source.is_deterministic() => Err(Fatal::Read { index, source }),
        outcome => Ok(outcome),
    }
}

fn load_term(storage: &Storage) -> Result<u64, etcd_storage::ReadError> {
    let stored = storage.get(Bucket::META, records::TERM_KEY)?;
    let bytes = stored.as_deref().and_then(|term| <[u8; 8]>::try_from(term).ok());
    Ok(bytes.map_or(0, u64::from_be_bytes))
}

fn commit(txn: WriteTxn<'_>, index: u64) -> Result<(), Fatal> {
    txn.commit().map(drop).map_err(|source| Fatal::Storage { index, source })
}

#[cfg(test)]
mod tests;
