//! Exchanges floors with a peer, and lets its messages through the [`Gate`].

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::time::Duration;

use bytes::Bytes;
use etcd_proto::raftpb::Message;
use etcd_recovery::floors::{Report, Verdict};
use http::{HeaderMap, Method, StatusCode};
use http_body_util::Full;
use tokio::sync::Notify;
use tokio::time::{sleep, timeout};
use tracing::warn;

use super::Peer;
use crate::exchange::{Exchange, ExchangeError, request};
use crate::gate::{self, FLOORS_PATH, Gate, REPORT_LIMIT};
use crate::rate::LogLimiter;
use crate::url::PeerUrl;

/// The pause after a report with which the peer has not passed.
const REFUSED_PAUSE: Duration = Duration::from_secs(1);

/// The state of the exchange with one peer.
#[derive(Default)]
pub(super) struct Sharing {
    /// Whether the last request or response of the peer was marked.
    has_floors: AtomicBool,
    /// The version of the floors that the peer has, or 0.
    told: AtomicU64,
    wanted: Notify,
}

impl Peer {
    /// Learns from a request of the peer, or from its response, whether it has floors. Asks for them if necessary.
    pub(crate) fn meet(&self, headers: &HeaderMap) {
        let Some(gate) = self.node().gate() else { return };
        let has_floors = gate::is_marked(headers);
        self.sharing.has_floors.store(has_floors, Ordering::Relaxed);
        if !has_floors {
            gate.update(|floors| floors.pass(self.id));
        } else if !gate.is_open_for(self.id) {
            self.sharing.wanted.notify_one();
        }
    }

    /// Sends the floors again. The peer may have restarted, and may be unable to ask for them.
    pub(super) fn reconnected(&self) {
        self.sharing.told.store(0, Ordering::Relaxed);
        self.share_floors();
    }

    /// Starts an exchange, if the peer is connected and has not passed or lacks the newest floors.
    pub(crate) fn share_floors(&self) {
        let Some(gate) = self.node().gate() else { return };
        let told = self.sharing.told.load(Ordering::Relaxed);
        let is_due = gate.read(|floors| floors.version() != told || !floors.has_passed(self.id));
        if is_due && self.sharing.has_floors.load(Ordering::Relaxed) && self.status.is_active() {
            self.sharing.wanted.notify_one();
        }
    }

    /// Returns whether these messages of the peer may be passed to the node. Waits a moment for its floors.
    pub(crate) async fn admits(&self, messages: &[Message]) -> bool {
        let Some(gate) = self.node().gate() else { return true };
        if !gate.is_open_for(self.id) {
            self.share_floors();
            if !gate.opens_soon_for(self.id).await {
                return false;
            }
        }
        gate.receive(messages)
    }

    /// Returns whether this message may be sent to the peer.
    pub(super) fn may_send(&self, message: &Message) -> bool {
        self.node().gate().is_none_or(|gate| gate.send(message))
    }
}

/// Exchanges floors whenever that is wanted, until the peer is stopped.
pub(super) async fn run(peer: Arc<Peer>, gate: Gate) {
    let (mut kept, failures) = (None, LogLimiter::default());
    loop {
        peer.sharing.wanted.notified().await;
        gate.unlocked().await;
        let (version, ours) = gate.read(|floors| (floors.version(), floors.report_for(peer.id)));
        let theirs = timeout(peer.options().read_timeout, exchange(&peer, &ours, &mut kept)).await;
        match theirs.unwrap_or(Err(ExchangeError::Timeout)).map(|theirs| gate.judge(&theirs)) {
            Ok(Verdict::Pass) => peer.sharing.told.store(version, Ordering::Relaxed),
            Ok(_) => sleep(REFUSED_PAUSE).await,
            Err(error) => {
                if !gate.is_open_for(peer.id) && failures.allows() {
                    warn!(peer_id = %peer.id, %error, "cannot get the floors of a peer; its messages wait");
                }
                sleep(peer.options().dial_retry).await;
            }
        }
    }
}

type Kept = Option<(PeerUrl, Exchange<Full<Bytes>>)>;

/// Sends a report, and returns that of the peer. The peer may have closed the kept connection; then a new one is opened.
async fn exchange(peer: &Peer, ours: &Report, kept: &mut Kept) -> Result<Report, ExchangeError> {
    let url = peer.urls.pick();
    if let Some((_, mut exchange)) =
        kept.take().filter(|(known, exchange)| *known == url && exchange.is_open())
        && let Ok(theirs) = post(peer, &url, &mut exchange, ours).await
    {
        *kept = Some((url, exchange));
        return Ok(theirs);
    }
    let mut exchange = Exchange::open(&peer.shared.connector(), &url).await?;
    let theirs = post(peer, &url, &mut exchange, ours).await?;
    *kept = Some((url, exchange));
    Ok(theirs)
}

async fn post(
    peer: &Peer,
    url: &PeerUrl,
    exchange: &mut Exchange<Full<Bytes>>,
    ours: &Report,
) -> Result<Report, ExchangeError> {
    let invalid = |error: serde_json::Error| ExchangeError::Body(error.to_string());
    let body = Full::from(serde_json::to_vec(ours).map_err(invalid)?);
    let response = exchange.send(request(&peer.shared, Method::POST, url, FLOORS_PATH, body)).await?;
    if response.status() != StatusCode::OK {
        return Err(exchange.rejection(response).await);
    }
    let body = exchange.read(response.into_body(), REPORT_LIMIT).await?;
    let theirs: Report = serde_json::from_slice(&body).map_err(invalid)?;
    if theirs.from != peer.id {
        return Err(ExchangeError::Body(format!("member {} has responded", theirs.from)));
    }
    Ok(theirs)
}
