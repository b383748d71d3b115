use etcd_proto::raftpb::{Entry, HardState};
use etcd_proto::walpb;

use super::{Cursor, Effect};
use crate::Corruption;

/// Ten entries, four of them committed; the last entry has term 5.
const CURSOR: Cursor =
    Cursor { last: 10, last_term: 5, state: HardState { term: 6, vote: 0, commit: 4 }, ahead: None };

fn mark(index: u64, term: u64) -> walpb::Snapshot {
    walpb::Snapshot { index, term, conf_state: None }
}

fn entry(index: u64, term: u64) -> Entry {
    Entry { index, term, ..Entry::default() }
}

#[test]
fn effect_of_a_mark() {
    let ahead = |last, last_term| Cursor { last, last_term, ahead: Some((last + 1, 3)), ..CURSOR };
    let cases = [
        ("on a known entry", mark(4, 2), Some(2), Ok(Effect::None), CURSOR),
        ("on an unknown entry", mark(4, 2), None, Ok(Effect::None), CURSOR),
        ("against a committed entry", mark(4, 2), Some(1), Err(Corruption::Term), CURSOR),
        ("ahead", mark(11, 3), None, Ok(Effect::None), ahead(10, 5)),
        ("against an uncommitted entry", mark(7, 3), Some(5), Ok(Effect::Cut(6)), ahead(6, 0)),
        ("against the last entry", mark(10, 3), None, Ok(Effect::Cut(9)), ahead(9, 0)),
        ("on the last entry", mark(10, 5), None, Ok(Effect::None), CURSOR),
    ];
    for (name, mark, term, effect, after) in cases {
        let mut cursor = CURSOR;
        assert_eq!(cursor.mark(&mark, term), effect, "{name}");
        assert_eq!(cursor, after, "{name}");
    }
}

#[test]
fn the_log_continues_after_a_mark_with_the_marks_term() {
    let mut cursor = CURSOR;
    cursor.mark(&mark(10, 3), None).unwrap();
    assert_eq!(cursor.reach(), 10);
    let commit = HardState { term: 6, vote: 0, commit: 10 };
    assert_eq!(cursor.state(commit), Ok(Effect::Jump(10)));
    // A term lower than the mark's.
    let mut other = cursor;
    assert_eq!(other.entry(&entry(11, 2), None), Err(Corruption::Term));
    assert_eq!(cursor.entry(&entry(11, 3), None), Ok(Effect::None));
}

#[test]
fn reach_includes_a_mark_beyond_the_last_entry() {
    let mut cursor = CURSOR;
    assert_eq!(cursor.reach(), 10);
    cursor.mark(&mark(20, 6), None).unwrap();
    assert_eq!((cursor.reach(), cursor.last), (20, 10));
}
