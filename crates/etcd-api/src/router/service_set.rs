//! Selects which services a listener provides.

use std::sync::Arc;

use etcd_http::Client;
use http::{Request, Response, StatusCode};
use tonic::Status;

use super::{Api, Route};
use crate::body::RequestBody;
use crate::grpc::{self, Body, route};
use crate::limits::count_body;
use crate::{gateway, http as plain};

/// The response to HTTP requests at a listener that only serves gRPC.
const NO_HTTP_HERE: &str = "HTTP is served at --listen-client-http-urls\n";

/// The part of the API that a listener serves.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub enum ServiceSet {
    /// gRPC and HTTP: `--listen-client-urls`
    #[default]
    All,
    /// Only gRPC: `--listen-client-urls`, if `--listen-client-http-urls` is also set.
    Grpc,
    /// Only HTTP: `--listen-client-http-urls`
    Http,
    /// Only metrics and health: `--listen-metrics-urls`
    Metrics,
}

impl Api {
    /// Returns the API for a listener that serves only a part of it.
    #[must_use]
    pub fn on(&self, services: ServiceSet) -> Self {
        Self { services, ..self.clone() }
    }

    /// Sets the status of the gRPC health service. At the start, it is "serving".
    pub async fn set_serving(&self, serving: bool) {
        self.shared.health.set_serving(serving).await;
    }

    /// Finds the function that handles a request. Refuses requests that this listener does not serve.
    pub(super) fn route(&self, request: Request<RequestBody>, client: &Client) -> Route {
        if grpc::is_call(&request) {
            return if matches!(self.services, ServiceSet::All | ServiceSet::Grpc) {
                self.route_grpc(request, client.remote)
            } else {
                Route::Refused(Status::unimplemented("gRPC is not served here, but at --listen-client-urls"))
            };
        }
        match self.services {
            ServiceSet::Grpc => {
                let response = plain::text(StatusCode::NOT_FOUND, NO_HTTP_HERE).map(Body::http);
                Route::Http(Box::pin(std::future::ready(response)))
            }
            ServiceSet::Metrics => Route::Http(Box::pin(route(self.probes.clone(), request))),
            ServiceSet::All | ServiceSet::Http => {
                Route::Http(Box::pin(self.clone().web(request, client.clone())))
            }
        }
    }

    /// Handles plain HTTP requests, which may come from a browser.
    async fn web(self, request: Request<RequestBody>, client: Client) -> Response<Body> {
        // The host name is only checked without TLS.
        if let Some(reply) = self.access.handle(&request, client.is_tls) {
            return reply;
        }
        let origin = request.headers().get(http::header::ORIGIN).cloned();
        let access = Arc::clone(&self.access);
        let mut response = if self.shared.options.gateway && gateway::is_gateway_path(request.uri().path()) {
            gateway::handle(self, request, &client).await
        } else {
            let handle = |request| route(self.http, request);
            let counted =
                count_body(&self.shared.limits.large_requests, client.remote, request, handle).await;
            counted.unwrap_or_else(|error| {
                plain::text(StatusCode::TOO_MANY_REQUESTS, &format!("{error}\n")).map(Body::http)
            })
        };
        access.allow_origin(origin.as_ref(), response.headers_mut());
        response
    }
}
