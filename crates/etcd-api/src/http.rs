//! The plain HTTP paths of the client port: health, version and metrics.

mod access;
mod checks;
mod health;
mod shared_page;
mod vars;
mod waiting;

pub(crate) use access::AccessRules;
pub use waiting::{WaitingApi, WaitingMember};

use std::sync::Arc;

use axum::Router;
use axum::extract::State;
use axum::response::{IntoResponse, Response};
use axum::routing::any;
use etcd_http::Encoding;
use http::{HeaderMap, Method, StatusCode, header};
use prometheus_client::registry::Registry;
use serde::Serialize;

use crate::grpc::Shared;
use crate::metrics::Metrics;
use shared_page::SharedPage;

/// Returns the routes for metrics and health.
pub(crate) fn probes(shared: &Arc<Shared>, registry: Arc<Registry>) -> Router {
    let page = (shared.metrics.clone(), registry, Arc::default());
    checks::routes()
        .route("/health", any(health::handle))
        .route("/metrics", any(show_metrics).with_state(page))
        .fallback(async || text(StatusCode::NOT_FOUND, "404 page not found\n"))
        .with_state(Arc::clone(shared))
}

/// Returns the routes that `--listen-metrics-urls` does not have.
pub(crate) fn details(shared: &Arc<Shared>) -> Router {
    Router::new()
        .route("/version", any(version))
        .route("/debug/vars", any(vars::handle))
        .with_state(Arc::clone(shared))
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

async fn show_metrics(
    State((metrics, registry, page)): State<(Metrics, Arc<Registry>, Arc<SharedPage>)>,
    request: HeaderMap,
) -> Response {
    if etcd_http::wait_for_capacity().await.is_err() {
        return text(StatusCode::TOO_MANY_REQUESTS, "too many unread responses\n");
    }
    let encoding = Encoding::accepted(&request);
    let building = metrics.clone();
    let page = page.get(encoding, move || building.page(&registry)).await;
    metrics.count_page(page.is_ok());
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
