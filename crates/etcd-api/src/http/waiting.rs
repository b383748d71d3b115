//! The client port of a member that waits for its cluster or for a repair. Such a member is live, but not ready.

use std::sync::Arc;

use axum::body::Body;
use axum::extract::State;
use axum::response::{IntoResponse as _, Response};
use axum::routing::get;
use axum::{Json, Router};
use etcd_http::{Client, Routes, Service};
use http::{Request, StatusCode, header};
use hyper::body::Incoming;
use prometheus_client::registry::Registry;

use super::{AccessRules, text};
use crate::Options;

/// A member that cannot serve clients yet.
pub trait WaitingMember: Send + Sync + 'static {
    /// Returns the name of the check that fails on `/readyz`.
    fn check(&self) -> &'static str;

    /// Returns one line that says why it waits.
    fn reason(&self) -> String;

    /// Returns its metrics.
    fn registry(&self) -> Arc<Registry>;
}

/// Serves `/livez` and `/metrics`. All other paths fail with the status 503 and the reason.
///
/// Its port should not accept HTTP/2. A gRPC client takes an open connection for a member that can serve it, and does
/// not repeat a write at another endpoint.
#[derive(Clone)]
pub struct WaitingApi {
    routes: Routes,
    access: Option<Arc<AccessRules>>,
}

type Member = State<Arc<dyn WaitingMember>>;

impl WaitingApi {
    /// Creates the service with these further routes. It uses the allowed origins and hosts of `options`.
    pub fn new(member: Arc<dyn WaitingMember>, options: &Options, routes: Router) -> Self {
        let live = get(async || text(StatusCode::OK, "ok\n"));
        let pages = Router::new()
            .route("/livez", live.clone())
            .route("/livez/serializable_read", live)
            .route("/health", get(health))
            .route("/metrics", get(metrics))
            .fallback(not_ready);
        let access = Arc::new(AccessRules::new(&options.cors, &options.host_whitelist));
        Self { routes: Routes(pages.with_state(member).merge(routes)), access: Some(access) }
    }

    /// Returns the service for `--listen-metrics-urls`, to which the allowed origins and hosts do not apply.
    #[must_use]
    pub fn for_metrics(&self) -> Self {
        Self { routes: self.routes.clone(), access: None }
    }
}

impl Service for WaitingApi {
    type Body = Body;

    fn handle(
        &self,
        request: Request<Incoming>,
        client: &Client,
    ) -> impl Future<Output = Response> + Send + use<> {
        let access = self.access.clone();
        let refusal = access.as_ref().and_then(|access| access.handle(&request, client.is_tls));
        let origin = request.headers().get(header::ORIGIN).cloned();
        let handled = match refusal {
            None => Ok(self.routes.handle(request, client)),
            Some(refusal) => Err(refusal),
        };
        async move {
            let mut response = match handled {
                Ok(response) => response.await,
                Err(refusal) => return refusal.map(Body::new),
            };
            if let Some(access) = access {
                access.allow_origin(origin.as_ref(), response.headers_mut());
            }
            response
        }
    }
}

async fn not_ready(State(member): Member) -> Response {
    text(StatusCode::SERVICE_UNAVAILABLE, &format!("[-]{} failed: {}\n", member.check(), member.reason()))
}

async fn health(State(member): Member) -> Response {
    let health = serde_json::json!({ "health": "false", "reason": member.reason() });
    (StatusCode::SERVICE_UNAVAILABLE, Json(health)).into_response()
}

async fn metrics(State(member): Member) -> Response {
    match etcd_metrics::page(&member.registry()) {
        Ok(page) => ([(header::CONTENT_TYPE, etcd_metrics::CONTENT_TYPE)], page).into_response(),
        Err(error) => {
            text(StatusCode::INTERNAL_SERVER_ERROR, &format!("could not encode the metrics: {error}\n"))
        }
    }
}
