//! Prepares the log and the snapshot directory for Go's etcd. This server can still start with both afterwards.

use std::io::Write as _;
use std::sync::Arc;

use etcd_files::{At as _, FileError};
use etcd_proto::prost::Message as _;
use etcd_proto::raftpb::{self, HardState, SnapshotMetadata};
use etcd_proto::{snappb, walpb};
use etcd_wal::{FsDisk, Options, Wal};

use crate::state::State;
use crate::{ConvertError, Location, Owner};

/// Adds a mark where the database ends. Go's etcd then skips the earlier entries, which it may not support.
pub(crate) fn mark_log(location: &Location, state: &State) -> Result<(), ConvertError> {
    let mark = &state.mark;
    let (mut wal, log) = Wal::open(Arc::new(FsDisk), &location.wal, Options::default(), u64::MAX)?;
    wal.save_mark(mark)?;
    // Only a committed mark counts.
    let commit = log.hard_state.commit.max(mark.index);
    let hard_state = if log.hard_state.term < mark.term {
        HardState { term: mark.term, vote: 0, commit }
    } else {
        HardState { commit, ..log.hard_state }
    };
    wal.append(&[], Some(&hard_state), true)?;
    drop(wal);
    // The log may have begun a segment, or repaired one.
    let owner = Owner::of(&location.wal)?;
    for path in etcd_files::list(&location.wal, &[".wal", ".broken"])? {
        owner.apply_to_file(&path)?;
    }
    Ok(())
}

/// Writes the `.snap` file of that mark. etcd 3.5 and 3.6 find the mark by it, and 3.5 also the members.
pub(crate) fn write_snap(location: &Location, state: &State) -> Result<(), FileError> {
    let walpb::Snapshot { index, term, conf_state } = state.mark.clone();
    let metadata = Some(SnapshotMetadata { conf_state, index, term });
    let data = etcd_snapshot::members_json(&state.cluster).into();
    let data = raftpb::Snapshot { data, metadata }.encode_to_vec();
    let snapshot = snappb::Snapshot { crc: crc32c::crc32c(&data), data: data.into() };
    let path = location.snap_file(term, index);
    let mut file = etcd_files::create(&path)?;
    file.write_all(&snapshot.encode_to_vec()).and_then(|()| file.sync_all()).at("write", &path)?;
    Owner::of(&location.snap)?.apply_to_file(&path)?;
    etcd_files::sync_directory(&location.snap)
}
