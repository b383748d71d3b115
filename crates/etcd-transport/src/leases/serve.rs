//! Handles the requests about leases on the peer port.

use std::sync::Arc;
use std::time::Duration;

use axum::Router;
use axum::body::Body;
use axum::extract::{Request, State};
use axum::response::{IntoResponse as _, Response};
use axum::routing::any;
use bytes::Bytes;
use etcd_http::FairLimit;
use etcd_proto::etcdserverpb::{LeaseKeepAliveRequest, LeaseKeepAliveResponse, ResponseHeader};
use etcd_proto::leasepb::{LeaseInternalRequest, LeaseInternalResponse};
use etcd_proto::prost::Message;
use http::header::CONTENT_TYPE;
use http::{HeaderValue, Method, StatusCode};
use http_body_util::{BodyExt as _, LengthLimitError, Limited};
use tokio::time::timeout;

use super::{
    BATCH, BYTES, INTERNAL, LeaderLeaseError, LeaseNode, PROTOBUF, QUESTION_LIMIT, RENEW, batch, outgoing,
};
use crate::handlers::{address, error};

/// The time limit for receiving a request.
const PATIENCE: Duration = Duration::from_secs(5);

/// Returns the routes `/leases`, `/leases/batch` and `/leases/internal`. Merge them with [`crate::Transport::router`].
///
/// # Source
/// etcd `server/lease/leasehttp/http.go`.
pub fn lease_routes(node: Arc<dyn LeaseNode>) -> Router {
    let leases = Leases { node, responses: outgoing::limit() };
    Router::new()
        .route(RENEW, any(renew))
        .route(BATCH, any(renew_batch))
        .route(INTERNAL, any(time_to_live))
        .with_state(leases)
}

#[derive(Clone)]
struct Leases {
    node: Arc<dyn LeaseNode>,
    /// The limit for responses with the keys of a lease.
    responses: FairLimit,
}

async fn renew(State(Leases { node, .. }): State<Leases>, request: Request) -> Response {
    let question = match read(request, |body| LeaseKeepAliveRequest::decode(body).ok()).await {
        Ok(question) => question,
        Err(refused) => return *refused,
    };
    match node.renew(question.id).await {
        Ok(ttl) => respond(&LeaseKeepAliveResponse { header: None, id: question.id, ttl }),
        Err(error) => refuse(error, StatusCode::BAD_REQUEST),
    }
}

async fn renew_batch(State(Leases { node, .. }): State<Leases>, request: Request) -> Response {
    let ids = match read(request, |body| batch::decode(&body)).await {
        Ok(ids) => ids,
        Err(refused) => return *refused,
    };
    let mut ttls = Vec::with_capacity(ids.len());
    for id in ids {
        ttls.push(node.try_renew(id).await.unwrap_or(0));
    }
    ([(CONTENT_TYPE, BYTES)], batch::encode(ttls)).into_response()
}

async fn time_to_live(State(Leases { node, responses }): State<Leases>, request: Request) -> Response {
    let share = responses.begin(address(&request));
    let question = match read(request, |body| LeaseInternalRequest::decode(body).ok()).await {
        Ok(question) => question.lease_time_to_live_request.unwrap_or_default(),
        Err(refused) => return *refused,
    };
    match node.time_to_live(question.id, question.keys).await {
        Ok(mut found) => {
            // The header is empty, as in responses of etcd.
            found.header = Some(ResponseHeader::default());
            let message = LeaseInternalResponse { lease_time_to_live_response: Some(found) };
            match outgoing::body(share, message.encoded_len(), || message.encode_to_vec()) {
                Ok(body) => with_type(body),
                Err(full) => error(StatusCode::SERVICE_UNAVAILABLE, &full.to_string()),
            }
        }
        Err(rejection) => refuse(rejection, StatusCode::INTERNAL_SERVER_ERROR),
    }
}

/// Reads the body of a request. `decode` returns `None` if it is invalid.
async fn read<M>(request: Request, decode: fn(Bytes) -> Option<M>) -> Result<M, Box<Response>> {
    let refused = |status, sentence| Box::new(error(status, sentence));
    if request.method() != Method::POST {
        return Err(refused(StatusCode::METHOD_NOT_ALLOWED, "Method Not Allowed"));
    }
    let body: Bytes =
        match timeout(PATIENCE, Limited::new(request.into_body(), QUESTION_LIMIT).collect()).await {
            Ok(Ok(body)) => body.to_bytes(),
            Ok(Err(error)) if error.is::<LengthLimitError>() => {
                return Err(refused(StatusCode::PAYLOAD_TOO_LARGE, "request body too large"));
            }
            Ok(Err(_)) => return Err(refused(StatusCode::BAD_REQUEST, "error reading body")),
            Err(_) => return Err(refused(StatusCode::REQUEST_TIMEOUT, "error reading body")),
        };
    decode(body).ok_or_else(|| refused(StatusCode::BAD_REQUEST, "error unmarshalling request"))
}

fn respond(message: &impl Message) -> Response {
    with_type(Body::from(message.encode_to_vec()))
}

fn with_type(body: Body) -> Response {
    let mut response = Response::new(body);
    response.headers_mut().insert(CONTENT_TYPE, HeaderValue::from_static(PROTOBUF));
    response
}

/// Returns the error response. `not_primary` is the status for a member that is not the leader; it depends on
/// the request.
fn refuse(rejection: LeaderLeaseError, not_primary: StatusCode) -> Response {
    let status = match rejection {
        LeaderLeaseError::NotFound => StatusCode::NOT_FOUND,
        LeaderLeaseError::NotPrimary => not_primary,
        LeaderLeaseError::Behind => StatusCode::REQUEST_TIMEOUT,
    };
    error(status, &rejection.to_string())
}
