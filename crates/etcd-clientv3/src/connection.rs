//! One HTTP/2 connection to an endpoint.

use std::io;
use std::pin::Pin;
use std::sync::Arc;
use std::task::{Context, Poll};
use std::time::Duration;

use etcd_net::{Endpoint, Route};
use etcd_tls::{ClientStream, Tls};
use http::uri::{Authority, Scheme};
use http::{Request, Response, Uri};
use hyper::body::Incoming;
use hyper::client::conn::TrySendError;
use hyper::client::conn::http2::{Builder, SendRequest};
use hyper_util::rt::{TokioExecutor, TokioIo, TokioTimer};
use tokio::io::{AsyncRead, AsyncWrite, ReadBuf};
use tokio::sync::oneshot;
use tokio::time::timeout;
use tokio_util::either::Either;
use tonic::body::Body;

use crate::Settings;

/// Servers close connections whose client pings more often.
const MIN_KEEPALIVE: Duration = Duration::from_secs(10);

/// The unread bytes of all calls on a connection. This is HTTP/2's maximum, so that a response that nobody reads
/// does not block the others.
const CONNECTION_WINDOW: u32 = (1 << 31) - 1;

/// A plain or TLS connection.
type Stream = Either<etcd_net::Stream, ClientStream<etcd_net::Stream>>;

/// A connection on which the server has responded. It ends with its last handle and its last call.
#[derive(Debug)]
pub(crate) struct Connection {
    sender: SendRequest<Body>,
    scheme: Scheme,
    authority: Authority,
}

impl Connection {
    /// Opens a connection and waits for the first data of the server, because a frozen server still accepts
    /// connections. The error is a short reason.
    pub(crate) async fn open(endpoint: &Endpoint, settings: &Settings) -> Result<Self, String> {
        // As in Go, a slow name server only counts towards the time limit of the call.
        let route = endpoint.route().await.map_err(|error| reason(&error))?;
        let authority = endpoint.authority().parse::<Authority>().map_err(|error| error.to_string())?;
        let scheme = if uses_tls(endpoint, settings) { Scheme::HTTPS } else { Scheme::HTTP };
        let opened = async {
            let stream = dial(endpoint, &route, settings, b"h2").await.map_err(|error| reason(&error))?;
            Ok(Self { sender: handshake(stream, settings).await?, scheme, authority })
        };
        timeout(settings.dial_timeout, opened).await.unwrap_or_else(|_| Err("i/o timeout".to_owned()))
    }

    pub(crate) fn is_closed(&self) -> bool {
        self.sender.is_closed()
    }

    /// Sends a request to this endpoint. If nothing of it was sent, the error contains it.
    pub(crate) async fn send(
        &self,
        mut request: Request<Body>,
    ) -> Result<Response<Incoming>, TrySendError<Request<Body>>> {
        let mut uri = std::mem::take(request.uri_mut()).into_parts();
        (uri.scheme, uri.authority) = (Some(self.scheme.clone()), Some(self.authority.clone()));
        *request.uri_mut() = Uri::from_parts(uri).expect("every request has a path");
        self.sender.clone().try_send_request(request).await
    }
}

async fn handshake(stream: Stream, settings: &Settings) -> Result<SendRequest<Body>, String> {
    let (first_byte, has_responded) = oneshot::channel();
    let stream = TokioIo::new(FirstByteReporter { stream, first_byte: Some(first_byte) });
    let mut builder = Builder::new(TokioExecutor::new());
    builder
        .timer(TokioTimer::new())
        .initial_connection_window_size(CONNECTION_WINDOW)
        .initial_stream_window_size(settings.stream_window_bytes)
        .keep_alive_interval(settings.keepalive_time.map(|time| time.max(MIN_KEEPALIVE)))
        .keep_alive_timeout(settings.keepalive_timeout)
        .keep_alive_while_idle(settings.keepalive_while_idle);
    let (sender, driver) = builder.handshake(stream).await.map_err(|error| reason(&error))?;
    // Calls report its errors.
    tokio::spawn(async move { drop(driver.await) });
    has_responded.await.map_err(|_| "connection closed before server preface received".to_owned())??;
    Ok(sender)
}

/// Returns whether an endpoint uses TLS. Its scheme decides before the settings.
pub(crate) fn uses_tls(endpoint: &Endpoint, settings: &Settings) -> bool {
    endpoint.tls().unwrap_or_else(|| settings.tls.is_some())
}

/// Opens a plain or TLS connection for `protocol`.
pub(crate) async fn dial(
    endpoint: &Endpoint,
    route: &Route,
    settings: &Settings,
    protocol: &[u8],
) -> io::Result<Stream> {
    let stream = route.connect(settings.dial_timeout).await?;
    if !uses_tls(endpoint, settings) {
        return Ok(Either::Left(stream));
    }
    let tls = settings.tls.clone().map_or_else(Tls::system, Ok).map_err(io::Error::other)?;
    let mut config = Arc::unwrap_or_clone(tls.client_config().map_err(io::Error::other)?);
    config.alpn_protocols = vec![protocol.to_vec()];
    let name = tls.server_name(endpoint.server_name()).map_err(io::Error::other)?;
    // Boxed because the state of a handshake is large.
    Box::pin(etcd_tls::connect(Arc::new(config), name, stream)).await.map(Either::Right)
}

/// A connection that reports its first received data, or the error before it. With TLS 1.3, this error is the
/// reason why the server has refused the certificate.
struct FirstByteReporter {
    stream: Stream,
    first_byte: Option<oneshot::Sender<Result<(), String>>>,
}

impl FirstByteReporter {
    fn report(&mut self, outcome: Result<(), String>) {
        if let Some(first_byte) = self.first_byte.take() {
            // The receiver may be dropped, if the attempt has timed out.
            let _received = first_byte.send(outcome);
        }
    }

    fn report_error<T>(&mut self, outcome: Poll<io::Result<T>>) -> Poll<io::Result<T>> {
        if let Poll::Ready(Err(error)) = &outcome
            && error.kind() != io::ErrorKind::UnexpectedEof
        {
            self.report(Err(reason(error)));
        }
        outcome
    }
}

impl AsyncRead for FirstByteReporter {
    fn poll_read(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        buffer: &mut ReadBuf<'_>,
    ) -> Poll<io::Result<()>> {
        let before = buffer.filled().len();
        let outcome = Pin::new(&mut self.stream).poll_read(cx, buffer);
        if buffer.filled().len() > before {
            self.report(Ok(()));
        }
        self.report_error(outcome)
    }
}

impl AsyncWrite for FirstByteReporter {
    fn poll_write(mut self: Pin<&mut Self>, cx: &mut Context<'_>, bytes: &[u8]) -> Poll<io::Result<usize>> {
        let outcome = Pin::new(&mut self.stream).poll_write(cx, bytes);
        self.report_error(outcome)
    }

    fn poll_write_vectored(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        parts: &[io::IoSlice<'_>],
    ) -> Poll<io::Result<usize>> {
        let outcome = Pin::new(&mut self.stream).poll_write_vectored(cx, parts);
        self.report_error(outcome)
    }

    fn is_write_vectored(&self) -> bool {
        self.stream.is_write_vectored()
    }

    fn poll_flush(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        let outcome = Pin::new(&mut self.stream).poll_flush(cx);
        self.report_error(outcome)
    }

    fn poll_shutdown(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.stream).poll_shutdown(cx)
    }
}

/// Returns the text of the innermost cause.
fn reason(error: &(dyn std::error::Error + 'static)) -> String {
    let mut cause = error;
    while let Some(source) = cause.source() {
        cause = source;
    }
    match cause.downcast_ref::<io::Error>().map(io::Error::kind) {
        Some(io::ErrorKind::ConnectionRefused) => "connection refused".to_owned(),
        _ => cause.to_string(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// As in the client of etcd 3.7.1, `unix` does not decide.
    #[test]
    fn the_scheme_decides_about_tls_before_the_settings() {
        for (text, expected) in [
            ("10.0.1.10:2379", [false, true]),
            ("http://infra0:2379/", [false, false]),
            ("https://[::1]:2379", [true, true]),
            ("unix:///run/etcd.sock", [false, true]),
            ("unixs:///run/etcd.sock", [true, true]),
        ] {
            let uses = |tls| uses_tls(&Endpoint::parse(text), &Settings { tls, ..Settings::new([text]) });
            assert_eq!([None, Tls::system().ok()].map(uses), expected, "{text}");
        }
    }
}
