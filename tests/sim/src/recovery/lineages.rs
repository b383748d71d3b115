//! The operator begins a new history under the old ids: by a restore, or by a forced new cluster.

use std::path::Path;
use std::rc::Rc;

use etcd_apply::records;
use etcd_consensus::Position;
use etcd_membership::{Change, MemberId, OriginId, Timeline, TimelineId};
use etcd_proto::prost::Message as _;
use etcd_proto::raftpb::{Entry, EntryType, HardState};
use etcd_storage::{Compression, Snapshot};

use crate::checks::Ledger;
use crate::data_dir::{DataDir, mark_of};
use crate::database::{Database, Transfer};
use crate::floors::FloorsFile;
use crate::history::{History, encode_change};
use crate::machine::receive;
use crate::world::{SECOND, World};

/// The duration of a restore. No message of the old process is on its way for that long.
const RESTORE_TICKS: u64 = 4 * SECOND;

impl World {
    /// Returns a backup of a running member.
    pub(super) fn backup(&mut self, site: u64) -> Transfer {
        let member = self.member(site);
        let live = member.live.as_ref().expect("a running member");
        live.state.transfer(&mut member.dir.database).expect("a healthy database")
    }

    /// Begins the lineage of the next restored members.
    pub(super) fn begin_restore(&mut self) {
        self.ledgers.push(Ledger::after(self.setup.size));
    }

    /// Says that no earlier lineage may serve clients any more.
    pub(super) fn give_up_earlier_lineages(&mut self) {
        self.end_requests();
        self.ledgers.iter_mut().rev().skip(1).for_each(|ledger| ledger.is_replaced = true);
    }

    /// Replaces the directory of a founder by one from `backup`. It starts after a few seconds.
    pub(super) fn restore_member(&mut self, site: u64, backup: &Transfer) {
        self.crash(site, RESTORE_TICKS);
        let (databases, founders) = (self.setup.databases, self.members[&site].flags.members.clone());
        let mut dir = DataDir::empty(site, self.lineage(), databases);
        let (mut wal, first) = dir.found_log(&founders);
        let history = History {
            position: Position { index: first.hard_state.commit, term: 1 },
            conf_state: first.conf_state,
            cluster: Rc::new(founders),
            ..backup.history
        };
        wal.save_mark(&mark_of(&history.metadata())).expect("a healthy disk");
        let rows = backup.rows.clone().unwrap_or_default();
        dir.database =
            Database::written(databases, history.clone(), |path| write_restored(path, &rows, &history));
        dir.timeline = Timeline::starting_from(OriginId::derive(&history.digest.to_be_bytes()));
        let member = self.member(site);
        (member.dir, member.harmed) = (dir, None);
    }

    /// Makes a stopped member the only one of a new lineage, and starts it.
    pub(super) fn force(&mut self, site: u64) {
        self.ledgers.push(Ledger::after(self.members[&site].history().position.index));
        let (lineage, id) = (self.lineage(), TimelineId::new(self.rng.next()));
        let dir = &mut self.member(site).dir;
        (dir.lineage, dir.floors) = (lineage, FloorsFile::default());
        dir.timeline = Timeline { origin: None, id: Some(id) };
        let (mut wal, log) = dir.open_log().expect("a whole log");
        let (last, term) =
            (log.entries.last().map_or(log.mark.index, |entry| entry.index), log.hard_state.term);
        let removal = |(other, index): (&u64, u64)| {
            let data = encode_change(0, &Change::Remove(MemberId::new(*other))).encode_to_vec().into();
            Entry { r#type: EntryType::EntryConfChange.into(), term, index, data }
        };
        let others = dir.database.history.conf_state.voters.iter().filter(|other| **other != site);
        let entries: Vec<_> = others.zip(last + 1..).map(removal).collect();
        let hard_state = HardState { commit: last + entries.len() as u64, ..log.hard_state };
        wal.append(&entries, Some(&hard_state), true).expect("a healthy disk");
        self.resume(site);
    }
}

/// Writes the keys and leases of a backup with the members of `history`.
fn write_restored(path: &Path, rows: &[u8], history: &History) {
    let backup = path.with_file_name("backup");
    receive(&backup, rows);
    let mut content =
        etcd_snapshot::restored(Snapshot::open(&backup).expect("a whole backup")).expect("its rows");
    history.cluster.members().for_each(|member| content.put(records::member(member)));
    content.put(records::conf_state(&history.conf_state));
    content.put(records::term(history.position.term));
    content.write_database(path, history.position.index, Compression::Zstd).expect("a writable directory");
}
