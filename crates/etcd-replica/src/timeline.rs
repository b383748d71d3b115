//! Finds out and stores the [`Timeline`] of this member. The transport refuses peers with a conflicting one.
//!
//! A wrong id would split a healthy cluster. So a member gets it only in ways that give all members the same one:
//! - A founder or a restored member derives it from the first request in the log.
//! - Other members get it from a peer. They must not use the log: it may be older than a forced new cluster.
//! - If all members report that they have none, each chooses [`TimelineId::of_older_cluster`].

pub(crate) mod exchange;

use std::path::PathBuf;

use etcd_consensus::RecoveredLog;
use etcd_membership::{MemberId, Timeline, TimelineId};
use etcd_proto::raftpb::{Entry, EntryType};
use parking_lot::RwLock;
use tracing::{info, warn};

/// The timeline of this member, and its file.
pub(crate) struct TimelineState {
    snap_dir: PathBuf,
    timeline: RwLock<Timeline>,
}

impl TimelineState {
    /// Reads the file. If it is damaged, the member gets its timeline from a peer again.
    pub(crate) fn load(snap_dir: PathBuf) -> Self {
        let timeline = etcd_snapshot::read_timeline(&snap_dir).unwrap_or_else(|error| {
            warn!(%error, kind = %error.kind(), "cannot read the timeline; it is unknown for now");
            Timeline::default()
        });
        Self { snap_dir, timeline: RwLock::new(timeline) }
    }

    pub(crate) fn get(&self) -> Timeline {
        *self.timeline.read()
    }

    /// Returns whether the id must be derived from the next request that `member` applies.
    pub(crate) fn awaits_first_request(&self, member: MemberId, log: &RecoveredLog) -> bool {
        // The entries of term 1 only add the first members. The first leader has term 2.
        let is_at_start = log.applied.index == 0 || log.applied.term == 1;
        is_at_start && log.conf_state.voters.contains(&member.get()) && self.get().id.is_none()
    }

    /// Derives the id from the first request in `entries`. Returns `false` if there is none.
    pub(crate) fn derive_from(&self, entries: &[Entry]) -> bool {
        let is_request = |entry: &&Entry| entry.r#type() == EntryType::EntryNormal && !entry.data.is_empty();
        let Some(first) = entries.iter().find(is_request) else { return false };
        self.set(Timeline { id: Some(TimelineId::of_first_request(&first.data)), ..self.get() });
        true
    }

    /// Stores the timeline. Blocks until the file is synced.
    fn set(&self, timeline: Timeline) {
        if let Err(error) = etcd_snapshot::write_timeline(&self.snap_dir, timeline) {
            warn!(%error, kind = %error.kind(), "cannot store the timeline; it is unknown for now");
            return;
        }
        *self.timeline.write() = timeline;
        info!(%timeline, "set the timeline");
    }
}
