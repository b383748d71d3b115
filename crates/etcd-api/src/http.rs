//! The plain HTTP paths of the client port: health, version and metrics.

mod access;
mod checks;
mod health;
mod shared_page;
mod vars;

pub(crate) use access::AccessRules;
pub(crate) use shared_page::SharedPage;

use std::sync::Arc;

use axum::Router;
use axum::extract::State;
use axum::response::{IntoResponse, Response};
use axum::routing::any;
use etcd_http::Encoding;
use http::{HeaderMap, Method, StatusCode, header};
use serde::Serialize;

use crate::api::Shared;

/// Returns all routes.
pub(crate) fn router(shared: Arc<Shared>) -> Router {
    probes().route("/version", any(version)).route("/debug/vars", any(vars::handle)).with_state(shared)
}

/// Returns the routes of `--listen-metrics-urls`.
pub(crate) fn metrics_router(shared: Arc<Shared>) -> Router {
    probes().with_state(shared)
}

fn probes() -> Router<Arc<Shared>> {
    checks::routes()
        .route("/health", any(health::handle))
        .route("/metrics", any(show_metrics))
        .fallback(async || text(StatusCode::NOT_FOUND, "404 page not found\n"))
}

/// The response of `/version`. The order of the fields is the same as in etcd.
#[derive(Serialize)]
struct Versions<'a> {
    etcdserver: &'a str,
    etcdcluster: &'a str,
    storage: &'a str,
}

async fn version(State(shared): State<Arc<Shared>>, method: Method) -> Response {
    if method != Method::GET {
        return not_allowed();
    }
    let status = shared.replica.status();
    let versions = Versions {
        etcdserver: &status.version,
        etcdcluster: status.cluster_version.as_deref().unwrap_or("not_decided"),
        storage: status.storage_version.as_deref().unwrap_or("unknown"),
    };
    axum::Json(versions).into_response()
}

async fn show_metrics(State(shared): State<Arc<Shared>>, request: HeaderMap) -> Response {
    if etcd_http::wait_for_capacity().await.is_err() {
        return text(StatusCode::TOO_MANY_REQUESTS, "too many unread responses\n");
    }
    let encoding = Encoding::accepted(&request);
    let building = Arc::clone(&shared);
    let page = shared.metrics_page.get(encoding, move || building.metrics.page(&building.registry)).await;
    shared.metrics.count_page(page.is_ok());
    match page {
        Ok(page) => {
            ([(header::CONTENT_TYPE, etcd_metrics::CONTENT_TYPE)], encoding.headers(), page).into_response()
        }
        Err(error) => {
            text(StatusCode::INTERNAL_SERVER_ERROR, &format!("could not encode the metrics: {error}\n"))
        }
    }
}

/// Returns a text response like Go's `http.Error`.
pub(crate) fn text(code: StatusCode, text: &str) -> Response {
    let headers =
        [(header::CONTENT_TYPE, "text/plain; charset=utf-8"), (header::X_CONTENT_TYPE_OPTIONS, "nosniff")];
    (code, headers, text.to_owned()).into_response()
}

fn not_allowed() -> Response {
    let mut response = text(StatusCode::METHOD_NOT_ALLOWED, "Method Not Allowed\n");
    response.headers_mut().insert(header::ALLOW, http::HeaderValue::from_static("GET"));
    response
}
