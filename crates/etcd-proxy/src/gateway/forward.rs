//! The transfer of data between a client and a member.

use etcd_net::set_tcp_options;
use tokio::io::copy_bidirectional;
use tokio::net::TcpStream;
use tracing::debug;

/// Copies data in both directions until both sides have ended, or one of them fails.
pub(super) async fn forward(mut client: TcpStream, mut member: TcpStream) {
    let outcome = match set_tcp_options(&client, None) {
        Ok(()) => copy_bidirectional(&mut client, &mut member).await.map(drop),
        Err(error) => Err(error),
    };
    if let Err(error) = outcome {
        debug!(%error, "a connection has ended");
    }
}
