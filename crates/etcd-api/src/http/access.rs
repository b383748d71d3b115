//! Restricts plain HTTP requests to allowed web pages (`--cors`) and host names (`--host-whitelist`).
//!
//! The CORS layer of `tower-http` sends the allowed methods and headers only for preflight requests; etcd sends them with all
//! responses. It also checks neither host names nor WebSockets.
//!
//! Source: etcd `server/embed/serve.go`, `accessController`.

use std::collections::HashSet;

use axum::response::IntoResponse as _;
use http::header::{self, HeaderMap, HeaderValue};
use http::{Method, Request, Response, StatusCode};

use super::text;
use crate::grpc::Body;

/// The allowed origins and host names.
pub(crate) struct AccessRules {
    origins: Names,
    hosts: Names,
}

/// A set of names. `None` means all names.
struct Names(Option<HashSet<String>>);

impl Names {
    /// All names are allowed if the list is empty or contains `*`.
    fn new(names: &[String]) -> Self {
        let all = names.is_empty() || names.iter().any(|name| name == "*");
        Self((!all).then(|| names.iter().cloned().collect()))
    }

    fn has(&self, name: &str) -> bool {
        self.0.as_ref().is_none_or(|names| names.contains(name))
    }

    const fn are_all(&self) -> bool {
        self.0.is_none()
    }
}

impl AccessRules {
    pub(crate) fn new(origins: &[String], hosts: &[String]) -> Self {
        Self { origins: Names::new(origins), hosts: Names::new(hosts) }
    }

    /// Returns the response if the request must not be processed further: the host name is not allowed, or it is a
    /// preflight request of a browser. With TLS (`encrypted`), the certificate already proves the host name.
    pub(crate) fn handle<B>(&self, request: &Request<B>, encrypted: bool) -> Option<Response<Body>> {
        let host = host(request);
        if !encrypted && !self.hosts.has(host) {
            tracing::debug!(host, "rejecting HTTP request to prevent DNS rebinding attacks");
            return Some(text(StatusCode::MISDIRECTED_REQUEST, &misdirected(host)).map(Body::http));
        }
        (request.method() == Method::OPTIONS).then(|| {
            let mut response = StatusCode::OK.into_response().map(Body::http);
            self.allow_origin(request.headers().get(header::ORIGIN), response.headers_mut());
            response
        })
    }

    /// Checks the origin of a WebSocket. A browser does not do that itself, unlike for other requests. Pages of this server
    /// are always allowed, and clients that are not browsers send no origin.
    pub(crate) fn permits_socket(&self, headers: &HeaderMap) -> bool {
        let Some(origin) = headers.get(header::ORIGIN) else { return true };
        let Ok(origin) = origin.to_str() else { return false };
        let host = origin.split_once("://").map(|(_, host)| host.as_bytes());
        self.origins.has(origin)
            || host.is_some() && host == headers.get(header::HOST).map(HeaderValue::as_bytes)
    }

    /// Adds the headers that allow a browser to read the response.
    pub(crate) fn allow_origin(&self, origin: Option<&HeaderValue>, response: &mut HeaderMap) {
        let allowed = if self.origins.are_all() {
            HeaderValue::from_static("*")
        } else {
            let known = origin.filter(|origin| origin.to_str().is_ok_and(|origin| self.origins.has(origin)));
            let Some(origin) = known else { return };
            origin.clone()
        };
        let methods = HeaderValue::from_static("POST, GET, OPTIONS, PUT, DELETE");
        let headers = HeaderValue::from_static("accept, content-type, authorization");
        response.insert(header::ACCESS_CONTROL_ALLOW_METHODS, methods);
        response.insert(header::ACCESS_CONTROL_ALLOW_ORIGIN, allowed);
        response.insert(header::ACCESS_CONTROL_ALLOW_HEADERS, headers);
    }
}

/// Returns the requested host without its port.
fn host<B>(request: &Request<B>) -> &str {
    let named = request.uri().authority().map(|authority| authority.as_str());
    let header = || request.headers().get(header::HOST).and_then(|host| host.to_str().ok());
    without_port(named.or_else(header).unwrap_or_default())
}

fn without_port(host: &str) -> &str {
    if let Some(rest) = host.strip_prefix('[') {
        return rest.split_once(']').map_or(host, |(address, _)| address);
    }
    match host.split_once(':') {
        Some((name, port)) if !port.contains(':') => name,
        _ => host,
    }
}

fn misdirected(host: &str) -> String {
    format!(
        "This etcd member does not answer plain HTTP requests for the host {host:?}: a page on another site could \
         have sent them (DNS rebinding, CVE-2018-5702). Use https, or name the host in the member's configuration: \
         --host-whitelist {host:?}\n"
    )
}

#[cfg(test)]
mod tests;
