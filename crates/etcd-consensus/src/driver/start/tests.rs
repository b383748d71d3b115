//! A start with a state machine from another member, on a real log whose disk loses power.

use std::path::Path;

use etcd_proto::raftpb::{ConfState, Entry, HardState};
use etcd_proto::walpb;
use etcd_wal::sim::{Fault, SimDisk};
use etcd_wal::{AnnounceError, Metadata, Wal};

use super::*;
use crate::{CoreOptions, Position};

type Failure = Box<dyn std::error::Error>;

const DIR: &str = "/wal";
const OPTIONS: etcd_wal::Options = etcd_wal::Options { segment_bytes: 1024, no_sync: false, max_wals: 1 };
/// The position of the old state machine, and of the newest mark.
const OLD: Position = Position { index: 4, term: 2 };

fn conf_state() -> ConfState {
    ConfState { voters: vec![1, 2, 3], ..ConfState::default() }
}

fn mark(Position { index, term }: Position) -> walpb::Snapshot {
    walpb::Snapshot { index, term, conf_state: Some(conf_state()) }
}

/// Entries 1 to 7 are from term 2, and 8 to 10 from term 4. The commit index is 6. The member has voted in term 5.
fn disk(entry_bytes: usize) -> SimDisk {
    let disk = SimDisk::new();
    let mut wal = Wal::create(Arc::new(disk.clone()), Path::new(DIR), Metadata::default(), OPTIONS).unwrap();
    for index in 1..=10 {
        let entry = Entry {
            r#type: 0,
            index,
            term: if index < 8 { 2 } else { 4 },
            data: vec![7; entry_bytes].into(),
        };
        wal.append(&[entry], None, true).unwrap();
    }
    wal.append(&[], Some(&HardState { term: 5, vote: 3, commit: 6 }), true).unwrap();
    wal.save_mark(&mark(OLD)).unwrap();
    disk
}

fn announce(disk: &SimDisk, position: Position) -> Result<(), AnnounceError> {
    etcd_wal::announce(Arc::new(disk.clone()), Path::new(DIR), OPTIONS, &mark(position))
}

fn start_at(disk: &SimDisk, applied: Position) -> Result<(Core, Wal), Failure> {
    let (mut wal, log) = Wal::open(Arc::new(disk.clone()), Path::new(DIR), OPTIONS, applied.index)?;
    let mark = Position { index: log.mark.index, term: log.mark.term };
    let (entries, hard_state) = (log.entries, log.hard_state);
    let recovered = RecoveredLog { mark, entries, hard_state, applied, conf_state: conf_state() };
    let core = Core::new(CoreOptions::new(1, 1), recovered)?;
    restart_log(&core, &mut wal)?;
    Ok((core, wal))
}

/// Replaces the state machine at `applied` by one at `fetched`, and starts.
fn fetch(disk: &SimDisk, applied: &mut Position, fetched: Position) -> Result<(), Failure> {
    announce(disk, fetched)?;
    *applied = fetched;
    start_at(disk, fetched).map(drop)
}

#[test]
fn a_fetched_state_keeps_the_vote_and_all_entries_that_can_be_committed() {
    // The index and term of the state; then the term, vote and last index after the start.
    let cases = [
        ((4, 2), (5, 3, 10)),
        ((5, 2), (5, 3, 10)),
        ((9, 4), (5, 3, 10)),
        ((9, 3), (5, 3, 9)),
        ((9, 5), (5, 3, 9)),
        ((10, 5), (5, 3, 10)),
        ((7, 6), (6, 0, 7)),
        ((11, 2), (5, 3, 11)),
        ((50, 5), (5, 3, 50)),
        ((50, 8), (8, 0, 50)),
    ];
    for ((index, term), expected) in cases {
        // The sizes move the beginning of a segment between the steps.
        for (entry_bytes, at) in (0..120).step_by(8).flat_map(|bytes| (0..16).map(move |at| (bytes, at))) {
            let (disk, fetched) = (disk(entry_bytes), Position { index, term });
            let what = format!("{fetched:?}, entries of {entry_bytes} bytes, power loss at {at}");
            let mut applied = OLD;
            disk.fail_at(at, Fault::PowerLoss);
            let _ = fetch(&disk, &mut applied, fetched);
            disk.crash(at + entry_bytes as u64);
            if applied != fetched {
                let (core, _) = start_at(&disk, OLD).expect(&what);
                assert_eq!(core.hard_state(), HardState { term: 5, vote: 3, commit: 6 }, "{what}");
                fetch(&disk, &mut applied, fetched).expect(&what);
            }
            let (core, mut wal) = start_at(&disk, fetched).expect(&what);
            let (state, last) = (core.hard_state(), core.status().last_index);
            assert_eq!(((state.term, state.vote, last), state.commit), (expected, index.max(6)), "{what}");

            let next = Entry { index: last + 1, term: state.term, ..Entry::default() };
            wal.append(&[next], None, true).expect(&what);
            drop(wal);
            assert_eq!(start_at(&disk, fetched).expect(&what).0.status().last_index, last + 1, "{what}");
        }
    }
}

#[test]
fn a_state_that_does_not_fit_the_log_is_refused() {
    let disk = disk(10);
    let written = disk.written_bytes();
    assert!(matches!(
        announce(&disk, Position { index: 3, term: 2 }),
        Err(AnnounceError::TooOld { mark: 4, .. })
    ));
    for (index, term) in [(4, 3), (6, 3), (7, 1), (50, 1)] {
        assert!(matches!(announce(&disk, Position { index, term }), Err(AnnounceError::Diverged { .. })));
    }
    let error = start_at(&disk, Position { index: 5, term: 3 }).unwrap_err();
    assert!(matches!(error.downcast_ref(), Some(LoadError::Diverged { index: 5 })), "{error}");
    assert_eq!(disk.written_bytes(), written);
}

#[test]
fn a_later_announcement_does_not_replace_an_earlier_one() {
    let (disk, installed) = (disk(10), Position { index: 50, term: 5 });
    announce(&disk, installed).unwrap();
    announce(&disk, Position { index: 40, term: 5 }).unwrap();
    assert_eq!(start_at(&disk, installed).unwrap().0.status().commit, 50);
}
