//! The TCP gateway: forwards each connection to one member.

mod endpoints;
mod flags;
mod forward;

use std::sync::Arc;

use etcd_cli::Failure;
use tokio::net::{TcpListener, TcpStream};
use tokio::sync::Semaphore;
use tokio::time::{Duration, sleep};
use tracing::{info, warn};

use crate::command::notify_ready;
use crate::limits::max_connections;
use crate::port::listen;
use endpoints::{Endpoint, Endpoints};
pub(crate) use flags::Flags;

/// The pause after a connection could not be accepted. The most likely reason is that no files are left.
const PAUSE: Duration = Duration::from_millis(100);

/// Forwards connections until `shutdown` is ready.
///
/// # Errors
/// If the flags are invalid, or the port cannot be opened.
pub(crate) async fn run(flags: &Flags, shutdown: impl Future<Output = ()>) -> Result<(), Failure> {
    let endpoints = flags.endpoints().await?;
    flags.check_loop(&endpoints).await?;
    let listener = listen(&flags.listen_addr).await?;
    let addresses: Vec<_> = endpoints.iter().map(|endpoint| endpoint.address.to_string()).collect();
    info!(address = flags.listen_addr, endpoints = ?addresses, "ready to proxy client requests");
    let endpoints = Arc::new(Endpoints::new(endpoints));
    notify_ready();
    tokio::select! {
        () = accept(&listener, &endpoints) => {}
        () = endpoints.retry(flags.retry_delay()) => {}
        () = shutdown => {}
    }
    Ok(())
}

/// Accepts connections. If too many are open, new ones wait in the queue of the listener.
async fn accept(listener: &TcpListener, endpoints: &Arc<Endpoints>) {
    // Each one needs a second file, for the member.
    let slots = Arc::new(Semaphore::new(max_connections(2)));
    loop {
        let Ok(slot) = Arc::clone(&slots).acquire_owned().await else { return };
        match listener.accept().await {
            Ok((client, _)) => {
                let endpoints = Arc::clone(endpoints);
                tokio::spawn(async move {
                    serve(client, &endpoints).await;
                    drop(slot);
                });
            }
            Err(error) => {
                warn!(%error, "could not accept a connection");
                sleep(PAUSE).await;
            }
        }
    }
}

async fn serve(client: TcpStream, endpoints: &Endpoints) {
    // Without a reachable member, the connection is closed, as the member itself would do it.
    if let Some(member) = endpoints.connect().await {
        forward::forward(client, member).await;
    }
}
