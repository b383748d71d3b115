//! The ports of the proxies.

use etcd_cli::{Code, Failure};
use etcd_net::{Address, ListenOptions};
use tokio::net::TcpListener;

/// Opens the port at `host:port`.
///
/// # Errors
/// If the address is invalid or cannot be used.
pub(crate) async fn listen(address: &str) -> Result<TcpListener, Failure> {
    let address = address
        .parse::<Address>()
        .map_err(|error| Failure::new(Code::Error, format!("listen tcp: {error}")))?;
    etcd_net::listen(&address, ListenOptions::default())
        .await
        .map_err(|error| Failure::new(Code::Error, error))
}
