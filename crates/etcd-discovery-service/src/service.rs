//! The service: its options, routes and shared state.

use std::net::{IpAddr, SocketAddr};
use std::sync::Arc;
use std::time::{Duration, Instant};

use axum::Router;
use axum::extract::{ConnectInfo, Request, State};
use axum::middleware::{self, Next};
use axum::response::{IntoResponse as _, Response};
use axum::routing::{any, get};
use etcd_http::Encoding;
use http::{HeaderMap, HeaderValue, StatusCode, header};
use prometheus_client::registry::Registry;
use tokio::sync::Semaphore;

use crate::limit::{Rate, RateLimiter};
use crate::metrics::{self, Metrics};
use crate::storage::{Request as Ask, Storage};
use crate::{assets, home, new, page, proxy, registry};

/// The options of the service.
#[derive(Debug, Clone)]
#[non_exhaustive]
pub struct Options {
    /// The URL of this service for clients, such as `https://discovery.example.com`. `None` derives it from
    /// each request.
    pub base_url: Option<String>,
    /// Whether clients use TLS. Then derived URLs begin with `https`.
    pub is_secure: bool,
    /// The maximum number of members in a cluster.
    pub max_size: usize,
    /// The time after which a token is deleted.
    pub token_ttl: Duration,
    /// The number of additional members that may register. They get the error that the cluster is full.
    pub max_late_members: usize,
    /// The maximum size of a registration in bytes.
    pub max_value_bytes: usize,
    /// The maximum number of open waits.
    pub max_waits: usize,
    /// The maximum duration of a wait. After that the client sends its request again.
    pub wait_timeout: Duration,
    /// The limit of new tokens for each client address.
    pub new_rate: Rate,
    /// The limit of requests for each client address.
    pub request_rate: Rate,
    /// Whether to take the client address from the last entry in `X-Forwarded-For`, which a proxy must set.
    pub trust_forwarded_for: bool,
}

impl Default for Options {
    fn default() -> Self {
        let minute = Duration::from_secs(60);
        Self {
            base_url: None,
            is_secure: false,
            max_size: 64,
            token_ttl: Duration::from_secs(7 * 24 * 60 * 60),
            max_late_members: 64,
            max_value_bytes: 4 << 10,
            max_waits: 4096,
            wait_timeout: Duration::from_secs(600),
            new_rate: Rate { count: 30, interval: minute },
            request_rate: Rate { count: 1200, interval: minute },
            trust_forwarded_for: false,
        }
    }
}

/// The state that all handlers share.
pub(crate) struct Shared {
    pub(crate) storage: Storage,
    pub(crate) options: Options,
    pub(crate) metrics: Metrics,
    pub(crate) new_limit: RateLimiter,
    pub(crate) waits: Arc<Semaphore>,
    request_limit: RateLimiter,
    registry: Registry,
}

/// The discovery service.
pub struct Service(Arc<Shared>);

impl Service {
    /// Creates a service that stores its tokens in `storage`.
    pub fn new(storage: Storage, options: Options) -> Self {
        let mut registry = Registry::default();
        let waits = Arc::new(Semaphore::new(options.max_waits.clamp(1, Semaphore::MAX_PERMITS)));
        let metrics = Metrics::register(&mut registry);
        let (new_limit, request_limit) =
            (RateLimiter::new(options.new_rate), RateLimiter::new(options.request_rate));
        Self(Arc::new(Shared { storage, options, metrics, new_limit, waits, request_limit, registry }))
    }

    /// Returns the routes. Requests must contain the [`ConnectInfo`] of a [`SocketAddr`], which
    /// `etcd_http::Routes` adds.
    pub fn router(&self) -> Router {
        let limited = middleware::from_fn_with_state(Arc::clone(&self.0), limit);
        Router::new()
            .route("/", get(home::handle))
            .route("/new", get(new::handle))
            .route("/assets/page.css", get(assets::css))
            .route("/assets/page.js", get(assets::js))
            .route("/{token}", any(proxy::token))
            .route("/{token}/", any(proxy::token))
            .route("/{token}/_config/size", any(proxy::size))
            .route("/{token}/{member}", any(proxy::member))
            .route_layer(limited)
            .route("/health", get(health))
            .route("/metrics", get(show_metrics))
            .route("/robots.txt", get(async || "User-agent: *\nDisallow: /\n"))
            .fallback(async || (StatusCode::NOT_FOUND, "404 page not found\n"))
            .with_state(Arc::clone(&self.0))
    }
}

impl Shared {
    /// Returns the URL of this service for the client of a request.
    pub(crate) fn base_url(&self, headers: &HeaderMap) -> String {
        if let Some(url) = &self.options.base_url {
            return url.trim_end_matches('/').to_owned();
        }
        let host = headers.get(header::HOST).and_then(|host| host.to_str().ok());
        let is_host =
            |host: &&str| host.bytes().all(|byte| byte.is_ascii_alphanumeric() || b".-:[]_".contains(&byte));
        let scheme = if self.options.is_secure { "https" } else { "http" };
        format!("{scheme}://{}", host.filter(is_host).unwrap_or("localhost"))
    }

    /// Returns the client address of a request.
    pub(crate) fn client(&self, remote: SocketAddr, headers: &HeaderMap) -> IpAddr {
        if !self.options.trust_forwarded_for {
            return remote.ip();
        }
        let forwarded = headers.get_all("x-forwarded-for").iter().next_back();
        let last = forwarded.and_then(|list| list.to_str().ok()?.rsplit(',').next()?.trim().parse().ok());
        last.unwrap_or_else(|| remote.ip())
    }
}

/// Rejects a request if its client address has reached the limit.
async fn limit(
    State(shared): State<Arc<Shared>>,
    ConnectInfo(remote): ConnectInfo<SocketAddr>,
    request: Request,
    next: Next,
) -> Response {
    let client = shared.client(remote, request.headers());
    match shared.request_limit.take(client, Instant::now()) {
        Ok(()) => next.run(request).await,
        Err(wait) => too_many(&shared, wait),
    }
}

/// Returns the response for too many requests.
pub(crate) fn too_many(shared: &Shared, wait: Duration) -> Response {
    shared.metrics.refused.inc();
    let seconds = wait.as_secs() + 1;
    let text = format!("too many requests; try again in {seconds} s\n");
    let mut response = (StatusCode::TOO_MANY_REQUESTS, text).into_response();
    response.headers_mut().insert(header::RETRY_AFTER, HeaderValue::from(seconds));
    response
}

/// Returns whether the service works: a quorum of the storage must respond.
async fn health(State(shared): State<Arc<Shared>>) -> Response {
    let read = Ask::get(registry::REGISTRY).query("quorum", "true");
    match shared.storage.ask(&read).await {
        // Before the first token, the directory does not exist.
        Ok(response) if response.status.is_success() || response.status == StatusCode::NOT_FOUND => {
            "OK".into_response()
        }
        Ok(response) => {
            let text = format!("the storage responds with status {}\n", response.status.as_u16());
            (StatusCode::SERVICE_UNAVAILABLE, text).into_response()
        }
        Err(error) => (StatusCode::SERVICE_UNAVAILABLE, format!("{error}\n")).into_response(),
    }
}

async fn show_metrics(State(shared): State<Arc<Shared>>, request: HeaderMap) -> Response {
    metrics::page(&shared.registry, Encoding::accepted(&request))
}

/// Returns an HTML page with strict security headers.
pub(crate) fn html(body: String) -> Response {
    let headers = [
        (header::CONTENT_TYPE, "text/html; charset=utf-8"),
        (header::CONTENT_SECURITY_POLICY, page::POLICY),
        (header::X_CONTENT_TYPE_OPTIONS, "nosniff"),
        (header::REFERRER_POLICY, "no-referrer"),
        (header::CACHE_CONTROL, "no-store"),
        (header::VARY, "Accept"),
    ];
    (headers, body).into_response()
}

/// Returns whether the client is a browser.
pub(crate) fn wants_html(headers: &HeaderMap) -> bool {
    let accept = headers.get(header::ACCEPT).and_then(|accept| accept.to_str().ok());
    accept.is_some_and(|accept| accept.contains("text/html"))
}
