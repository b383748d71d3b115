//! The metrics of the service.

use axum::response::{IntoResponse as _, Response};
use etcd_http::Encoding;
use http::{StatusCode, header};
use prometheus_client::metrics::counter::Counter;
use prometheus_client::metrics::gauge::Gauge;
use prometheus_client::registry::Registry;

/// The metrics of the service.
#[derive(Debug, Default)]
pub(crate) struct Metrics {
    pub(crate) tokens: Counter,
    pub(crate) registrations: Counter,
    pub(crate) refused: Counter,
    pub(crate) storage_errors: Counter,
    pub(crate) waits: Gauge,
}

impl Metrics {
    pub(crate) fn register(registry: &mut Registry) -> Self {
        let metrics = Self::default();
        let mut counter = |name: &str, help: &str, counter: &Counter| {
            registry.register(format!("etcd_discovery_{name}"), help, counter.clone());
        };
        counter("tokens_created", "Created tokens", &metrics.tokens);
        counter("registrations", "Registered members", &metrics.registrations);
        counter("requests_refused", "Requests that were rejected because of a rate limit", &metrics.refused);
        counter("storage_errors", "Failed requests to the storage", &metrics.storage_errors);
        registry.register("etcd_discovery_waits", "Members that are waiting", metrics.waits.clone());
        metrics
    }
}

/// Returns the metrics in the format of Prometheus.
pub(crate) fn page(registry: &Registry, encoding: Encoding) -> Response {
    match etcd_metrics::page(registry) {
        Ok(page) => {
            let kind = [(header::CONTENT_TYPE, etcd_metrics::CONTENT_TYPE)];
            (kind, encoding.headers(), encoding.encode(page.into())).into_response()
        }
        Err(error) => {
            let text = format!("could not encode the metrics: {error}\n");
            (StatusCode::INTERNAL_SERVER_ERROR, text).into_response()
        }
    }
}
