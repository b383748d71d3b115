//! The timeline in the peer protocol. Go's etcd ignores its header and sends none, so it is never refused.

use std::time::Duration;

use bytes::Bytes;
use etcd_membership::{MemberId, Timeline};
use http::{HeaderMap, HeaderName};

use crate::client::{FetchError, PeerClient};
use crate::identity::{insert, text};

/// The path of the request for a timeline. It is followed by the decimal id of the member that asks. The response is
/// the text of a [`Timeline`].
pub const TIMELINE_PATH: &str = "/members/timeline/";

/// The text of the response with the status 412 to a peer with a conflicting timeline.
pub(crate) const MISMATCH: &str = "timeline mismatch";

const HEADER: HeaderName = HeaderName::from_static("x-etcd-rs-timeline");

/// Returns the timeline of the sender. Without a valid header, it is unknown.
pub(crate) fn of(headers: &HeaderMap) -> Timeline {
    text(headers, &HEADER).and_then(|text| text.parse().ok()).unwrap_or_default()
}

pub(crate) fn add(headers: &mut HeaderMap, timeline: Timeline) {
    if timeline != Timeline::default() {
        insert(headers, HEADER, &timeline.to_string());
    }
}

impl PeerClient {
    /// Returns the timeline of the member at `url`. `local` is the member that asks.
    ///
    /// # Errors
    /// If there is no valid response, for example from Go's etcd. The caller can try again.
    pub async fn fetch_timeline(
        &self,
        url: &str,
        local: MemberId,
        patience: Duration,
    ) -> Result<Timeline, FetchError> {
        let (_, body) =
            self.ask(url, &format!("{TIMELINE_PATH}{}", local.get()), Bytes::new(), patience).await?;
        let timeline = String::from_utf8_lossy(&body).parse::<Timeline>();
        timeline.map_err(|error| FetchError::Reply { url: url.to_owned(), reason: error.to_string() })
    }
}
