//! Detects the database format of the peer that will receive a snapshot.

use http::Method;
use tokio::time::timeout;

use super::Peer;
use crate::SnapshotFormat;
use crate::blocking::ChannelBody;
use crate::exchange::{Exchange, ExchangeError, request};
use crate::identity::{SNAPSHOT_FORMAT, text};
use crate::url::PeerUrl;

/// The version of this server's own format, as in the responses to probes.
pub(crate) const OWN_FORMAT: &str = "1";

/// The maximum size of the response to a probe.
const RESPONSE_LIMIT: usize = 4096;

/// Asks the peer for the database format that it accepts.
///
/// A database in the wrong format would destroy the data of a member with Go's etcd. So a database in our own
/// format is sent on the same connection as this request. Then the same process receives it, even if the
/// member was just replaced by one of Go's etcd.
pub(super) async fn snapshot_format(
    peer: &Peer,
    url: &PeerUrl,
    exchange: &mut Exchange<ChannelBody>,
) -> Result<SnapshotFormat, ExchangeError> {
    let options = peer.options();
    let question = async {
        let request = request(&peer.shared, Method::GET, url, "/raft/probing", ChannelBody::empty());
        let response = exchange.send(request).await?;
        let is_own = text(response.headers(), &SNAPSHOT_FORMAT) == Some(OWN_FORMAT);
        exchange.read(response.into_body(), RESPONSE_LIMIT).await?;
        Ok(if is_own { SnapshotFormat::Own } else { SnapshotFormat::Etcd })
    };
    let patience = options.request_timeout.min(options.snapshot_stall);
    timeout(patience, question).await.unwrap_or(Err(ExchangeError::Timeout))
}
