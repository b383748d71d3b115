//! Selects and sorts the keys of a range. It only needs the index, not the rows.

use std::cell::RefCell;
use std::cmp::Ordering;

use bytes::Bytes;
use etcd_proto::etcdserverpb::RangeRequest;
use etcd_proto::etcdserverpb::range_request::{SortOrder, SortTarget};
use etcd_proto::mvccpb::KeyValue;

use crate::index::{CHUNK_KEYS, Span};
use crate::key_index::Version;
use crate::revision::Revision;
use crate::view::View;
use crate::{Budget, RangeError};

/// The selected keys of a range, in the order of the response. Values are not in the index. So if the range
/// is sorted by value, this contains all keys in their normal order.
#[derive(Debug)]
pub(crate) struct Selection {
    pub(crate) found: Vec<FoundKey>,
    /// Whether there are more keys than the limit allows.
    pub(crate) more: bool,
    /// The number of keys, regardless of the limit and the filters.
    pub(crate) count: i64,
}

/// A key of a range.
#[derive(Debug)]
pub(crate) struct FoundKey {
    pub(crate) version: Version,
    /// The position in the order of keys.
    position: usize,
    /// The key, if the response only contains keys. Otherwise, it is read from the row.
    pub(crate) key: Box<[u8]>,
}

/// The sort order of a response.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct Order {
    target: SortTarget,
    descends: bool,
}

impl Order {
    /// If the request has a sort target but no order, the order is ascending, as in etcd.
    pub(crate) fn of(request: &RangeRequest) -> Self {
        Self {
            target: SortTarget::try_from(request.sort_target).unwrap_or(SortTarget::Key),
            descends: request.sort_order == SortOrder::Descend as i32,
        }
    }

    /// Returns whether this is the order of the index.
    pub(crate) fn is_by_key(self) -> bool {
        self == Self { target: SortTarget::Key, descends: false }
    }

    pub(crate) fn is_by_value(self) -> bool {
        self.target == SortTarget::Value
    }

    /// If two keys are equal by the target, the smaller key comes first, even in descending order. Go's sort
    /// also keeps this order for up to twelve keys.
    fn compare(self, a: &FoundKey, b: &FoundKey) -> Ordering {
        self.apply_direction(match self.target {
            SortTarget::Key => a.position.cmp(&b.position),
            SortTarget::Version => a.version.version.cmp(&b.version.version),
            SortTarget::Create => a.version.created.cmp(&b.version.created),
            SortTarget::Mod => a.version.modified.main.cmp(&b.version.modified.main),
            SortTarget::Value => Ordering::Equal,
        })
    }

    /// Sorts pairs by value.
    pub(crate) fn sort_by_value(self, pairs: &mut [KeyValue]) {
        pairs.sort_by(|a, b| self.apply_direction(a.value.cmp(&b.value)));
    }

    fn apply_direction(self, order: Ordering) -> Ordering {
        if self.descends { order.reverse() } else { order }
    }
}

impl FoundKey {
    /// Creates a key without a position.
    pub(crate) fn new(version: Version, key: Box<[u8]>) -> Self {
        Self { version, position: 0, key }
    }

    /// Returns the pair without its value and lease, which are not in the index.
    pub(crate) fn without_value(&self) -> KeyValue {
        KeyValue {
            key: Bytes::copy_from_slice(&self.key),
            create_revision: self.version.created,
            mod_revision: self.version.modified.main,
            version: self.version.version,
            ..KeyValue::default()
        }
    }
}

impl View<'_> {
    /// Selects the keys of a range at the revision `at`.
    pub(crate) fn select(
        &self,
        request: &RangeRequest,
        at: Revision,
        budget: &mut Budget<'_>,
    ) -> Result<Selection, RangeError> {
        // Filled while the index is locked, and truncated without the lock.
        let selector = RefCell::new(Selector::new(request));
        let count = self.inner.index.page(
            Span::new(&request.key, &request.range_end),
            at,
            |key, version| selector.borrow_mut().take(key, version),
            |visited| {
                budget.count_keys(visited)?;
                selector.borrow_mut().drop_excess();
                Ok::<bool, RangeError>(true)
            },
        )?;
        Ok(selector.into_inner().finish(count))
    }
}

struct Selector<'a> {
    request: &'a RangeRequest,
    order: Order,
    /// The limit of the request, or 0 without a limit.
    limit: usize,
    /// The maximum number of keys to select, in the order of keys.
    kept: usize,
    found: Vec<FoundKey>,
    /// The number of keys that have passed the filters.
    passed: usize,
}

impl<'a> Selector<'a> {
    fn new(request: &'a RangeRequest) -> Self {
        let order = Order::of(request);
        let limit = usize::try_from(request.limit).unwrap_or(0);
        // Without a sort order, etcd first applies the limit in the order of keys, keeps one extra key, and
        // only sorts these keys.
        let is_limited_first = request.sort_order == SortOrder::None as i32 && !has_filter(request);
        let kept = match limit {
            1.. if order.is_by_key() || is_limited_first => limit.saturating_add(1),
            _ => usize::MAX,
        };
        Self { request, order, limit, kept, found: Vec::new(), passed: 0 }
    }

    /// Returns whether further keys can be part of the response.
    fn take(&mut self, key: &[u8], version: Version) -> bool {
        if self.request.count_only {
            return false;
        }
        if passes(&version, self.request) {
            self.passed += 1;
            let key = if self.request.keys_only { key.into() } else { Box::default() };
            self.found.push(FoundKey { version, position: self.passed, key });
        }
        self.found.len() < self.kept
    }

    /// Removes keys beyond the limit early, so that a sorted range needs little memory.
    fn drop_excess(&mut self) {
        let most = self.limit.saturating_mul(2).max(CHUNK_KEYS);
        if self.limit > 0 && self.found.len() > most && !self.order.is_by_value() {
            self.sort_and_cut();
        }
    }

    fn sort_and_cut(&mut self) {
        if !self.order.is_by_key() {
            let order = self.order;
            self.found.sort_by(|a, b| order.compare(a, b));
        }
        if self.limit > 0 {
            self.found.truncate(self.limit);
        }
    }

    fn finish(mut self, count: i64) -> Selection {
        if !self.order.is_by_value() {
            self.sort_and_cut();
        }
        let more = self.limit > 0 && self.passed > self.limit;
        Selection { found: self.found, more, count }
    }
}

pub(crate) fn has_filter(request: &RangeRequest) -> bool {
    request.min_mod_revision != 0
        || request.max_mod_revision != 0
        || request.min_create_revision != 0
        || request.max_create_revision != 0
}

/// Returns whether a version is within the requested revisions.
fn passes(version: &Version, request: &RangeRequest) -> bool {
    let inside =
        |revision: i64, min: i64, max: i64| (max == 0 || revision <= max) && (min == 0 || revision >= min);
    inside(version.modified.main, request.min_mod_revision, request.max_mod_revision)
        && inside(version.created, request.min_create_revision, request.max_create_revision)
}
