//! Creates or opens the WAL of a member.

use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::{fs, io};

use bytes::Bytes;
use etcd_apply::Machine;
use etcd_bootstrap::{InitialCluster, Mode};
use etcd_consensus::{Position, RecoveredLog, bootstrap};
use etcd_membership::Member;
use etcd_proto::prost::Message as _;
use etcd_proto::raftpb::{ConfChange, ConfState, Entry, EntryType};
use etcd_wal::{AppendError, CreateError, FsDisk, Metadata, OpenError, Options, Wal};
use tracing::{info, warn};

/// The log cannot be used.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum LogOpenError {
    /// A new log cannot be created.
    #[error("cannot create the write-ahead log")]
    Create(#[from] CreateError),
    /// An existing log cannot be opened.
    #[error("cannot open the write-ahead log")]
    Open(#[from] OpenError),
    /// The directory cannot be read, or an empty log cannot be removed.
    #[error("cannot use the log directory {path}")]
    Directory {
        /// The directory.
        path: PathBuf,
        /// The reason.
        source: io::Error,
    },
    /// The first entries cannot be written.
    #[error("cannot write the first entries of the log")]
    Begin(#[from] AppendError),
}

/// A log that is ready for Raft, with the ids of its member and cluster.
pub(crate) struct OpenLog {
    pub(crate) wal: Wal,
    pub(crate) recovered: RecoveredLog,
    pub(crate) metadata: Metadata,
}

/// Returns whether this member has a log. If it has one, this is not its first start.
pub(crate) fn exists(dir: &Path) -> Result<bool, LogOpenError> {
    match etcd_wal::exists(&FsDisk, dir) {
        Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(false),
        found => found.map_err(|source| LogOpenError::Directory { path: dir.to_owned(), source }),
    }
}

/// Removes a log that is [blank](is_blank).
pub(crate) fn discard(dir: &Path) -> Result<(), LogOpenError> {
    fs::remove_dir_all(dir).map_err(|source| LogOpenError::Directory { path: dir.to_owned(), source })
}

/// Creates the log of a new member.
pub(crate) fn begin(dir: &Path, options: Options, initial: &InitialCluster) -> Result<OpenLog, LogOpenError> {
    let metadata = Metadata { node_id: initial.local_id.get(), cluster_id: initial.cluster_id.get() };
    let mut wal = Wal::create(Arc::new(FsDisk), dir, metadata, options)?;
    let mut recovered = RecoveredLog::default();
    if initial.mode == Mode::New {
        let members = initial.members.iter().map(|member| {
            let json =
                serde_json::to_vec(member).unwrap_or_else(|error| unreachable!("a member as JSON: {error}"));
            (member.id.get(), Bytes::from(json))
        });
        let first = bootstrap(members);
        wal.append(&first.entries, Some(&first.hard_state), true)?;
        recovered.entries = first.entries;
        recovered.hard_state = first.hard_state;
        recovered.conf_state = first.conf_state;
    }
    Ok(OpenLog { wal, recovered, metadata })
}

/// Reads the log of an existing member, beginning at the applied index of `machine`.
pub(crate) fn reopen(dir: &Path, options: Options, machine: &Machine) -> Result<OpenLog, LogOpenError> {
    let applied = Position { index: machine.applied(), term: machine.applied_term() };
    let (wal, found) = Wal::open(Arc::new(FsDisk), dir, options, applied.index)?;
    if let Some(repair) = found.repaired {
        warn!(path = %repair.path.display(), offset = repair.offset, "repaired WAL: cut off a write that a crash interrupted");
    }
    info!(
        mark = found.mark.index,
        entries = found.entries.len(),
        commit = found.hard_state.commit,
        term = found.hard_state.term,
        applied = applied.index,
        "restarting local member"
    );
    let conf_state = machine.conf_state().cloned().unwrap_or_else(|| founding_conf_state(&found.entries));
    let recovered = RecoveredLog {
        mark: Position { index: found.mark.index, term: found.mark.term },
        entries: found.entries,
        hard_state: found.hard_state,
        applied,
        conf_state,
    };
    Ok(OpenLog { wal, recovered, metadata: found.metadata })
}

/// Returns whether the log is empty. In this case, the member stopped before its first entry was durable. It has not
/// acknowledged anything, so it can start again like a new member.
pub(crate) fn is_blank(log: &OpenLog) -> bool {
    has_no_entries(log) && log.recovered.hard_state.term == 0
}

/// Returns whether the log has neither entries nor a snapshot mark. It may have a term and a vote.
pub(crate) fn has_no_entries(log: &OpenLog) -> bool {
    log.recovered.mark.index == 0 && log.recovered.entries.is_empty()
}

/// Returns the members in the first entries of a new cluster. The transport connects to them until these entries are
/// applied again.
pub(crate) fn founding_members(entries: &[Entry]) -> Vec<Member> {
    founding_changes(entries).filter_map(|change| serde_json::from_slice(&change.context).ok()).collect()
}

/// Returns the configuration after the first entries of a new cluster. Raft needs it until these entries are applied
/// again.
fn founding_conf_state(entries: &[Entry]) -> ConfState {
    let voters = founding_changes(entries).map(|change| change.node_id).collect();
    ConfState { voters, ..ConfState::default() }
}

fn founding_changes(entries: &[Entry]) -> impl Iterator<Item = ConfChange> {
    let founding = entries.iter().enumerate().take_while(|(position, entry)| {
        entry.index == *position as u64 + 1 && entry.term == 1 && entry.r#type() == EntryType::EntryConfChange
    });
    founding.filter_map(|(_, entry)| ConfChange::decode(entry.data.clone()).ok())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn founding_members_are_found_in_the_log_and_nobody_in_a_joiners() {
        let founded = bootstrap([(7, Bytes::from_static(b"{}")), (3, Bytes::from_static(b"{}"))]);
        assert_eq!(founding_conf_state(&founded.entries), founded.conf_state);

        let later = Entry { term: 2, index: 3, ..founded.entries[0].clone() };
        let with_later = [founded.entries, vec![later]].concat();
        assert_eq!(founding_conf_state(&with_later), founded.conf_state);
        assert_eq!(founding_conf_state(&[]), ConfState::default());
    }
}
