//! The position and the cluster of a stopped member.

use etcd_apply::records::TERM_KEY;
use etcd_apply::{Envelope, Request};
use etcd_membership::{Change, Cluster, ClusterVersion};
use etcd_proto::prost::Message as _;
use etcd_proto::raftpb::{ConfChange, ConfState, Entry, EntryType, HardState};
use etcd_proto::walpb;
use etcd_snapshot::Rows as _;
use etcd_storage::Bucket;
use etcd_wal::{FsDisk, Recovered};

use crate::{ConvertError, Database, FIRST, Kind, Location};

/// The version of a new cluster of Go's etcd, until all its members have reported theirs.
const UNDECIDED: ClusterVersion = ClusterVersion::new(3, 0);

/// The end of a log: its newest mark, and all that follows.
#[derive(Debug, Default)]
pub(crate) struct Log {
    pub(crate) mark: walpb::Snapshot,
    pub(crate) hard_state: HardState,
    pub(crate) entries: Vec<Entry>,
}

/// The state of a member, except for the rows of its database.
pub(crate) struct State {
    /// The position of the database in the log.
    pub(crate) mark: walpb::Snapshot,
    pub(crate) cluster: Cluster,
    pub(crate) log: Log,
    /// Whether the database has applied entries, but not the row with their term, which etcd 3.5 has added.
    lacks_term: bool,
}

impl Log {
    /// Reads the log without changing it. Returns `None` if there is none.
    pub(crate) fn read(location: &Location) -> Result<Option<Self>, ConvertError> {
        if location.segments()?.is_empty() {
            return Ok(None);
        }
        let Recovered { mark, hard_state, entries, .. } =
            etcd_wal::read_only(&FsDisk, &location.wal, u64::MAX)?;
        Ok(Some(Self { mark, hard_state, entries }))
    }

    fn term_of(&self, index: u64) -> Option<u64> {
        let entry = self.entries.iter().find(|entry| entry.index == index);
        entry.map(|entry| entry.term).or_else(|| (self.mark.index == index).then_some(self.mark.term))
    }
}

impl State {
    pub(crate) fn read(database: &Database, log: Log) -> Result<Self, ConvertError> {
        let index = database.applied()?;
        let (stored, logged) = (database.get_number(Bucket::META, TERM_KEY)?, log.term_of(index));
        // A received database can replace entries that are not committed.
        let term = if index <= log.hard_state.commit { logged.or(stored) } else { stored.or(logged) };
        let term = term.ok_or(ConvertError::Gap { applied: index })?;
        let cluster = etcd_snapshot::cluster(database)?;
        let conf_state = Some(etcd_snapshot::conf_state(&cluster));
        let lacks_term = index > 0 && stored.is_none() && database.kind() == Kind::Go;
        Ok(Self { mark: walpb::Snapshot { index, term, conf_state }, cluster, log, lacks_term })
    }

    /// Checks that the members in a database of Go's etcd are those in the log.
    pub(crate) fn check_members(&self) -> Result<(), ConvertError> {
        match logged_members(&self.log, self.mark.index, &self.cluster)? {
            Some(logged) => Ok(etcd_snapshot::check_members(&self.cluster, &logged)?),
            None => Ok(()),
        }
    }

    /// Returns whether etcd 3.4 or older has written the data, or may be in the cluster.
    pub(crate) fn is_too_old(&self) -> bool {
        self.lacks_term || (self.has_old_version() && !self.has_version_of_old_backup())
    }

    /// Returns whether a later `etcdutl` has restored the member from a backup of etcd 3.4. It keeps the version of
    /// the old cluster. The new cluster has not had an election yet.
    pub(crate) fn has_version_of_old_backup(&self) -> bool {
        self.has_old_version() && !self.lacks_term && self.log.hard_state.term == 1
    }

    fn has_old_version(&self) -> bool {
        self.cluster.version().is_some_and(|version| version > UNDECIDED && version < FIRST)
    }

    /// Returns the highest cluster version that an entry after the last applied one sets, and the index of this entry.
    pub(crate) fn pending_version(&self) -> Option<(ClusterVersion, u64)> {
        let entries = self.log.entries.iter().filter(|entry| entry.index > self.mark.index);
        let versions = entries.filter(|entry| entry.r#type() == EntryType::EntryNormal).filter_map(|entry| {
            match Envelope::decode(entry.data.clone()).ok()?.request {
                Request::ClusterVersionSet(request) => Some((request.ver.parse().ok()?, entry.index)),
                _ => None,
            }
        });
        versions.max()
    }
}

/// Returns Raft's configuration at `index`, according to the log. Returns `None` if its mark is from etcd 3.4, which wrote
/// no configuration. The log also contains refused additions, so only those of members in `cluster` count.
pub(crate) fn logged_members(
    log: &Log,
    index: u64,
    cluster: &Cluster,
) -> Result<Option<ConfState>, ConvertError> {
    let first = (log.mark.index == 0).then(ConfState::default);
    let Some(mut state) = log.mark.conf_state.clone().or(first) else { return Ok(None) };
    let applied = log.entries.iter().filter(|entry| entry.index > log.mark.index && entry.index <= index);
    for entry in applied.filter(|entry| entry.r#type() == EntryType::EntryConfChange) {
        let change = ConfChange::decode(entry.data.clone())?;
        let id = change.node_id;
        let is_learner = state.learners.contains(&id);
        let is_new = !is_learner && !state.voters.contains(&id);
        match Change::decode(change.r#type, id, &change.context) {
            Ok(Change::Add(member)) if is_new && cluster.member(member.id).is_some() => {
                let role = if member.is_learner { &mut state.learners } else { &mut state.voters };
                role.push(id);
            }
            Ok(Change::Promote(_)) if is_learner => {
                state.learners.retain(|other| *other != id);
                state.voters.push(id);
            }
            Ok(Change::Remove(_)) => {
                state.learners.retain(|other| *other != id);
                state.voters.retain(|other| *other != id);
            }
            _ => {}
        }
    }
    Ok(Some(state))
}
