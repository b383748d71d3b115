//! Checks which requests are allowed.
//!
//! A page of another site can make a browser send requests to loopback. But it cannot forge the headers
//! `Host` and `Origin`, and it does not know the token.

use std::sync::Arc;

use axum::extract::{Request, State};
use axum::http::{HeaderMap, HeaderValue, StatusCode, header};
use axum::middleware::Next;
use axum::response::{IntoResponse as _, Response};

use super::http_error::HttpError;

/// The header with the token. Browsers send a preflight request before they send such a header to another
/// site.
const TOKEN: &str = "x-console-token";

/// The headers of all responses. They allow only scripts and styles from this process, and forbid scripts to
/// parse text as HTML.
const HEADERS: [(header::HeaderName, &str); 6] = [
    (
        header::CONTENT_SECURITY_POLICY,
        "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self'; connect-src 'self'; \
         base-uri 'none'; form-action 'none'; frame-ancestors 'none'; require-trusted-types-for 'script'; \
         trusted-types 'none'",
    ),
    (header::X_CONTENT_TYPE_OPTIONS, "nosniff"),
    (header::REFERRER_POLICY, "no-referrer"),
    (header::CACHE_CONTROL, "no-store"),
    (header::HeaderName::from_static("cross-origin-resource-policy"), "same-origin"),
    (header::HeaderName::from_static("cross-origin-opener-policy"), "same-origin"),
];

/// The port of the page, and the token of this process.
#[derive(Debug)]
pub(super) struct Access {
    port: u16,
    token: String,
}

impl Access {
    pub(super) fn new(port: u16) -> Self {
        Self { port, token: format!("{:032x}", rand::random::<u128>()) }
    }

    /// Returns the URL to open. Browsers do not send the part after `#`, and the page removes it.
    pub(super) fn address(&self) -> String {
        format!("http://127.0.0.1:{}/#token={}", self.port, self.token)
    }

    /// Checks that the request comes from this page, or from a program on this machine.
    fn check_site(&self, headers: &HeaderMap) -> Result<(), HttpError> {
        let is_ours = |host: &str| {
            let (name, port) = host.split_once(':').unwrap_or((host, "80"));
            matches!(name, "127.0.0.1" | "localhost") && port.parse() == Ok(self.port)
        };
        let host = headers.get(header::HOST).and_then(|host| host.to_str().ok());
        if !host.is_some_and(is_ours) {
            return Err(HttpError::new(
                StatusCode::FORBIDDEN,
                "this page is served to 127.0.0.1 and localhost only",
            ));
        }
        let Some(origin) = headers.get(header::ORIGIN) else { return Ok(()) };
        let origin = origin.to_str().ok().and_then(|origin| origin.strip_prefix("http://"));
        if origin.is_some_and(is_ours) {
            return Ok(());
        }
        Err(HttpError::new(StatusCode::FORBIDDEN, "requests from other sites are not allowed"))
    }

    /// Checks the token in constant time.
    fn check_token(&self, headers: &HeaderMap) -> Result<(), HttpError> {
        let given = headers.get(TOKEN).map(HeaderValue::as_bytes).unwrap_or_default();
        let expected = self.token.as_bytes();
        let difference = given.iter().zip(expected).fold(0, |difference, (a, b)| difference | (a ^ b));
        if given.len() == expected.len() && difference == 0 {
            return Ok(());
        }
        Err(HttpError::new(StatusCode::UNAUTHORIZED, "open the URL that `etcdctl console` has printed"))
    }
}

/// Rejects requests from other sites, and adds the protective headers to each response.
pub(super) async fn guard_site(State(access): State<Arc<Access>>, request: Request, next: Next) -> Response {
    let mut response = match access.check_site(request.headers()) {
        Ok(()) => next.run(request).await,
        Err(error) => error.into_response(),
    };
    for (name, value) in HEADERS {
        response.headers_mut().insert(name, HeaderValue::from_static(value));
    }
    response
}

/// Rejects requests without the token.
pub(super) async fn guard_calls(State(access): State<Arc<Access>>, request: Request, next: Next) -> Response {
    match access.check_token(request.headers()) {
        Ok(()) => next.run(request).await,
        Err(error) => error.into_response(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn headers(pairs: &[(&'static str, &str)]) -> HeaderMap {
        pairs.iter().map(|(name, value)| (name.parse().unwrap(), value.parse().unwrap())).collect()
    }

    #[test]
    fn only_the_page_itself_is_served() {
        let access = Access::new(4000);
        for (host, origin, is_served) in [
            ("127.0.0.1:4000", None, true),
            ("localhost:4000", None, true),
            ("127.0.0.1:4000", Some("http://127.0.0.1:4000"), true),
            ("localhost:4000", Some("http://localhost:4000"), true),
            // The name of another site, which resolves to loopback (DNS rebinding).
            ("evil.example:4000", None, false),
            ("127.0.0.1.evil.example:4000", None, false),
            ("127.0.0.1:4001", None, false),
            ("127.0.0.1", None, false),
            ("", None, false),
            // A page of another site, of another port, and without an origin.
            ("127.0.0.1:4000", Some("http://evil.example"), false),
            ("127.0.0.1:4000", Some("http://127.0.0.1:3000"), false),
            ("127.0.0.1:4000", Some("https://127.0.0.1:4000"), false),
            ("127.0.0.1:4000", Some("null"), false),
        ] {
            let mut all = vec![("host", host)];
            all.extend(origin.map(|origin| ("origin", origin)));
            assert_eq!(access.check_site(&headers(&all)).is_ok(), is_served, "{host} {origin:?}");
        }
        assert!(access.check_site(&HeaderMap::new()).is_err());
        assert!(Access::new(80).check_site(&headers(&[("host", "localhost")])).is_ok());
    }

    #[test]
    fn calls_need_the_whole_token() {
        let access = Access::new(4000);
        let token = access.address().split_once("#token=").unwrap().1.to_owned();
        assert!(access.check_token(&headers(&[(TOKEN, &token)])).is_ok());
        for wrong in ["", &token[1..], &token[..31], &format!("{token}0"), &"0".repeat(32)] {
            assert!(access.check_token(&headers(&[(TOKEN, wrong)])).is_err(), "{wrong}");
        }
        assert!(access.check_token(&HeaderMap::new()).is_err());
        assert_ne!(Access::new(4000).token, token);
    }
}
