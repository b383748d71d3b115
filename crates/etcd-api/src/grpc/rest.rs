//! Reads requests that do not arrive in one piece. Their bytes are counted.

use etcd_http::Share;
use http::HeaderMap;
use tonic::Status;

use super::{Call, MessageReader};
use crate::Access;
use crate::body::RequestBody;
use crate::limits::{Reserve as _, SMALL, size_of_waiting};

/// Reads the rest of a request. Returns a share of the limit if the request is large.
pub(super) async fn receive_rest(
    call: &Call,
    headers: &HeaderMap,
    body: &mut RequestBody,
    message: &mut MessageReader,
) -> Result<Option<Share>, Status> {
    let waiting = size_of_waiting(headers);
    let mut unfinished = call.reserve_small();
    while message.size() <= SMALL {
        unfinished.count(waiting + message.size())?;
        let bound = message.size();
        if unfinished.wait(message.fill(body, bound)).await?? {
            return Ok(None);
        }
    }
    drop(unfinished);
    // Boxed, because most requests are small.
    Box::pin(receive_large(call, body, message)).await.map(Some)
}

/// Reads the rest of a large request, if the client may send one.
async fn receive_large(
    call: &Call,
    body: &mut RequestBody,
    message: &mut MessageReader,
) -> Result<Share, Status> {
    if call.rpc.access() == Access::Open {
        return Err(message.too_large(SMALL));
    }
    let mut large = call.reserve_large().await?;
    let mut has_ended = false;
    while !has_ended {
        large.count(message.size())?;
        let bound = message.size() + SMALL;
        has_ended = large.wait(message.fill(body, bound)).await??;
    }
    Ok(large.keep()?)
}
