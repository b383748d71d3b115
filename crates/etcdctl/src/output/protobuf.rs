//! `--write-out=protobuf`: the bytes of the response without a line break.

use etcd_proto::etcdserverpb::WatchResponse;
use etcd_proto::prost::Message as _;

use super::Reply;

pub(super) fn print(reply: &Reply) -> Option<Vec<u8>> {
    let header = match reply {
        Reply::Watch(response) => {
            let shown = WatchResponse { watch_id: 0, cancel_reason: String::new(), ..response.clone() };
            return Some(shown.encode_to_vec());
        }
        // For leases, etcdctl only prints the header; for a revoked lease, it prints nothing.
        Reply::LeaseRevoked { .. } => return None,
        Reply::LeaseGranted(response) => response.header,
        Reply::LeaseRenewed(response) => response.header,
        Reply::LeaseTimeToLive { response, .. } => response.header,
        Reply::Leases(response) => response.header,
        as_it_came => return as_it_came.message().map(|(_, bytes)| bytes),
    };
    Some(header.unwrap_or_default().encode_to_vec())
}
