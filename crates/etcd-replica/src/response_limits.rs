//! The limits for the memory of responses.

use etcd_api::Error;

/// The maximum size of a response that is completely in memory: transactions, deletes with `prev_kv`, and ranges that
/// are sorted by value. It is 16 times the default limit of a gRPC client, and enough for 40 values of the maximum
/// size.
pub(crate) const RESPONSE_BYTES: usize = 64 << 20;

/// Waits until the client has read most of its previous responses. This limits the memory per connection.
///
/// # Errors
/// `TooManyRequests` if the client does not read them.
pub(crate) async fn wait_for_capacity() -> Result<(), Error> {
    etcd_http::wait_for_capacity().await.map_err(|_slow_client| Error::TooManyRequests)
}
