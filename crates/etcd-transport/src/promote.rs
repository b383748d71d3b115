//! The request to promote a learner. A member forwards it to the leader over the peer port.
//!
//! # Source
//! etcd `server/etcdserver/cluster_util.go` promoteMemberHTTP.

use std::time::Duration;

use etcd_membership::{ChangeError, Member, MemberId};
use http::{HeaderValue, Method, Request, StatusCode, header};
use http_body_util::Full;
use tokio::time::timeout;

use crate::PeerClient;
use crate::exchange::ExchangeError;
use crate::url::{PeerUrl, UrlError};

/// The path of the request. The decimal id of the learner follows.
pub const PROMOTE_PATH: &str = "/members/promote/";

/// The maximum size of a response. It is enough for several thousand members.
const RESPONSE_LIMIT: usize = 1 << 20;

/// The error of promoting a learner.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum PromoteError {
    /// The current members do not allow the change.
    #[error(transparent)]
    Refused(ChangeError),
    /// The learner's log is too far behind the leader's.
    #[error("the learner is not in sync with the leader")]
    LearnerNotReady,
    /// The user of the token is not an administrator.
    #[error("permission denied")]
    Denied,
    /// The URL is invalid.
    #[error(transparent)]
    Url(#[from] UrlError),
    /// There was no response, or the member is not the leader. The caller can try again.
    #[error("{0}")]
    Undecided(String),
}

impl PeerClient {
    /// Requests the member at `url`, which should be the leader, to promote the learner `id`. `token` is the
    /// client's auth token.
    ///
    /// # Errors
    /// If the learner was not promoted.
    pub async fn promote(
        &self,
        url: &str,
        id: MemberId,
        token: Option<&str>,
        patience: Duration,
    ) -> Result<Vec<Member>, PromoteError> {
        let peer = PeerUrl::parse(url)?;
        let mut request = Request::new(Full::default());
        *request.method_mut() = Method::POST;
        *request.uri_mut() = format!("{PROMOTE_PATH}{}", id.get()).parse().unwrap_or_default();
        if let Some(token) = token.and_then(|token| HeaderValue::from_str(token).ok()) {
            request.headers_mut().insert(header::AUTHORIZATION, token);
        }
        let answered = async {
            let (mut exchange, response) = self.send(&peer, request, patience).await?;
            let (head, body) = response.into_parts();
            Ok::<_, ExchangeError>((head.status, exchange.read(body, RESPONSE_LIMIT).await?))
        };
        match timeout(patience, answered).await {
            Ok(Ok((status, body))) => parse_response(status, &body),
            Ok(Err(error)) => Err(PromoteError::Undecided(error.to_string())),
            Err(_elapsed) => Err(PromoteError::Undecided(ExchangeError::Timeout.to_string())),
        }
    }
}

fn parse_response(status: StatusCode, body: &[u8]) -> Result<Vec<Member>, PromoteError> {
    let text = String::from_utf8_lossy(body);
    match status {
        StatusCode::OK => {
            serde_json::from_slice(body).map_err(|error| PromoteError::Undecided(error.to_string()))
        }
        StatusCode::NOT_FOUND => Err(PromoteError::Refused(ChangeError::IdNotFound)),
        // The text for a learner that is not ready also contains the text of the next case.
        StatusCode::PRECONDITION_FAILED if text.contains("in sync with leader") => {
            Err(PromoteError::LearnerNotReady)
        }
        StatusCode::PRECONDITION_FAILED if text.contains("can only promote a learner member") => {
            Err(PromoteError::Refused(ChangeError::NotLearner))
        }
        StatusCode::FORBIDDEN | StatusCode::UNAUTHORIZED => Err(PromoteError::Denied),
        _ => Err(PromoteError::Undecided(format!("{status}: {}", text.trim_end()))),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn responses_of_etcd_are_recognized() {
        let check = |status: u16, body: &str, expected: &str| {
            let found = parse_response(StatusCode::from_u16(status).unwrap(), body.as_bytes());
            assert_eq!(format!("{found:?}"), expected, "{status} {body}");
        };
        check(200, "[]", "Ok([])");
        check(404, "membership: ID not found\n", "Err(Refused(IdNotFound))");
        check(412, "membership: can only promote a learner member\n", "Err(Refused(NotLearner))");
        let not_ready = "etcdserver: can only promote a learner member which is in sync with leader\n";
        check(412, not_ready, "Err(LearnerNotReady)");
        check(
            500,
            "Internal Server Error\n",
            "Err(Undecided(\"500 Internal Server Error: Internal Server Error\"))",
        );
    }
}
