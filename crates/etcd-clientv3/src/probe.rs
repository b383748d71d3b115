//! Reads the HTTP pages and the certificate of a member, without gRPC.

use std::io;

use bytes::Bytes;
use etcd_net::Endpoint;
use etcd_tls::{Options, Tls};
use http::{Request, header};
use http_body_util::{BodyExt as _, Empty, Limited};
use hyper::client::conn::http1;
use hyper_util::rt::TokioIo;
use tokio::time::timeout;
use tokio_util::either::Either;
use tokio_util::task::AbortOnDropHandle;

use crate::connection::{dial, uses_tls};
use crate::{Client, Settings};

/// The maximum size of a page. The metrics of a busy member need less than 1 MiB.
const MAX_PAGE: usize = 64 << 20;

impl Client {
    /// Reads a page such as `/metrics`. The endpoints are tried in order, each for at most `request_timeout`.
    ///
    /// # Errors
    /// That of the last endpoint, if none responds with success.
    pub async fn page(&self, path: &str) -> io::Result<String> {
        let mut error = io::Error::other("there are no endpoints");
        for target in self.pool.targets().iter() {
            let page = Box::pin(self.page_of(&target.endpoint, path));
            error = match timeout(self.settings.request_timeout, page).await {
                Ok(Ok(page)) => return Ok(page),
                Ok(Err(error)) => io::Error::other(error),
                Err(_) => io::Error::new(io::ErrorKind::TimedOut, "i/o timeout"),
            };
        }
        Err(error)
    }

    /// Uses a connection of its own, because Go's etcd only serves gRPC over HTTP/2.
    async fn page_of(
        &self,
        endpoint: &Endpoint,
        path: &str,
    ) -> Result<String, Box<dyn std::error::Error + Send + Sync>> {
        let route = endpoint.route().await?;
        let stream = dial(endpoint, &route, &self.settings, b"http/1.1").await?;
        let (mut sender, driver) = http1::handshake(TokioIo::new(stream)).await?;
        let _driver = AbortOnDropHandle::new(tokio::spawn(driver));
        let request =
            Request::get(path).header(header::HOST, endpoint.authority()).body(Empty::<Bytes>::new())?;
        let response = sender.send_request(request).await?;
        if !response.status().is_success() {
            return Err(format!("the server responded with {}", response.status()).into());
        }
        let body = Limited::new(response.into_body(), MAX_PAGE).collect().await?;
        Ok(String::from_utf8_lossy(&body.to_bytes()).into_owned())
    }

    /// Returns the certificate of the first endpoint, DER. It is not verified, so it may have expired.
    /// Returns `None` without TLS or without a response.
    pub async fn certificate(&self) -> Option<Vec<u8>> {
        let targets = self.pool.targets();
        let endpoint = Some(&targets.first()?.endpoint).filter(|first| uses_tls(first, &self.settings))?;
        let tls = Tls::load(Options { skip_verify: true, ..Options::default() }).ok()?;
        let settings = Settings { tls: Some(tls), ..Settings::clone(&self.settings) };
        let opened = Box::pin(async { dial(endpoint, &endpoint.route().await?, &settings, b"h2").await });
        let Either::Right(stream) = timeout(settings.dial_timeout, opened).await.ok()?.ok()? else {
            return None;
        };
        stream.certificate().map(<[u8]>::to_vec)
    }
}
