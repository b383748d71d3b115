//! An order-statistic B+ tree: each node knows how many existing keys it has, so a range is counted without visiting it.

use std::cmp::Ordering;
use std::ops::ControlFlow;

use crate::key_index::KeyIndex;

/// The maximum number of keys in a leaf, and of children in a branch.
const CAPACITY: usize = 64;

/// Neighbours are merged if they have at most this many items together. The rest is room, so that the next insert
/// does not split them again.
const MERGED: usize = CAPACITY * 3 / 4;

/// A node grows by this number of items. Doubling it would leave a third of the memory unused.
const GROWTH: usize = 8;

/// The distance between the items that a search compares first: the root of the capacity.
const STRIDE: usize = CAPACITY.isqrt();

pub(super) type Key = Box<[u8]>;

/// All keys in order, with their revisions.
#[derive(Debug, Default)]
pub(crate) struct Tree {
    root: Node,
}

/// A summary of the keys of a node, so that they need not be visited.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub(super) struct Summary {
    /// The number of keys that exist now.
    pub(super) live: u64,
    /// No key was created or deleted after this revision. So `live` is also the number at this revision and all later ones.
    pub(super) since: i64,
}

#[derive(Debug, Default)]
struct Node {
    summary: Summary,
    items: Items,
}

/// The content of a node, sorted by key. All leaves have the same depth.
#[derive(Debug)]
enum Items {
    Leaf(Vec<(Key, KeyIndex)>),
    /// The children with their lower bounds; never empty. The first bound is that of the branch, and is not compared.
    Branch(Vec<(Key, Node)>),
}

impl Tree {
    /// Builds a tree from distinct keys in ascending order.
    pub(super) fn from_sorted(keys: Vec<(Key, KeyIndex)>) -> Self {
        let mut level = group(keys, Items::Leaf);
        while level.len() > 1 {
            level = group(level, Items::Branch);
        }
        Self { root: level.pop().map(|(_, root)| root).unwrap_or_default() }
    }

    /// Returns the number of existing keys.
    pub(crate) fn live(&self) -> u64 {
        self.root.summary.live
    }

    pub(super) fn get(&self, key: &[u8]) -> Option<&KeyIndex> {
        let mut node = &self.root;
        loop {
            match &node.items {
                Items::Branch(children) => node = &children[child_of(children, key)].1,
                Items::Leaf(keys) => return Some(&keys[search(keys, key).ok()?].1),
            }
        }
    }

    /// Lets `change` add a revision to `key`, and returns its result. If the key is not in the tree, returns `None`, and
    /// inserts `new` if there is one, which must be an existing key.
    pub(super) fn update<T>(
        &mut self,
        key: &[u8],
        new: Option<KeyIndex>,
        change: impl FnOnce(&mut KeyIndex) -> T,
    ) -> Option<T> {
        let (result, _) = self.root.update(key, new, change);
        if let Some(upper) = self.root.split_if_full() {
            let lower = (Key::default(), std::mem::take(&mut self.root));
            self.root = Node::new(Items::Branch(vec![lower, upper]));
        }
        result
    }

    /// Calls `keep` with at most `limit` keys from `first` on. It may change them, and returns whether they stay.
    /// Returns the next key, if there is one.
    pub(super) fn retain(
        &mut self,
        first: &[u8],
        mut limit: usize,
        mut keep: impl FnMut(&mut KeyIndex) -> bool,
    ) -> Option<Key> {
        let next = self.root.retain(first, &mut limit, &mut keep);
        while let Items::Branch(children) = &mut self.root.items
            && let [(_, only)] = children.as_mut_slice()
        {
            self.root = std::mem::take(only);
        }
        next
    }

    /// Calls `visit` with the keys from `first` up to `end`, which is excluded and must be higher, until it returns `Break`.
    ///
    /// `skip` gets the summary of each node that is completely in the range. If it returns `true`, the keys of that node
    /// are not visited.
    pub(super) fn scan<B>(
        &self,
        first: &[u8],
        end: Option<&[u8]>,
        skip: &mut impl FnMut(Summary) -> bool,
        visit: &mut impl FnMut(&[u8], &KeyIndex) -> ControlFlow<B>,
    ) -> ControlFlow<B> {
        self.root.scan(Some(first), end, skip, visit)
    }
}

impl Node {
    fn new(items: Items) -> Self {
        Self { summary: items.summary(), items }
    }

    /// Also returns the new summary of the key if it was created or deleted. The node may have one item too many afterwards.
    fn update<T>(
        &mut self,
        key: &[u8],
        new: Option<KeyIndex>,
        change: impl FnOnce(&mut KeyIndex) -> T,
    ) -> (Option<T>, Option<Summary>) {
        let (result, toggled) = match &mut self.items {
            Items::Branch(children) => {
                let position = child_of(children, key);
                let child = &mut children[position].1;
                let updated = child.update(key, new, change);
                if let Some(upper) = child.split_if_full() {
                    insert(children, position + 1, upper);
                }
                updated
            }
            Items::Leaf(keys) => match (search(keys, key), new) {
                (Ok(position), _) => {
                    let index = &mut keys[position].1;
                    let was_live = index.is_live();
                    (Some(change(index)), (index.is_live() != was_live).then(|| Summary::of(index)))
                }
                (Err(position), Some(index)) => {
                    let summary = Summary::of(&index);
                    insert(keys, position, (key.into(), index));
                    (None, Some(summary))
                }
                (Err(_), None) => (None, None),
            },
        };
        if let Some(key) = toggled {
            self.summary = self.summary.plus(key);
            self.summary.live -= u64::from(key.live == 0);
        }
        (result, toggled)
    }

    /// Removes the upper half if there are too many items, and returns it with its lower bound.
    fn split_if_full(&mut self) -> Option<(Key, Self)> {
        let upper = match &mut self.items {
            Items::Leaf(keys) => node_of(upper_half(keys)?, Items::Leaf),
            Items::Branch(children) => node_of(upper_half(children)?, Items::Branch),
        };
        self.summary = self.items.summary();
        Some(upper)
    }

    fn retain(
        &mut self,
        first: &[u8],
        limit: &mut usize,
        keep: &mut impl FnMut(&mut KeyIndex) -> bool,
    ) -> Option<Key> {
        let next = match &mut self.items {
            Items::Leaf(keys) => {
                let start = position_of(keys, first);
                let end = keys.len().min(start.saturating_add(*limit));
                *limit -= end - start;
                let next = keys.get(end).map(|(key, _)| key.clone());
                keys.extract_if(start..end, |(_, index)| !keep(index)).for_each(drop);
                keys.shrink_to(keys.len() + GROWTH);
                next
            }
            Items::Branch(children) => {
                let start = child_of(children, first);
                let next =
                    children[start..].iter_mut().find_map(|(_, child)| child.retain(first, limit, keep));
                children.dedup_by(|(_, right), (_, left)| left.merge(right));
                next
            }
        };
        self.summary = self.items.summary();
        next
    }

    /// Takes the items of the next node if there is room for them. Returns whether it did.
    fn merge(&mut self, next: &mut Self) -> bool {
        let is_merged = match (&mut self.items, &mut next.items) {
            (Items::Leaf(left), Items::Leaf(right)) => append_if_room(left, right),
            (Items::Branch(left), Items::Branch(right)) => append_if_room(left, right),
            _ => unreachable!("all leaves have the same depth"),
        };
        if is_merged {
            self.summary = self.summary.plus(next.summary);
        }
        is_merged
    }

    /// A bound is `None` if all keys of this node are within it.
    fn scan<B>(
        &self,
        first: Option<&[u8]>,
        end: Option<&[u8]>,
        skip: &mut impl FnMut(Summary) -> bool,
        visit: &mut impl FnMut(&[u8], &KeyIndex) -> ControlFlow<B>,
    ) -> ControlFlow<B> {
        if first.is_none() && end.is_none() && skip(self.summary) {
            return ControlFlow::Continue(());
        }
        match &self.items {
            Items::Leaf(keys) => {
                let from = first.map_or(0, |first| position_of(keys, first));
                let to = end.map_or(keys.len(), |end| position_of(keys, end));
                keys[from..to].iter().try_for_each(|(key, index)| visit(key, index))
            }
            Items::Branch(children) => {
                let from = first.map_or(0, |first| child_of(children, first));
                let to = end.map_or(children.len() - 1, |end| child_of(children, end));
                (from..=to).try_for_each(|at| {
                    children[at].1.scan(first.filter(|_| at == from), end.filter(|_| at == to), skip, visit)
                })
            }
        }
    }
}

impl Items {
    fn summary(&self) -> Summary {
        let empty = Summary::default();
        match self {
            Self::Leaf(keys) => keys.iter().map(|(_, index)| Summary::of(index)).fold(empty, Summary::plus),
            Self::Branch(children) => {
                children.iter().map(|(_, child)| child.summary).fold(empty, Summary::plus)
            }
        }
    }
}

impl Default for Items {
    fn default() -> Self {
        Self::Leaf(Vec::new())
    }
}

impl Summary {
    fn of(index: &KeyIndex) -> Self {
        Self { live: u64::from(index.is_live()), since: index.since() }
    }

    fn plus(self, other: Self) -> Self {
        Self { live: self.live + other.live, since: self.since.max(other.since) }
    }
}

/// Returns the position of `key`, or the one at which it would be inserted.
///
/// This is a jump search. The bytes of each key are elsewhere in memory, and a binary search would wait for them one after
/// another, which takes twice as long. Here the processor knows the next keys in advance.
fn search<T>(items: &[(Key, T)], key: &[u8]) -> Result<usize, usize> {
    let mut below = 0;
    for stride in [STRIDE, 1] {
        while let Some((other, _)) = items.get(below + stride - 1) {
            match (**other).cmp(key) {
                Ordering::Less => below += stride,
                Ordering::Equal => return Ok(below + stride - 1),
                Ordering::Greater => break,
            }
        }
    }
    Err(below)
}

/// Returns the number of items below `key`.
fn position_of<T>(items: &[(Key, T)], key: &[u8]) -> usize {
    search(items, key).unwrap_or_else(|position| position)
}

/// Returns the position of the child that `key` belongs to.
fn child_of(children: &[(Key, Node)], key: &[u8]) -> usize {
    search(&children[1..], key).map_or_else(|position| position, |position| position + 1)
}

fn insert<T>(items: &mut Vec<T>, position: usize, item: T) {
    if items.len() == items.capacity() {
        items.reserve_exact(GROWTH);
    }
    items.insert(position, item);
}

fn upper_half<T>(items: &mut Vec<T>) -> Option<Vec<T>> {
    if items.len() <= CAPACITY {
        return None;
    }
    // Both halves are copied, because an allocator may keep the whole block of a vector that shrinks.
    let mut all = std::mem::take(items);
    let upper = all.split_off(CAPACITY / 2);
    items.reserve_exact(all.len());
    items.append(&mut all);
    Some(upper)
}

fn append_if_room<T>(left: &mut Vec<T>, right: &mut Vec<T>) -> bool {
    let has_room = left.is_empty() || right.is_empty() || left.len() + right.len() <= MERGED;
    if has_room {
        left.reserve_exact(right.len());
        left.append(right);
    }
    has_room
}

/// Returns a node of `items`, which must not be empty, with its lower bound.
fn node_of<T>(items: Vec<(Key, T)>, kind: fn(Vec<(Key, T)>) -> Items) -> (Key, Node) {
    (items[0].0.clone(), Node::new(kind(items)))
}

/// Divides sorted items into full nodes.
fn group<T>(items: Vec<(Key, T)>, kind: fn(Vec<(Key, T)>) -> Items) -> Vec<(Key, Node)> {
    let nodes = items.len().div_ceil(CAPACITY);
    let mut items = items.into_iter();
    (0..nodes).map(|_| node_of(items.by_ref().take(CAPACITY).collect(), kind)).collect()
}

#[cfg(test)]
mod tests;
