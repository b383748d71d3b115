//! Creates an HTTP/2 connection to an endpoint, with or without TLS.

use std::io;
use std::sync::Arc;
use std::time::Duration;

use etcd_net::Route;
use hyper_util::rt::TokioIo;
use rustls::pki_types::ServerName;
use tokio::io::{AsyncRead, AsyncWrite};
use tokio::time::timeout;
use tonic::transport::{Channel, Endpoint, Uri};

use super::address::Address;
use crate::options::V3Options;

/// Minimum time between pings, as in gRPC: servers close the connection if a client pings more often.
const MIN_KEEPALIVE: Duration = Duration::from_secs(10);

trait Stream: AsyncRead + AsyncWrite + Send + Unpin {}
impl<T: AsyncRead + AsyncWrite + Send + Unpin> Stream for T {}

/// Connects to an endpoint. The error is a short reason.
pub(super) async fn connect(address: &Address, options: &V3Options) -> Result<Channel, String> {
    let route = address.endpoint.route().await.map_err(|error| reason(&error))?;
    // tonic sees a plain HTTP/2 connection; the connector below adds TLS.
    let uri = format!("http://{}", address.endpoint.authority());
    let endpoint = Endpoint::from_shared(uri).map_err(|error| reason(&error))?;
    let endpoint = endpoint
        .connect_timeout(options.dial_timeout)
        .http2_keep_alive_interval(options.keepalive_time.max(MIN_KEEPALIVE))
        .keep_alive_timeout(options.keepalive_timeout);
    let tls = options.tls.as_ref().filter(|_| address.tls).map(|tls| {
        let mut tls = rustls::ClientConfig::clone(tls);
        tls.alpn_protocols = vec![b"h2".to_vec()];
        Arc::new(tls)
    });
    let (host, limit) = (address.endpoint.server_name().to_owned(), options.dial_timeout);
    let connector = tower::service_fn(move |_: Uri| dial(route.clone(), limit, host.clone(), tls.clone()));
    match timeout(options.dial_timeout, endpoint.connect_with_connector(connector)).await {
        Ok(outcome) => outcome.map_err(|error| reason(&error)),
        Err(_) => Err("i/o timeout".to_owned()),
    }
}

async fn dial(
    route: Route,
    limit: Duration,
    host: String,
    tls: Option<Arc<rustls::ClientConfig>>,
) -> io::Result<TokioIo<Box<dyn Stream>>> {
    let stream = route.connect(limit).await?;
    let Some(tls) = tls else { return Ok(TokioIo::new(Box::new(stream))) };
    let name = ServerName::try_from(host).map_err(io::Error::other)?;
    let stream = etcd_tls::connect(tls, name, stream).await?;
    Ok(TokioIo::new(Box::new(stream)))
}

/// Returns the innermost cause, which has the reason.
fn reason(error: &(dyn std::error::Error + 'static)) -> String {
    let mut cause = error;
    while let Some(source) = cause.source() {
        cause = source;
    }
    match cause.downcast_ref::<io::Error>().map(io::Error::kind) {
        Some(io::ErrorKind::ConnectionRefused) => "connection refused".to_owned(),
        Some(io::ErrorKind::ConnectionReset) => "connection reset by peer".to_owned(),
        _ => crate::error::shorten(&cause.to_string()),
    }
}
