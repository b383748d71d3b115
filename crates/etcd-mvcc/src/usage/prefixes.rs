//! The counts of each prefix, in limited memory.

use std::cmp::Reverse;
use std::collections::BTreeMap;

use bytes::Bytes;
use etcd_proto::etcdserverpb::{PrefixUsage, ResponseHeader, UsageRequest, UsageResponse};

const SEPARATOR: u8 = b'/';

/// The maximum number of prefixes that are counted separately.
const MAX_COUNTED: usize = 50_000;

/// The maximum number of prefixes in a response.
const MAX_RETURNED: usize = 1000;

/// Separators after this number of bytes of a key are ignored.
const MAX_PREFIX_BYTES: usize = 256;

/// Adds up rows by the prefix of their key.
///
/// If there are too many prefixes, the depth is reduced. So all counts stay exact.
#[derive(Debug)]
pub(super) struct Prefixes {
    /// The requested prefix.
    base: Bytes,
    depth: usize,
    limit: usize,
    counts: BTreeMap<Box<[u8]>, Counts>,
}

#[derive(Debug, Clone, Copy, Default)]
struct Counts {
    keys: u64,
    bytes: u64,
    history_revisions: u64,
    history_bytes: u64,
}

impl Prefixes {
    pub(super) fn new(request: &UsageRequest) -> Self {
        let limit = match request.limit as usize {
            0 => MAX_RETURNED,
            limit => limit.min(MAX_RETURNED),
        };
        let depth = (request.depth as usize).min(MAX_PREFIX_BYTES);
        Self { base: request.prefix.clone(), depth, limit, counts: BTreeMap::new() }
    }

    /// Returns whether the key has the requested prefix. Only such keys may be added.
    pub(super) fn selects(&self, key: &[u8]) -> bool {
        key.starts_with(&self.base)
    }

    /// Adds the latest version of an existing key.
    pub(super) fn add_latest(&mut self, key: &[u8], bytes: u64) {
        self.add(key, Counts { keys: 1, bytes, ..Counts::default() });
    }

    /// Adds an older version or a tombstone.
    pub(super) fn add_history(&mut self, key: &[u8], bytes: u64) {
        self.add(key, Counts { history_revisions: 1, history_bytes: bytes, ..Counts::default() });
    }

    pub(super) fn into_response(self, revision: i64) -> UsageResponse {
        let total = self.counts.values().copied().fold(Counts::default(), Counts::plus);
        let count = self.counts.len() as u64;
        let mut largest: Vec<_> = self.counts.into_iter().collect();
        largest.sort_by_key(|(_, counts)| Reverse(counts.bytes + counts.history_bytes));
        largest.truncate(self.limit);
        UsageResponse {
            header: Some(ResponseHeader { revision, ..ResponseHeader::default() }),
            depth: self.depth as u32,
            total: Some(total.of(self.base)),
            prefixes: largest.into_iter().map(|(prefix, counts)| counts.of(prefix.into())).collect(),
            count,
        }
    }

    fn add(&mut self, key: &[u8], counts: Counts) {
        self.count(key, counts);
        // At depth 0, there is only one prefix.
        while self.counts.len() > MAX_COUNTED {
            self.depth -= 1;
            for (prefix, counts) in std::mem::take(&mut self.counts) {
                self.count(&prefix, counts);
            }
        }
    }

    fn count(&mut self, key: &[u8], counts: Counts) {
        let prefix = self.prefix_of(key);
        match self.counts.get_mut(prefix) {
            Some(sum) => *sum = sum.plus(counts),
            None => _ = self.counts.insert(prefix.into(), counts),
        }
    }

    /// Cuts a key after `depth` separators that follow the base, or after its last one. A separator directly after the
    /// base does not count, so `/a/` and `a/` both have depth 1.
    fn prefix_of<'a>(&self, key: &'a [u8]) -> &'a [u8] {
        let searched = key.iter().enumerate().take(MAX_PREFIX_BYTES).skip(self.base.len() + 1);
        let last = searched.filter(|(_, byte)| **byte == SEPARATOR).take(self.depth).last();
        &key[..last.map_or(self.base.len(), |(position, _)| position + 1)]
    }
}

impl Counts {
    const fn plus(self, other: Self) -> Self {
        Self {
            keys: self.keys + other.keys,
            bytes: self.bytes + other.bytes,
            history_revisions: self.history_revisions + other.history_revisions,
            history_bytes: self.history_bytes + other.history_bytes,
        }
    }

    fn of(self, prefix: Bytes) -> PrefixUsage {
        let Self { keys, bytes, history_revisions, history_bytes } = self;
        PrefixUsage { prefix, keys, bytes, history_revisions, history_bytes }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn prefixes(base: &'static str, depth: u32) -> Prefixes {
        Prefixes::new(&UsageRequest { prefix: base.into(), depth, limit: 0 })
    }

    #[test]
    fn a_prefix_ends_after_a_separator() {
        let long = format!("/a/{}/c", "b".repeat(MAX_PREFIX_BYTES));
        for (base, depth, key, prefix) in [
            ("", 2, "/a/b/c/d", "/a/b/"),
            ("", 2, "a/b/c/d", "a/b/"),
            ("", 2, "/a/b", "/a/"),
            ("", 2, "plain", ""),
            ("", 0, "/a/b", ""),
            ("/a/", 1, "/a/b/c/d", "/a/b/"),
            ("/a", 1, "/a/b/c/d", "/a/b/"),
            ("/a/", 1, "/a/", "/a/"),
            ("", 2, &long, "/a/"),
        ] {
            assert_eq!(
                prefixes(base, depth).prefix_of(key.as_bytes()),
                prefix.as_bytes(),
                "{base} {depth} {key}"
            );
        }
    }

    #[test]
    fn too_many_prefixes_reduce_the_depth_and_keep_the_counts() {
        let mut prefixes = prefixes("", 3);
        for number in 0..MAX_COUNTED + 10 {
            prefixes.add_latest(format!("/{}/{number}/x/key", number % 2).as_bytes(), 3);
        }
        let response = prefixes.into_response(1);
        assert_eq!((response.depth, response.count), (1, 2));
        let keys = MAX_COUNTED as u64 / 2 + 5;
        let half =
            |prefix: &'static str| Counts { keys, bytes: 3 * keys, ..Counts::default() }.of(prefix.into());
        assert_eq!(response.prefixes, [half("/0/"), half("/1/")]);
    }
}
