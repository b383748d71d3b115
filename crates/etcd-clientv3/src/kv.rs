//! The most common calls for keys. [`Client::call`] has all options.

use bytes::Bytes;
use etcd_proto::etcdserverpb::{DeleteRangeRequest, PutRequest, RangeRequest};
use etcd_proto::keys::prefix_range;
use etcd_proto::mvccpb::KeyValue;

use crate::{CallError, Client, calls};

impl Client {
    /// Reads a key. The read is linearizable.
    ///
    /// # Errors
    /// As [`Client::call`].
    pub async fn get(&self, key: impl Into<Bytes>) -> Result<Option<KeyValue>, CallError> {
        let request = RangeRequest { key: key.into(), ..RangeRequest::default() };
        Ok(self.call(&calls::RANGE, request).await?.kvs.pop())
    }

    /// Reads all keys that begin with `prefix`, in the order of their bytes. The read is linearizable.
    ///
    /// # Errors
    /// As [`Client::call`].
    pub async fn get_prefix(&self, prefix: impl Into<Bytes>) -> Result<Vec<KeyValue>, CallError> {
        let (key, range_end) = prefix_range(prefix.into());
        Ok(self.call(&calls::RANGE, RangeRequest { key, range_end, ..RangeRequest::default() }).await?.kvs)
    }

    /// Writes a key without a lease. Returns the revision of the write.
    ///
    /// # Errors
    /// As [`Client::call`]. After a [transient](CallError::is_transient) error, the key may have been written.
    pub async fn put(&self, key: impl Into<Bytes>, value: impl Into<Bytes>) -> Result<i64, CallError> {
        let request = PutRequest { key: key.into(), value: value.into(), ..PutRequest::default() };
        Ok(self.call(&calls::PUT, request).await?.header.unwrap_or_default().revision)
    }

    /// Deletes a key. Returns whether it existed.
    ///
    /// # Errors
    /// As [`Client::call`]. After a [transient](CallError::is_transient) error, the key may have been deleted.
    pub async fn delete(&self, key: impl Into<Bytes>) -> Result<bool, CallError> {
        let request = DeleteRangeRequest { key: key.into(), ..DeleteRangeRequest::default() };
        Ok(self.call(&calls::DELETE, request).await?.deleted > 0)
    }
}
