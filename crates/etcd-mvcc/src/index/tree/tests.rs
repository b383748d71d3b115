//! Compares the index with a map, and checks the shape of its tree.

use std::collections::BTreeMap;
use std::convert::Infallible;

use proptest::prelude::*;

use super::*;
use crate::index::{Index, Loader, Span};
use crate::revision::{Change, Revision};

/// Enough for three levels.
const KEYS: u32 = 6000;

#[derive(Debug, Clone)]
enum Step {
    /// Puts or deletes `count` keys with a distance of `stride` in one transaction, which may be undone.
    Write {
        first: u32,
        count: u32,
        stride: u32,
        deletes: bool,
        is_undone: bool,
    },
    Compact,
    Reload,
}

#[derive(Default)]
struct Model {
    index: Index,
    keys: BTreeMap<Key, KeyIndex>,
    /// All changes that were not undone.
    rows: Vec<(Key, Change)>,
    current: i64,
    compacted: i64,
}

fn key(number: u32) -> Key {
    (number % KEYS).to_be_bytes().into()
}

impl Model {
    fn run(&mut self, step: &Step) {
        match *step {
            Step::Write { first, count, stride, deletes, is_undone } => {
                let (keys, rows) = (self.keys.clone(), self.rows.len());
                for sub in 0..count {
                    let change = Change::new(Revision { main: self.current + 1, sub }, deletes);
                    self.write(key(first + sub * stride), change);
                }
                if is_undone {
                    self.rows.drain(rows..).rev().for_each(|(key, _)| self.index.undo(&key));
                    self.keys = keys;
                } else {
                    self.current += 1;
                }
            }
            Step::Compact => {
                // Above the last write, so that its tombstones are removed too.
                self.current += 1;
                self.compact(self.current);
            }
            Step::Reload => {
                let mut loader = Loader::default();
                self.rows.iter().for_each(|(key, change)| loader.add(key, *change, change.main, 1));
                self.index.replace(loader.finish());
                self.compact(self.compacted);
            }
        }
    }

    fn write(&mut self, key: Key, change: Change) {
        let revision = change.revision();
        if change.tombstone {
            let existed = self.keys.get_mut(&key).is_some_and(|index| index.tombstone(revision));
            assert_eq!(self.index.tombstone(&key, revision), existed);
            if !existed {
                return;
            }
        } else {
            let entry = self.keys.entry(key.clone()).and_modify(|index| index.add(change));
            let index = entry.or_insert_with(|| KeyIndex::created_by(revision));
            assert_eq!(Some(self.index.put(&key, revision)), index.latest());
        }
        self.rows.push((key, change));
    }

    fn compact(&mut self, main: i64) {
        self.compacted = main;
        self.keys.retain(|_, index| !index.compact(main, &mut Vec::new()).is_empty);
        let mut next = None;
        while let (Some(key), _) = self.index.compact_chunk(next.as_deref(), main, &mut Vec::new()) {
            next = Some(key);
        }
    }

    /// Checks a page of `limit` keys at all revisions that are not compacted.
    fn check_page(&self, first: &[u8], end: Option<&[u8]>, limit: usize) {
        let revisions = (self.compacted..=self.current).map(Revision::end_of);
        let inside_last = Revision { main: self.current, sub: 7 };
        for at in revisions.chain((self.current > self.compacted).then_some(inside_last)) {
            let in_range =
                self.keys.iter().filter(|(key, _)| ***key >= *first && end.is_none_or(|end| ***key < *end));
            let all: Vec<_> =
                in_range.filter_map(|(key, index)| Some((key.clone(), index.at(at)?))).collect();
            let mut page = Vec::new();
            let take = |key: &[u8], version| {
                page.push((Key::from(key), version));
                page.len() < limit
            };
            let Ok(count) = self.index.page::<Infallible>(Span::Range(first, end), at, take, |_| Ok(true));
            assert_eq!(count, all.len() as i64, "at {at:?}");
            assert_eq!(page, all[..limit.min(all.len())], "at {at:?}");
        }
    }
}

/// Checks the summaries and the sizes of all nodes. Returns the depth.
fn check(node: &Node) -> usize {
    assert_eq!(node.summary, node.items.summary());
    match &node.items {
        Items::Leaf(keys) => {
            assert!(keys.len() <= CAPACITY && keys.capacity() <= keys.len() + GROWTH);
            1
        }
        Items::Branch(children) => {
            assert!(children.len() <= CAPACITY);
            let depths: Vec<_> = children.iter().map(|(_, child)| check(child)).collect();
            assert!(depths.iter().all(|depth| *depth == depths[0]));
            depths[0] + 1
        }
    }
}

/// Returns the memory of a node without the bytes of its keys and their histories.
fn bytes(node: &Node) -> usize {
    match &node.items {
        Items::Leaf(keys) => keys.capacity() * size_of::<(Key, KeyIndex)>(),
        Items::Branch(children) => {
            let below: usize = children.iter().map(|(bound, child)| bound.len() + bytes(child)).sum();
            children.capacity() * size_of::<(Key, Node)>() + below
        }
    }
}

fn step() -> impl Strategy<Value = Step> {
    let count = prop_oneof![1..20_u32, 1..KEYS, Just(KEYS)];
    let stride = prop::sample::select(vec![1, 2, 7, KEYS - 1]);
    let write = (0..KEYS, count, stride, prop::bool::weighted(0.4), prop::bool::weighted(0.15)).prop_map(
        |(first, count, stride, deletes, is_undone)| Step::Write { first, count, stride, deletes, is_undone },
    );
    prop_oneof![6 => write, 2 => Just(Step::Compact), 1 => Just(Step::Reload)]
}

proptest! {
    #![proptest_config(ProptestConfig { cases: 24, max_shrink_iters: 64, ..ProptestConfig::default() })]

    #[test]
    fn pages_and_counts_match_a_map(
        steps in prop::collection::vec((step(), 0..KEYS, prop::option::of(0..KEYS), 1..1500_usize), 1..12),
    ) {
        let mut model = Model::default();
        for (step, first, end, limit) in steps {
            model.run(&step);
            check(&model.index.tree.read().root);
            assert!(model.index.tree() == model.keys, "after {step:?}");
            let live = model.keys.values().filter(|index| index.latest().is_some()).count();
            assert_eq!(model.index.live(), live as u64);
            model.check_page(&key(first), end.map(key).as_deref(), limit);
        }
    }
}

fn write(first: u32, count: u32, stride: u32, deletes: bool) -> Step {
    Step::Write { first, count, stride, deletes, is_undone: false }
}

#[test]
fn a_key_needs_less_than_60_bytes_in_any_order_of_inserts() {
    for stride in [1, KEYS - 1, 1237] {
        let mut model = Model::default();
        model.run(&write(0, KEYS, stride, false));
        let root = &model.index.tree.read().root;
        assert_eq!(check(root), 3);
        assert!(bytes(root) < 60 * KEYS as usize, "{} bytes with stride {stride}", bytes(root));
    }
}

#[test]
fn the_tree_shrinks_with_its_keys() {
    let mut model = Model::default();
    for step in [write(0, KEYS, 1, false), write(0, KEYS - 20, 1237, true), Step::Compact, Step::Compact] {
        model.run(&step);
    }
    let root = &model.index.tree.read().root;
    assert_eq!((root.summary.live, check(root)), (20, 1));
}

#[test]
fn a_history_longer_than_a_batch_is_loaded() {
    let mut model = Model::default();
    for round in 0..8 {
        model.run(&write(round, KEYS - 100, 1237, round % 3 == 2));
    }
    model.run(&Step::Reload);
    assert!(model.index.tree() == model.keys);
}
