//! Finds the function that answers a request.

use axum::Router;
use futures_util::future::BoxFuture;
use http::{HeaderMap, Request, Response};
use tonic::Status;
use tower::ServiceExt as _;

use super::{Api, Call};
use crate::body::RequestBody;
use crate::grpc::{self, Body, Rpc};
use crate::serve::Remote;
use crate::trace::Traced;

/// The destination of a request.
pub(super) enum Route {
    /// A gRPC call. It is not boxed, because most requests are gRPC calls.
    Grpc {
        call: Call,
        headers: HeaderMap,
        body: RequestBody,
    },
    /// A plain HTTP request.
    Http(BoxFuture<'static, Response<Body>>),
    Refused(Status),
}

impl Route {
    pub(super) async fn handle(self) -> Response<Body> {
        match self {
            Self::Grpc { call, headers, mut body } => call.rpc.handle(&call, &headers, &mut body).await,
            Self::Http(response) => response.await,
            Self::Refused(status) => status.into_http(),
        }
    }
}

impl Api {
    /// Finds the call for a gRPC request.
    pub(super) fn route_grpc(&self, request: Request<RequestBody>, remote: Remote) -> Route {
        if !grpc::is_post(&request) {
            return Route::Refused(Status::internal("grpc: only POST is a gRPC call"));
        }
        let Some(rpc) = Rpc::of_path(request.uri().path()) else {
            return Route::Refused(unknown(request.uri().path()));
        };
        let (parts, body) = request.into_parts();
        let call = Call::new(&self.shared, rpc, &parts.headers, &parts.extensions, remote);
        Route::Grpc { call, headers: parts.headers, body }
    }
}

/// Ends the span when the response ends.
pub(super) fn with_trace(response: Response<Body>, traced: Option<Box<Traced>>) -> Response<Body> {
    let Some(mut traced) = traced else { return response };
    traced.note(response.headers());
    response.map(|body| body.traced(traced))
}

/// Answers a request with a router.
pub(crate) async fn route(router: Router, request: Request<RequestBody>) -> Response<Body> {
    let Ok(response) = router.oneshot(request.map(axum::body::Body::from)).await;
    response.map(Body::http)
}

/// Returns the error for an unknown call. The text is the same as in grpc-go.
fn unknown(path: &str) -> Status {
    match path.strip_prefix('/').and_then(|path| path.rsplit_once('/')) {
        Some((service, method)) if Rpc::ALL.iter().any(|rpc| rpc.labels()[1] == service) => {
            Status::unimplemented(format!("unknown method {method} for service {service}"))
        }
        Some((service, _)) => Status::unimplemented(format!("unknown service {service}")),
        None => Status::unimplemented(format!("malformed method name: {path:?}")),
    }
}

#[cfg(test)]
mod tests;
