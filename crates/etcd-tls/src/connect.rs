//! Client-side TLS handshakes and connections.

use std::io::{self, IoSlice};
use std::pin::Pin;
use std::sync::Arc;
use std::task::{Context, Poll};

use rustls::ClientConfig;
use rustls::pki_types::ServerName;
use tokio::io::{AsyncBufRead as _, AsyncRead, AsyncWrite, ReadBuf};
use tokio_rustls::TlsConnector;
use tokio_rustls::client::TlsStream;

use crate::describe::{cause, reworded};

/// Performs the handshake on an open connection to the server `name`. The caller must set a time limit.
///
/// # Errors
/// If the handshake fails. TLS errors have Go's texts, see [`describe`](crate::describe()).
pub async fn connect<S>(
    config: Arc<ClientConfig>,
    name: ServerName<'static>,
    stream: S,
) -> io::Result<ClientStream<S>>
where
    S: AsyncRead + AsyncWrite + Unpin,
{
    TlsConnector::from(config).connect(name, stream).await.map(ClientStream).map_err(reworded)
}

/// A TLS connection to a server. Its errors have Go's texts.
///
/// With TLS 1.3, a server refuses a certificate after the client's handshake has ended. So its alert is the error of
/// a read or write, and HTTP libraries keep only the text of these.
#[derive(Debug)]
pub struct ClientStream<S>(TlsStream<S>);

impl<S: AsyncRead + AsyncWrite + Unpin> ClientStream<S> {
    /// Returns the certificate of the server, DER.
    pub fn certificate(&self) -> Option<&[u8]> {
        Some(self.0.get_ref().1.peer_certificates()?.first()?)
    }

    /// Replaces the error of a write by the alert that the server has sent before it closed the connection.
    fn or_alert<T>(&mut self, cx: &mut Context<'_>, written: Poll<io::Result<T>>) -> Poll<io::Result<T>> {
        written.map_err(|error| match Pin::new(&mut self.0).poll_fill_buf(cx) {
            Poll::Ready(Err(alert)) if cause(&alert).is_some() => reworded(alert),
            _ => reworded(error),
        })
    }
}

impl<S: AsyncRead + AsyncWrite + Unpin> AsyncRead for ClientStream<S> {
    fn poll_read(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        buffer: &mut ReadBuf<'_>,
    ) -> Poll<io::Result<()>> {
        Pin::new(&mut self.0).poll_read(cx, buffer).map_err(reworded)
    }
}

impl<S: AsyncRead + AsyncWrite + Unpin> AsyncWrite for ClientStream<S> {
    fn poll_write(mut self: Pin<&mut Self>, cx: &mut Context<'_>, bytes: &[u8]) -> Poll<io::Result<usize>> {
        let written = Pin::new(&mut self.0).poll_write(cx, bytes);
        self.or_alert(cx, written)
    }

    fn poll_write_vectored(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        parts: &[IoSlice<'_>],
    ) -> Poll<io::Result<usize>> {
        let written = Pin::new(&mut self.0).poll_write_vectored(cx, parts);
        self.or_alert(cx, written)
    }

    fn is_write_vectored(&self) -> bool {
        self.0.is_write_vectored()
    }

    fn poll_flush(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        let flushed = Pin::new(&mut self.0).poll_flush(cx);
        self.or_alert(cx, flushed)
    }

    fn poll_shutdown(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.0).poll_shutdown(cx)
    }
}
