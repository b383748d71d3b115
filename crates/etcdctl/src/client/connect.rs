//! Opens connections. The first endpoint that responds is used.

use std::io;
use std::pin::Pin;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::task::{Context, Poll};
use std::time::Duration;

use etcd_net::Route;
use etcd_tls::ClientStream;
use futures_util::StreamExt as _;
use futures_util::stream::FuturesUnordered;
use hyper_util::rt::TokioIo;
use tokio::io::{AsyncRead, AsyncWrite, ReadBuf};
use tokio::sync::oneshot;
use tokio::time::{sleep, timeout};
use tonic::transport::{Channel, Uri};

use super::{Client, Connection, Endpoint, Settings};

/// The time after which the next endpoint is tried as well.
const HEAD_START: Duration = Duration::from_millis(200);

/// The pause after all endpoints have failed.
const PAUSE: Duration = Duration::from_millis(100);

/// The minimum interval. Servers close connections whose client pings more often.
const SHORTEST_KEEPALIVE: Duration = Duration::from_secs(10);

pub(super) trait Stream: AsyncRead + AsyncWrite + Send + Unpin {}
impl<T: AsyncRead + AsyncWrite + Send + Unpin> Stream for T {}

impl Client {
    /// Returns the current connection or opens a new one. Waits until an endpoint responds. The caller must
    /// set a time limit.
    pub(super) async fn connection(&self) -> Connection {
        loop {
            if let Some(connection) = self.state.lock().connection.clone() {
                return connection;
            }
            match self.connect_to_first().await {
                Ok((index, channel)) => {
                    static NUMBERS: AtomicU64 = AtomicU64::new(0);
                    let connection = Connection { number: NUMBERS.fetch_add(1, Ordering::Relaxed), channel };
                    let mut state = self.state.lock();
                    state.next = index;
                    state.connection = Some(connection.clone());
                    return connection;
                }
                Err(reasons) => self.state.lock().unreachable = reasons,
            }
            sleep(PAUSE).await;
        }
    }

    /// Drops a connection, so that the next call uses another endpoint if there is one.
    pub(super) fn drop_connection(&self, connection: &Connection) {
        let mut state = self.state.lock();
        if state.connection.as_ref().is_some_and(|current| current.number == connection.number) {
            state.connection = None;
            state.next = state.next.wrapping_add(1);
        }
    }

    /// Connects to the endpoints in order. The next one is tried when the previous one has failed or does not
    /// respond for a moment. Returns the first connection, or the reasons of all failures.
    async fn connect_to_first(&self) -> Result<(usize, Channel), Vec<String>> {
        let endpoints = &self.settings.endpoints;
        let first = self.state.lock().next;
        let mut order = (0..endpoints.len()).map(|step| first.wrapping_add(step) % endpoints.len());
        let attempt = |index: usize| async move { (index, self.settings.open(&endpoints[index]).await) };
        let mut attempts: FuturesUnordered<_> = order.next().map(attempt).into_iter().collect();
        let mut reasons = Vec::new();
        loop {
            tokio::select! {
                outcome = attempts.next() => match outcome {
                    Some((index, Ok(channel))) => return Ok((index, channel)),
                    Some((index, Err(reason))) => reasons.push(format!("{}: {reason}", endpoints[index])),
                    None => return Err(reasons),
                },
                () = sleep(HEAD_START) => {}
            }
            attempts.extend(order.next().map(attempt));
        }
    }
}

impl Settings {
    /// Opens an HTTP/2 connection and waits for the first data of the server, because a frozen server still
    /// accepts connections.
    async fn open(&self, endpoint: &Endpoint) -> Result<Channel, String> {
        // As in Go, a slow name server only counts towards the time limit of the command.
        let route = endpoint.route().await.map_err(|error| reason(&error))?;
        let address = endpoint.authority();
        // The scheme is always `http`, because the connector does the TLS part.
        let uri = format!("http://{address}").parse::<Uri>().map_err(|error| error.to_string())?;
        let transport = Channel::builder(uri)
            .http2_keep_alive_interval(self.keepalive_time.max(SHORTEST_KEEPALIVE))
            .keep_alive_timeout(self.keepalive_timeout)
            .http2_adaptive_window(true);
        let (first_byte, response) = oneshot::channel();
        let first_byte = Arc::new(parking_lot::Mutex::new(Some(first_byte)));
        let (settings, endpoint) = (self.clone(), endpoint.clone());
        let connector = tower::service_fn(move |_: Uri| {
            let (settings, endpoint, route, first_byte) =
                (settings.clone(), endpoint.clone(), route.clone(), first_byte.lock().take());
            async move {
                let stream = settings.dial(&endpoint, &route, b"h2").await?;
                Ok::<_, io::Error>(TokioIo::new(FirstByteReporter { stream, first_byte }))
            }
        });
        let opened = async {
            let channel =
                transport.connect_with_connector(connector).await.map_err(|error| reason(&error))?;
            response.await.map_err(|_| "connection closed before server preface received".to_owned())??;
            Ok(channel)
        };
        timeout(self.dial_timeout, opened).await.unwrap_or_else(|_| Err("i/o timeout".to_owned()))
    }

    /// Opens a plain or TLS connection for `protocol`.
    pub(super) async fn dial(
        &self,
        endpoint: &Endpoint,
        route: &Route,
        protocol: &[u8],
    ) -> io::Result<Box<dyn Stream>> {
        if self.speaks_tls(endpoint) {
            return Ok(Box::new(self.dial_tls(endpoint, route, protocol).await?));
        }
        Ok(Box::new(route.connect(self.dial_timeout).await?))
    }

    pub(super) fn speaks_tls(&self, endpoint: &Endpoint) -> bool {
        endpoint.tls().unwrap_or(self.tls.is_default)
    }

    pub(super) async fn dial_tls(
        &self,
        endpoint: &Endpoint,
        route: &Route,
        protocol: &[u8],
    ) -> io::Result<ClientStream<etcd_net::Stream>> {
        let files = self.tls.files.as_ref().ok_or_else(|| io::Error::other("TLS is not configured"))?;
        let mut config = Arc::unwrap_or_clone(files.client_config().map_err(io::Error::other)?);
        config.alpn_protocols = vec![protocol.to_vec()];
        let name = files.server_name(endpoint.server_name()).map_err(io::Error::other)?;
        etcd_tls::connect(Arc::new(config), name, route.connect(self.dial_timeout).await?).await
    }
}

/// A connection that reports its first received data, or the error before it. With TLS 1.3, this error is the
/// reason why the server has refused the certificate.
struct FirstByteReporter {
    stream: Box<dyn Stream>,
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
