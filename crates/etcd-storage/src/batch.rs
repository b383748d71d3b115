//! The changes of one write.

use bytes::Bytes;

use crate::Bucket;

/// Changes that become visible, and durable, together.
///
/// If a key is changed more than once, the last change counts.
#[derive(Debug, Clone, Default)]
pub struct Batch {
    consistent_index: u64,
    ops: Vec<Op>,
}

/// One change. Without a value, it deletes the key.
#[derive(Debug, Clone)]
pub(crate) struct Op {
    pub(crate) bucket: Bucket,
    pub(crate) key: Bytes,
    pub(crate) value: Option<Bytes>,
}

impl Batch {
    /// Creates an empty batch for a position in the caller's log.
    ///
    /// The storage does not interpret the index, but it must increase: a batch with a lower one than the
    /// storage's, for example 0, only changes the buckets.
    pub fn new(consistent_index: u64) -> Self {
        Self { consistent_index, ops: Vec::new() }
    }

    /// Sets `key` to `value`. They are not copied, so a slice of a large buffer keeps that buffer in memory
    /// until the next commit.
    pub fn put(&mut self, bucket: Bucket, key: impl Into<Bytes>, value: impl Into<Bytes>) {
        self.ops.push(Op { bucket, key: key.into(), value: Some(value.into()) });
    }

    /// Removes `key`. Does nothing if the key does not exist.
    pub fn delete(&mut self, bucket: Bucket, key: impl Into<Bytes>) {
        self.ops.push(Op { bucket, key: key.into(), value: None });
    }

    /// Returns the position in the log.
    pub fn consistent_index(&self) -> u64 {
        self.consistent_index
    }

    /// Returns whether the batch changes no bucket. An empty batch still moves the consistent index.
    pub fn is_empty(&self) -> bool {
        self.ops.is_empty()
    }

    /// Returns the number of changes.
    pub fn len(&self) -> usize {
        self.ops.len()
    }

    /// Removes all changes after the first `len`.
    pub fn truncate(&mut self, len: usize) {
        self.ops.truncate(len);
    }

    pub(crate) fn into_ops(self) -> Vec<Op> {
        self.ops
    }
}
