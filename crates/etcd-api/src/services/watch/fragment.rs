//! Splits watch responses that are too large.

use std::ops::Range;

/// Splits a response into parts. `sizes` are the sizes of its events, and `rest` is the size of the other fields.
/// Each part has as many events as possible below `limit` bytes, but at least one.
///
/// # Source
/// etcd `server/etcdserver/api/v3rpc/watch.go` sendFragments.
pub(super) fn split(sizes: &[usize], rest: usize, limit: usize) -> Vec<Range<usize>> {
    let mut parts = Vec::new();
    let (mut start, mut size) = (0, rest);
    for (at, event) in sizes.iter().enumerate() {
        if at > start && size + event >= limit {
            parts.push(start..at);
            (start, size) = (at, rest);
        }
        size += event;
    }
    parts.push(start..sizes.len());
    parts
}
