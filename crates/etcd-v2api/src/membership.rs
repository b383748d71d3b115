//! Membership changes: `POST`, `PUT` and `DELETE` on `/v2/members`.
//!
//! Source: etcd 3.4 `etcdserver/api/v2http/client.go` `membersHandler`.

use std::time::SystemTime;

use axum::body::Body;
use axum::response::{IntoResponse as _, Response};
use etcd_api::{Caller, Error, MembersError};
use etcd_membership::{Change, ChangeError, Member, MemberId, Urls};
use http::{HeaderMap, Method, StatusCode, header};
use serde::Deserialize;
use tracing::warn;

use crate::keys::read;
use crate::members::{MemberJson, json_response};
use crate::{Shared, message, text};

/// The maximum size of a body in bytes. It only contains peer URLs.
const MAX_BODY: usize = 64 << 10;

/// The body of a request.
#[derive(Deserialize)]
struct MemberBody {
    #[serde(rename = "peerURLs", default)]
    peer_urls: Vec<String>,
}

/// Changes the membership. `which` is the path below `/v2/members`.
pub(super) async fn change(
    shared: &Shared,
    method: &Method,
    which: &str,
    headers: &HeaderMap,
    body: Body,
) -> Response {
    let outcome = if *method == Method::POST {
        add(shared, headers, body).await
    } else {
        change_one(shared, method, which, headers, body).await
    };
    outcome.unwrap_or_else(|error| *error)
}

type Outcome = Result<Response, Box<Response>>;

async fn add(shared: &Shared, headers: &HeaderMap, body: Body) -> Outcome {
    let urls = peer_urls(shared, headers, body).await?;
    let member = Member::unstarted(&urls, SystemTime::now());
    match shared.replica.change_members(&Caller::Anonymous, Change::Add(member.clone())).await {
        Ok(_members) => {
            let mut response = json_response(&MemberJson::of(&member));
            *response.status_mut() = StatusCode::CREATED;
            Ok(response)
        }
        Err(error) => Err(rejection(&error, None)),
    }
}

async fn change_one(
    shared: &Shared,
    method: &Method,
    which: &str,
    headers: &HeaderMap,
    body: Body,
) -> Outcome {
    if which.is_empty() {
        return Err(Box::new(text(StatusCode::METHOD_NOT_ALLOWED, "Method Not Allowed\n")));
    }
    let id: MemberId = which
        .parse()
        .map_err(|_| Box::new(message(StatusCode::NOT_FOUND, &format!("No such member: {which}"))))?;
    let change = if *method == Method::DELETE {
        Change::Remove(id)
    } else {
        Change::Update { id, peer_urls: peer_urls(shared, headers, body).await?.to_strings() }
    };
    match shared.replica.change_members(&Caller::Anonymous, change).await {
        Ok(_members) => Ok(StatusCode::NO_CONTENT.into_response()),
        Err(error) => Err(rejection(&error, Some(id))),
    }
}

/// Returns the URLs in the body, which must be JSON.
async fn peer_urls(shared: &Shared, headers: &HeaderMap, body: Body) -> Result<Urls, Box<Response>> {
    let bad = |status, text: &str| Box::new(message(status, text));
    let kind = headers.get(header::CONTENT_TYPE).and_then(|value| value.to_str().ok()).unwrap_or_default();
    let kind = kind.split(';').next().unwrap_or_default().trim().to_lowercase();
    if kind != "application/json" {
        let text = format!("Bad Content-Type {kind}, accept application/json");
        return Err(bad(StatusCode::UNSUPPORTED_MEDIA_TYPE, &text));
    }
    let body = read(body, MAX_BODY, shared.options.form_timeout)
        .await
        .map_err(|error| bad(StatusCode::BAD_REQUEST, &error.to_string()))?;
    let body: MemberBody =
        serde_json::from_slice(&body).map_err(|error| bad(StatusCode::BAD_REQUEST, &error.to_string()))?;
    Urls::new(body.peer_urls.iter().map(String::as_str))
        .map_err(|error| bad(StatusCode::BAD_REQUEST, &error.to_string()))
}

/// Returns the response for an error. Status and text are those of etcd. But for internal errors, the text contains
/// the reason.
fn rejection(error: &MembersError, id: Option<MemberId>) -> Box<Response> {
    let id = id.map(|id| id.to_string()).unwrap_or_default();
    let (status, text) = match error {
        MembersError::Refused(refused @ (ChangeError::IdExists | ChangeError::PeerUrlExists)) => {
            (StatusCode::CONFLICT, refused.to_string())
        }
        MembersError::Refused(ChangeError::IdRemoved) => {
            (StatusCode::GONE, format!("Member permanently removed: {id}"))
        }
        MembersError::Refused(ChangeError::IdNotFound) => {
            (StatusCode::NOT_FOUND, format!("No such member: {id}"))
        }
        MembersError::Server(Error::Stopped) => (StatusCode::SERVICE_UNAVAILABLE, error.to_string()),
        other => {
            warn!(error = %other, "a change of the membership was refused");
            (StatusCode::INTERNAL_SERVER_ERROR, other.to_string())
        }
    };
    Box::new(message(status, &text))
}
