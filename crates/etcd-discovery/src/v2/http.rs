//! HTTP requests to an untrusted service, limited in size, redirects and time.

use std::error::Error as _;
use std::time::Duration;

use etcd_net::{Address, Resolver};
use etcd_tls::{Tls, rustls};
use reqwest::dns::{Addrs, Name, Resolve, Resolving};
use reqwest::header::{CONTENT_TYPE, LOCATION};
use reqwest::redirect::Policy;
use reqwest::{Client, Method, Proxy, Response, StatusCode};
use tokio::time::timeout;
use url::Url;

use super::V2Options;
use crate::error::DiscoveryError;
use crate::retry::Failure;

/// Maximum size of a body, in bytes; enough for ten thousand members.
const BODY_LIMIT: usize = 4 << 20;

/// The same limit as in etcd's client.
const MAX_REDIRECTS: usize = 10;

/// An HTTP client for the URL of a token.
#[derive(Debug)]
pub(super) struct Http {
    client: Client,
    base: Url,
    request_timeout: Duration,
}

/// A response with any status below 500.
#[derive(Debug)]
pub(super) struct Reply {
    pub(super) status: StatusCode,
    /// `X-Etcd-Index`
    pub(super) index: Option<u64>,
    pub(super) body: Vec<u8>,
}

struct Request<'a> {
    method: Method,
    url: Url,
    form: Option<&'a str>,
}

impl Http {
    pub(super) fn new(options: &V2Options) -> Result<Self, DiscoveryError> {
        let invalid =
            |reason: String| DiscoveryError::InvalidUrl { url: without_password(&options.url), reason };
        let mut base = Url::parse(&options.url).map_err(|error| invalid(error.to_string()))?;
        match base.scheme() {
            "http" | "https" => {}
            other => return Err(invalid(format!("the scheme must be http or https, not {other}"))),
        }
        if base.host().is_none() {
            return Err(invalid("it has no host".to_owned()));
        }
        base.set_query(None);
        base.set_fragment(None);
        let path = base.path().trim_end_matches('/').to_owned();
        base.set_path(&path);
        let proxy = options.proxy.as_deref().map(proxy).transpose()?;
        let client = client(options, base.scheme() == "https", proxy).map_err(invalid)?;
        Ok(Self { client, base, request_timeout: options.request_timeout })
    }

    /// Returns the address of the service: scheme, host and port.
    pub(super) fn address(&self) -> String {
        self.base.origin().ascii_serialization()
    }

    /// Returns the URL of the token without a password.
    pub(super) fn display_url(&self) -> String {
        without_password(self.base.as_str())
    }

    pub(super) async fn get(&self, path: &[&str], query: &[(&str, &str)]) -> Result<Reply, Failure> {
        self.wait(path, query, self.request_timeout).await
    }

    /// Sends a `GET` request that may take long.
    pub(super) async fn wait(
        &self,
        path: &[&str],
        query: &[(&str, &str)],
        limit: Duration,
    ) -> Result<Reply, Failure> {
        let request = Request { method: Method::GET, url: self.url(path, query), form: None };
        self.exchange(request, limit).await
    }

    pub(super) async fn put(
        &self,
        path: &[&str],
        query: &[(&str, &str)],
        value: &str,
    ) -> Result<Reply, Failure> {
        let form = url::form_urlencoded::Serializer::new(String::new()).append_pair("value", value).finish();
        let request = Request { method: Method::PUT, url: self.url(path, query), form: Some(&form) };
        self.exchange(request, self.request_timeout).await
    }

    fn url(&self, path: &[&str], query: &[(&str, &str)]) -> Url {
        let mut url = self.base.clone();
        if let Ok(mut segments) = url.path_segments_mut() {
            segments.pop_if_empty().extend(path);
        }
        url.query_pairs_mut().extend_pairs(query);
        url
    }

    async fn exchange(&self, request: Request<'_>, limit: Duration) -> Result<Reply, Failure> {
        match timeout(limit, self.follow(request)).await {
            Ok(outcome) => outcome,
            Err(_) => Err(Failure::Timeout),
        }
    }

    /// Sends the request, and repeats it after redirects with the same method and body, so that a
    /// registration never becomes a read.
    async fn follow(&self, mut request: Request<'_>) -> Result<Reply, Failure> {
        for _ in 0..=MAX_REDIRECTS {
            let response = self.send(&request).await?;
            if !response.status().is_redirection() {
                return finish(response).await;
            }
            request.url = redirected(&request.url, &response)?;
        }
        Err(bad(format!("it redirects more than {MAX_REDIRECTS} times")))
    }

    async fn send(&self, request: &Request<'_>) -> Result<Response, Failure> {
        let mut builder = self.client.request(request.method.clone(), request.url.clone());
        if let Some(form) = request.form {
            builder = builder.header(CONTENT_TYPE, "application/x-www-form-urlencoded").body(form.to_owned());
        }
        builder.send().await.map_err(|error| Failure::Temporary(reason(&error)))
    }
}

/// Lets the HTTP client resolve names like all other parts of a member.
struct Names;

impl Resolve for Names {
    fn resolve(&self, name: Name) -> Resolving {
        Box::pin(async move {
            let found = Resolver::system().resolve(&Address::new(name.as_str(), 0)).await?;
            Ok(Box::new(found.into_iter()) as Addrs)
        })
    }
}

fn client(options: &V2Options, is_https: bool, proxy: Option<Proxy>) -> Result<Client, String> {
    let tls = match options.tls.clone().map_or_else(Tls::system, Ok).and_then(|tls| tls.client_config()) {
        Ok(tls) => rustls::ClientConfig::clone(&tls),
        Err(error) if is_https => return Err(error.to_string()),
        // A system without trusted certificates can still use `http`.
        Err(_) => empty_tls_config()?,
    };
    let mut builder = Client::builder()
        .tls_backend_preconfigured(tls)
        .redirect(Policy::none())
        .dns_resolver(Names)
        // etcd 3.5 only uses --discovery-proxy here, and not the proxy of the environment.
        .no_proxy()
        .user_agent(concat!("etcd-discovery/", env!("CARGO_PKG_VERSION")));
    if let Some(proxy) = proxy {
        builder = builder.proxy(proxy);
    }
    builder.build().map_err(|error| reason(&error))
}

fn proxy(text: &str) -> Result<Proxy, DiscoveryError> {
    let address = if text.starts_with("http") { text.to_owned() } else { format!("http://{text}") };
    let url =
        Url::parse(&address).map_err(|error| DiscoveryError::InvalidProxy { reason: error.to_string() })?;
    Proxy::all(url).map_err(|error| DiscoveryError::InvalidProxy { reason: reason(&error) })
}

/// Returns a TLS configuration without trusted CAs. The HTTP client needs one even for `http` URLs.
fn empty_tls_config() -> Result<rustls::ClientConfig, String> {
    let provider = std::sync::Arc::new(rustls::crypto::aws_lc_rs::default_provider());
    let builder = rustls::ClientConfig::builder_with_provider(provider)
        .with_safe_default_protocol_versions()
        .map_err(|error| error.to_string())?;
    Ok(builder.with_root_certificates(rustls::RootCertStore::empty()).with_no_client_auth())
}

async fn finish(mut response: Response) -> Result<Reply, Failure> {
    let status = response.status();
    if status.is_server_error()
        || [StatusCode::TOO_MANY_REQUESTS, StatusCode::REQUEST_TIMEOUT].contains(&status)
    {
        return Err(Failure::Temporary(format!("the discovery service answers {status}")));
    }
    let index = response.headers().get("x-etcd-index").and_then(|index| index.to_str().ok()?.parse().ok());
    let mut body = Vec::new();
    while let Some(chunk) = response.chunk().await.map_err(|error| Failure::Temporary(reason(&error)))? {
        if body.len() + chunk.len() > BODY_LIMIT {
            return Err(bad(format!("its response is longer than {BODY_LIMIT} bytes")));
        }
        body.extend_from_slice(&chunk);
    }
    Ok(Reply { status, index, body })
}

fn redirected(from: &Url, response: &Response) -> Result<Url, Failure> {
    let status = response.status();
    let location = response.headers().get(LOCATION).and_then(|location| location.to_str().ok());
    let Some(to) = location.and_then(|location| from.join(location).ok()) else {
        return Err(bad(format!("it answers {status} without a valid Location header")));
    };
    let is_safe = to.scheme() == "https" || (to.scheme() == "http" && from.scheme() == "http");
    if !is_safe {
        return Err(bad(format!("it redirects from {} to {}", from.scheme(), to.scheme())));
    }
    Ok(to)
}

fn bad(reason: String) -> Failure {
    DiscoveryError::BadEndpoint { reason }.into()
}

/// Returns the innermost cause: it has the reason, and no URL.
fn reason(error: &reqwest::Error) -> String {
    if let Some(text) = etcd_tls::describe(error) {
        return crate::error::shorten(&text);
    }
    let mut cause: &dyn std::error::Error = match error.source() {
        Some(source) => source,
        None => return error.to_string(),
    };
    while let Some(source) = cause.source() {
        cause = source;
    }
    match cause.downcast_ref::<std::io::Error>().map(std::io::Error::kind) {
        Some(std::io::ErrorKind::ConnectionRefused) => "connection refused".to_owned(),
        Some(std::io::ErrorKind::ConnectionReset) => "connection reset by peer".to_owned(),
        _ => crate::error::shorten(&cause.to_string()),
    }
}

/// Returns a URL without user and password: without the text between the first `//` and an `@`.
pub(super) fn without_password(url: &str) -> String {
    let Some(start) = url.find("//").map(|slashes| slashes + 2) else { return url.to_owned() };
    let end = url[start..].find(['/', '?', '#']).map_or(url.len(), |length| start + length);
    match url[start..end].rfind('@') {
        Some(at) => format!("{}{}", &url[..start], &url[start + at + 1..]),
        None => url.to_owned(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn passwords_are_not_shown() {
        for (url, display_url) in [
            ("http://user:secret@h:1/t", "http://h:1/t"),
            ("http://h:1/t@x", "http://h:1/t@x"),
            ("http://a@b@h/t?x=1", "http://h/t?x=1"),
            ("no url", "no url"),
        ] {
            assert_eq!(without_password(url), display_url);
        }
    }

    #[test]
    fn the_token_is_used_unchanged() {
        let http = Http::new(&V2Options::new("http://h:1/v2/keys/discovery/t/")).unwrap();
        let url = http.url(&["_config", "size"], &[("quorum", "false")]);
        assert_eq!(url.as_str(), "http://h:1/v2/keys/discovery/t/_config/size?quorum=false");
        assert_eq!(http.url(&[], &[("wait", "true")]).as_str(), "http://h:1/v2/keys/discovery/t?wait=true");
        assert_eq!(
            (http.address(), http.display_url()),
            ("http://h:1".into(), "http://h:1/v2/keys/discovery/t".into())
        );
    }

    #[test]
    fn invalid_urls_are_refused() {
        for url in ["", "t", "ftp://h/t", "http:///", "http://[::1"] {
            assert!(
                matches!(Http::new(&V2Options::new(url)), Err(DiscoveryError::InvalidUrl { .. })),
                "{url}"
            );
        }
        let proxied = |proxy: &str| {
            let options = V2Options { proxy: Some(proxy.to_owned()), ..V2Options::new("http://h/t") };
            assert!(!format!("{options:?}").contains("secret"));
            Http::new(&options).map(|_| ())
        };
        for proxy in ["http://[::1", "http://user:secret@[::1", "[::1"] {
            let error = proxied(proxy).unwrap_err();
            assert!(matches!(error, DiscoveryError::InvalidProxy { .. }), "{proxy}: {error:?}");
            assert!(!format!("{error:?} {error}").contains("secret"));
        }
        for proxy in ["10.0.0.1:3128", "http://10.0.0.1:3128", "https://proxy:3129"] {
            proxied(proxy).unwrap();
        }
    }
}
