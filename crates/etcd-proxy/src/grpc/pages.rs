//! The HTTP pages: health and metrics, of the members and of the proxy.

use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use etcd_http::{Client, Encoding, Routes, Service, run_cpu_bound};
use etcd_metrics::{CONTENT_TYPE, page};
use futures_util::future::{Either, FutureExt as _};
use http::{HeaderValue, Method, Request, Response, StatusCode, header};
use http_body_util::Full;
use hyper::body::Incoming;
use prometheus_client::registry::Registry;
use serde_json::json;
use tokio::task::spawn_blocking;
use tokio::time::timeout;
use tonic::Code;
use tracing::warn;

use super::Body;
use super::call::own_headers;
use super::feeds::{SubscribeError, Target};
use super::service::Proxy;

const TEXT: &str = "text/plain; charset=utf-8";

/// The time limits for the test range and the test watch.
const RANGE_TIMEOUT: Duration = Duration::from_secs(1);
const WATCH_TIMEOUT: Duration = Duration::from_secs(3);

/// Handles requests for pages. Clones are cheap.
#[derive(Clone)]
pub(super) struct Pages {
    proxy: Proxy,
    registry: Arc<Registry>,
    /// The pages below `/debug/pprof/`, if they are enabled.
    profiles: Option<Routes>,
}

impl Pages {
    pub(super) const fn new(proxy: Proxy, registry: Arc<Registry>, profiles: Option<Routes>) -> Self {
        Self { proxy, registry, profiles }
    }

    async fn page(&self, request: &Request<Incoming>) -> Response<Body> {
        let path = request.uri().path();
        let is_health = matches!(path, "/health" | "/proxy/health");
        if is_health && request.method() != Method::GET {
            let mut response = text(StatusCode::METHOD_NOT_ALLOWED, "Method Not Allowed\n");
            response.headers_mut().insert(header::ALLOW, HeaderValue::from_static("GET"));
            return response;
        }
        let encoding = Encoding::accepted(request.headers());
        match path {
            "/health" => health(self.check_cluster().await),
            "/proxy/health" => health(self.check_proxy().await),
            "/metrics" => match self.proxy.cluster.client.page("/metrics").await {
                Ok(page) => metrics(page.into(), encoding).await,
                Err(error) => {
                    warn!(%error, "cannot read the metrics of a member");
                    text(StatusCode::INTERNAL_SERVER_ERROR, "Internal server error\n")
                }
            },
            "/proxy/metrics" => match page(&self.registry) {
                Ok(page) => metrics(page.into(), encoding).await,
                Err(error) => text(StatusCode::INTERNAL_SERVER_ERROR, format!("{error}\n")),
            },
            _ => text(StatusCode::NOT_FOUND, "404 page not found\n"),
        }
    }

    /// Reads a key.
    async fn check_cluster(&self) -> Result<(), String> {
        let read = timeout(RANGE_TIMEOUT, self.proxy.read_newest(&own_headers())).await;
        match read {
            Ok(Ok(())) => Ok(()),
            // The members answer, but only to users.
            Ok(Err(status)) if status.code() == Code::PermissionDenied || is_no_user(status.message()) => {
                Ok(())
            }
            Ok(Err(status)) => Err(format!("GET ERROR:{}", status.message())),
            Err(_) => Err("GET ERROR:context deadline exceeded".to_owned()),
        }
    }

    /// Reads a key and watches it.
    async fn check_proxy(&self) -> Result<(), String> {
        self.check_cluster().await?;
        let key = Bytes::from_static(b"a");
        let target = Target { key, range_end: Bytes::new(), with_previous: false, needs_leader: false };
        let headers = own_headers();
        let watched = self.proxy.feeds.subscribe(&target, 0, &headers);
        match timeout(WATCH_TIMEOUT, watched).await {
            // An error is a response, too.
            Ok(Ok(_) | Err(SubscribeError::Member(_))) => Ok(()),
            Ok(Err(SubscribeError::Call(status))) if is_no_user(status.message()) => Ok(()),
            Ok(Err(SubscribeError::Call(_))) | Err(_) => Err("WATCH TIMEOUT".to_owned()),
        }
    }
}

fn is_no_user(text: &str) -> bool {
    text.contains("user name is empty")
}

fn health(checked: Result<(), String>) -> Response<Body> {
    let (status, health) =
        if checked.is_ok() { (StatusCode::OK, "true") } else { (StatusCode::SERVICE_UNAVAILABLE, "false") };
    let reason = checked.err().unwrap_or_default();
    if !reason.is_empty() {
        warn!(reason, "serving /health false");
    }
    text(status, json!({ "health": health, "reason": reason }).to_string())
}

async fn metrics(page: Bytes, encoding: Encoding) -> Response<Body> {
    match spawn_blocking(move || run_cpu_bound(|| encoding.encode(page))).await {
        Ok(page) => {
            let mut response = page_response(StatusCode::OK, CONTENT_TYPE, page);
            response.headers_mut().extend(encoding.headers());
            response
        }
        Err(error) => text(StatusCode::INTERNAL_SERVER_ERROR, format!("{error}\n")),
    }
}

fn text(status: StatusCode, text: impl Into<Bytes>) -> Response<Body> {
    page_response(status, TEXT, text)
}

fn page_response(status: StatusCode, content_type: &'static str, page: impl Into<Bytes>) -> Response<Body> {
    let mut response = Response::new(Body::new(Full::new(page.into())));
    *response.status_mut() = status;
    response.headers_mut().insert(header::CONTENT_TYPE, HeaderValue::from_static(content_type));
    response
}

impl Service for Pages {
    type Body = Body;

    fn handle(
        &self,
        request: Request<Incoming>,
        client: &Client,
    ) -> impl Future<Output = Response<Body>> + Send + use<> {
        let profiles = self.profiles.as_ref().filter(|_| request.uri().path().starts_with("/debug/pprof/"));
        if let Some(profiles) = profiles {
            return Either::Left(profiles.handle(request, client).map(|response| response.map(Body::new)));
        }
        let pages = self.clone();
        Either::Right(async move { pages.page(&request).await })
    }
}
