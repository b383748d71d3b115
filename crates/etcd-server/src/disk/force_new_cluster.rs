//! `--force-new-cluster`: changes the log, so that this member is the only one of its cluster.
//!
//! This is for a cluster that has permanently lost its quorum. Entries are appended that remove the other members, as
//! an operator would do it. So the state machine and Raft get the same membership.
//!
//! All entries of the log are committed. A quorum with this member may have acknowledged them before this member
//! received the new commit index. etcd removes such entries, and so loses acknowledged writes.

use std::collections::BTreeSet;

use etcd_consensus::{Position, RecoveredLog};
use etcd_membership::{Change, Member, MemberId};
use etcd_proto::prost::Message as _;
use etcd_proto::raftpb::{ConfChange, ConfState, Entry, EntryType};
use etcd_proto::walpb;
use etcd_wal::{AppendError, Wal};
use tracing::warn;

use crate::disk::log::OpenLog;

/// Appends entries that remove all other members, and commits them. `peer_urls` are used if the log does not contain
/// this member yet.
///
/// # Errors
/// [`AppendError`] if the WAL cannot be written.
///
/// # Source
/// etcd `server/etcdserver/bootstrap.go` and `server/storage/util.go` CreateConfigChangeEnts.
pub(crate) fn make_only_member(log: &mut OpenLog, peer_urls: &[String]) -> Result<(), AppendError> {
    let own = MemberId::new(log.metadata.node_id);
    let recovered = &mut log.recovered;
    skip_to_database(&mut log.wal, recovered)?;
    let last = recovered.entries.last().map_or(recovered.mark.index, |entry| entry.index);

    let members = members(&recovered.conf_state, &recovered.entries);
    let others = members.iter().filter(|id| **id != own).map(|id| Change::Remove(*id));
    // This member is added first, because Raft always needs a voter.
    let itself = (!members.contains(&own)).then(|| Change::Add(unnamed(own, peer_urls)));
    let changes: Vec<Change> = itself.into_iter().chain(others).collect();
    let term = recovered.hard_state.term;
    let entries: Vec<Entry> =
        changes.iter().zip(last + 1..).map(|(change, index)| entry(change, index, term)).collect();
    warn!(member_id = %own, removed = entries.len(), "forcing restart member, as the only one of a new cluster");

    recovered.hard_state.commit = last + entries.len() as u64;
    log.wal.append(&entries, Some(&recovered.hard_state), true)?;
    recovered.entries.extend(entries);
    Ok(())
}

/// Continues the log at a received database that is ahead of it. Raft would otherwise drop the new entries.
fn skip_to_database(wal: &mut Wal, recovered: &mut RecoveredLog) -> Result<(), AppendError> {
    let Position { index, term } = recovered.applied;
    if index > wal.last_index() {
        wal.save_mark(&walpb::Snapshot { index, term, conf_state: Some(recovered.conf_state.clone()) })?;
        recovered.mark = recovered.applied;
        recovered.entries.clear();
        if recovered.hard_state.term < term {
            (recovered.hard_state.term, recovered.hard_state.vote) = (term, 0);
        }
    }
    Ok(())
}

/// Returns the ids of the members, including learners, after all `entries`.
fn members(conf_state: &ConfState, entries: &[Entry]) -> BTreeSet<MemberId> {
    let ids = conf_state.voters.iter().chain(&conf_state.learners);
    let mut members: BTreeSet<MemberId> = ids.map(|id| MemberId::new(*id)).collect();
    let changes = entries.iter().filter(|entry| entry.r#type() == EntryType::EntryConfChange);
    for change in changes.filter_map(|entry| ConfChange::decode(entry.data.clone()).ok()) {
        match Change::decode(change.r#type, change.node_id, &change.context) {
            Ok(Change::Add(member)) => _ = members.insert(member.id),
            Ok(Change::Remove(id)) => _ = members.remove(&id),
            _ => {}
        }
    }
    members
}

fn unnamed(id: MemberId, peer_urls: &[String]) -> Member {
    Member {
        id,
        peer_urls: peer_urls.to_vec(),
        is_learner: false,
        name: String::new(),
        client_urls: Vec::new(),
    }
}

fn entry(change: &Change, index: u64, term: u64) -> Entry {
    let (kind, context) = change.encode();
    let change =
        ConfChange { id: 0, r#type: kind as i32, node_id: change.id().get(), context: context.into() };
    Entry { index, term, r#type: EntryType::EntryConfChange as i32, data: change.encode_to_vec().into() }
}

#[cfg(test)]
mod tests {
    use std::path::Path;
    use std::sync::Arc;

    use etcd_proto::raftpb::HardState;
    use etcd_wal::sim::SimDisk;
    use etcd_wal::{Metadata, Options};

    use super::*;

    #[test]
    fn the_new_entries_follow_a_database_that_is_ahead_of_the_log() -> Result<(), Box<dyn std::error::Error>>
    {
        let (disk, dir, metadata) =
            (SimDisk::new(), Path::new("/wal"), Metadata { node_id: 1, cluster_id: 9 });
        let wal = Wal::create(
            Arc::new(disk.clone()),
            dir,
            metadata,
            Options { segment_bytes: 4096, ..Options::default() },
        )?;
        let recovered = RecoveredLog {
            applied: Position { index: 20, term: 3 },
            conf_state: ConfState { voters: vec![1, 2], ..ConfState::default() },
            ..RecoveredLog::default()
        };
        make_only_member(&mut OpenLog { wal, recovered, metadata }, &[])?;
        let log = etcd_wal::read_only(&disk, dir, 20)?;
        assert_eq!(log.entries, [entry(&Change::Remove(MemberId::new(2)), 21, 3)]);
        assert_eq!(log.hard_state, HardState { term: 3, vote: 0, commit: 21 });
        Ok(())
    }

    #[test]
    fn members_are_those_after_all_entries() {
        let conf_state = ConfState { voters: vec![1, 2], learners: vec![3], ..ConfState::default() };
        let changes = [
            Change::Remove(MemberId::new(2)),
            Change::Add(unnamed(MemberId::new(4), &[])),
            Change::Promote(MemberId::new(3)),
        ];
        let entries: Vec<Entry> =
            changes.iter().zip(5..).map(|(change, index)| entry(change, index, 2)).collect();
        let found: Vec<u64> = members(&conf_state, &entries).into_iter().map(MemberId::get).collect();
        assert_eq!(found, [1, 3, 4]);
    }
}
