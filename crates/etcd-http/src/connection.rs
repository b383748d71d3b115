//! The life of one connection.

mod guarded;
mod http1;
mod http2;

use std::error::Error;
use std::io;
use std::pin::Pin;
use std::sync::Arc;

use tokio::io::{AsyncRead, AsyncWrite};
use tokio::time::timeout;
use tokio_util::either::Either;
use tracing::debug;

use crate::client::{Client, Remote};
use crate::drain::Drain;
use crate::layer::{Layered, WriteTimeout, YieldingWriter};
use crate::limits::backpressure::Backpressure;
use crate::limits::slots::Slot;
use crate::listener::Detached;
use crate::options::Options;
use crate::protocol::{Protocol, detect};
use crate::service::Service;
use crate::tls;
use crate::upgrade::Upgrades;

/// The state that all connections of a port share.
pub(crate) struct Port<S> {
    pub(crate) service: S,
    pub(crate) options: Options,
    pub(crate) drain: Drain,
}

/// Starts draining when it is dropped, so that all connections end soon after the accept loop.
pub(crate) struct DrainOnDrop<S>(pub(crate) Arc<Port<S>>);

impl<S> Drop for DrainOnDrop<S> {
    fn drop(&mut self) {
        self.0.drain.start();
    }
}

/// An accepted connection that is not assigned to a runtime yet.
pub(crate) struct Connection<S> {
    pub(crate) socket: Detached,
    pub(crate) remote: Remote,
    pub(crate) slot: Slot,
    pub(crate) port: Arc<Port<S>>,
    pub(crate) backpressure: Arc<Backpressure>,
}

impl<S: Service> Connection<S> {
    /// Serves the connection on the current runtime, until it ends or another connection takes its slot.
    pub(crate) async fn run(self) {
        let (remote, backpressure, slot) =
            (self.remote, Arc::clone(&self.backpressure), self.slot.shared_slot());
        let taken = async {
            match slot {
                None => std::future::pending().await,
                Some(slot) => slot.taken().await,
            }
        };
        let ended = tokio::select! {
            biased;
            ended = self.serve() => ended,
            () = taken => Err("another connection has taken its slot".into()),
            () = backpressure.ended() => Err("the client does not read, and the limit of unread responses is reached".into()),
        };
        if let Err(error) = ended {
            debug!(%remote, error = &*error, "connection ended early");
        }
    }

    async fn serve(self) -> Result<(), Box<dyn Error + Send + Sync>> {
        let port = &self.port;
        let socket = self.socket.attach()?;
        let handshake = Box::pin(tls::secure(&port.options, socket, self.remote));
        let Some(secured) = port.drain.until_started(handshake).await else { return Ok(()) };
        let Some(stream) = secured? else { return Ok(()) };
        let client = Client {
            remote: self.remote,
            is_tls: matches!(stream, Either::Right(_)),
            common_name: tls::common_name(&stream),
            upgrades: Upgrades::default(),
        };
        let upgrades = client.upgrades.clone();
        let _ended = upgrades.end_on_drop();
        let stream = Layered::new(stream, WriteTimeout::new(port.options.write_timeout));
        let stream = Layered::new(stream, YieldingWriter::default());
        let shared_slot = self.slot.shared_slot();
        let Some(http2) = &port.options.http2 else {
            port.finish(port.http1(client, stream, shared_slot, self.backpressure)).await?;
            return port.finish_upgrades(&upgrades).await;
        };
        let detected = Box::pin(timeout(port.options.header_timeout, detect(stream)));
        let Some(detected) = port.drain.until_started(detected).await else { return Ok(()) };
        let (protocol, stream) = detected.map_err(|_| io::Error::from(io::ErrorKind::TimedOut))??;
        match protocol {
            Protocol::Http1 => {
                port.finish(port.http1(client, stream, shared_slot, self.backpressure)).await?;
                port.finish_upgrades(&upgrades).await
            }
            Protocol::Http2 => {
                port.finish(port.http2(client, stream, shared_slot, self.backpressure, http2)).await
            }
        }
    }
}

impl<S> Port<S> {
    /// Runs a connection until it ends. When draining starts, only open requests are finished.
    async fn finish(&self, connection: impl Graceful) -> Result<(), Box<dyn Error + Send + Sync>> {
        let mut connection = std::pin::pin!(connection);
        if let Some(ended) = self.drain.until_started(connection.as_mut()).await {
            return Ok(ended?);
        }
        connection.as_mut().shut_down();
        match timeout(self.options.drain_timeout, connection).await {
            Ok(ended) => Ok(ended?),
            Err(_) => Err(io::Error::from(io::ErrorKind::TimedOut).into()),
        }
    }

    /// Waits until a response that has taken over the connection has finished with it.
    async fn finish_upgrades(&self, upgrades: &Upgrades) -> Result<(), Box<dyn Error + Send + Sync>> {
        let mut used = std::pin::pin!(upgrades.wait());
        if self.drain.until_started(used.as_mut()).await.is_some() {
            return Ok(());
        }
        Ok(timeout(self.options.drain_timeout, used).await?)
    }
}

/// An HTTP connection that can end after its open requests.
trait Graceful: Future<Output = hyper::Result<()>> {
    fn shut_down(self: Pin<&mut Self>);
}

/// A byte stream under HTTP.
trait Stream: AsyncRead + AsyncWrite + Send + Unpin + 'static {}
impl<T: AsyncRead + AsyncWrite + Send + Unpin + 'static> Stream for T {}
