//! The accept loop: accepts connections, assigns them to workers, and shuts them down gracefully.

use std::io;
use std::sync::Arc;
use std::time::Duration;

use tokio_util::sync::CancellationToken;
use tokio_util::task::TaskTracker;
use tracing::{debug, warn};

use crate::client::Remote;
use crate::connection::{Connection, DrainOnDrop, Port};
use crate::drain::Drain;
use crate::http2::streams::Resettable;
use crate::limits::backpressure::Backpressure;
use crate::limits::fair_limit::FairLimit;
use crate::limits::slots::{Slot, Slots};
use crate::listener::{Detached, Listener, Socket};
use crate::options::Options;
use crate::runtime::workers::Workers;
use crate::service::Service;

/// If the limit of unread responses is reached, a client that has read nothing for this time can lose its
/// connection to any other one.
const STALL: Duration = Duration::from_secs(1);

/// Serves the connections of `listener` until `drain` is cancelled. Then it finishes open requests.
///
/// Returns when the last connection has ended, at most [`Options::drain_timeout`] after that. If accepting
/// fails, the error is logged and the loop tries again after a pause. The most likely reason is that no file
/// descriptors are left.
pub async fn serve<S: Service>(
    listener: impl Into<Listener>,
    service: S,
    options: Options,
    workers: &Workers,
    drain: CancellationToken,
) {
    let listener = listener.into();
    let slots = Slots::new(&options);
    let connections = TaskTracker::new();
    let unread = FairLimit::new(options.max_unread_bytes, STALL);
    let port = Arc::new(Port { service, options, drain: Drain::default() });
    let draining = DrainOnDrop(Arc::clone(&port));
    while let Some((socket, remote, slot)) = next(&listener, &slots, &drain).await {
        match Detached::new(socket, port.options.write_timeout) {
            Ok(socket) => {
                let backpressure = Arc::new(Backpressure::new(&unread, remote));
                let connection = Connection {
                    socket,
                    remote,
                    slot,
                    port: Arc::clone(&port),
                    backpressure: Arc::clone(&backpressure),
                };
                workers.spawn(connections.track_future(Resettable::new(connection.run(), backpressure)));
            }
            Err(error) => debug!(%remote, %error, "could not set up the connection"),
        }
    }
    drop(listener);
    drop(draining);
    connections.close();
    connections.wait().await;
}

/// Returns the next connection, or `None` when the port drains.
async fn next(
    listener: &Listener,
    slots: &Slots,
    drain: &CancellationToken,
) -> Option<(Socket, Remote, Slot)> {
    let accepted = async {
        loop {
            let free = slots.wait().await;
            let (socket, remote) = accept(listener).await;
            match free.take(remote) {
                Ok(slot) => return (socket, remote, slot),
                Err(error) => debug!(%remote, %error, "closed a connection: the limit is reached"),
            }
        }
    };
    tokio::select! {
        biased;
        () = drain.cancelled() => None,
        accepted = accepted => Some(accepted),
    }
}

async fn accept(listener: &Listener) -> (Socket, Remote) {
    let mut pause = Duration::from_millis(5);
    loop {
        match listener.accept().await {
            Ok(accepted) => return accepted,
            Err(error) if is_of_one_connection(&error) => {
                debug!(%error, "a connection ended before it was accepted");
            }
            Err(error) => {
                warn!(%error, pause_ms = pause.as_millis() as u64, "could not accept a connection");
                tokio::time::sleep(pause).await;
                pause = (pause * 2).min(Duration::from_secs(1));
            }
        }
    }
}

/// Returns whether the error concerns only one connection and not the listener.
fn is_of_one_connection(error: &io::Error) -> bool {
    use io::ErrorKind as Kind;
    matches!(error.kind(), Kind::ConnectionRefused | Kind::ConnectionAborted | Kind::ConnectionReset)
}
