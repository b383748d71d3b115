//! A client that sends raw bytes.

use std::net::SocketAddr;
use std::time::Duration;

use tokio::io::{AsyncRead, AsyncReadExt as _, AsyncWrite, AsyncWriteExt as _};
use tokio::net::{TcpSocket, TcpStream};
use tokio::time::timeout;

/// A time limit that no test should reach.
pub(crate) const DEADLINE: Duration = Duration::from_secs(20);

/// Connects from the local address `source`.
pub(crate) async fn connect_from(source: &str, address: SocketAddr) -> TcpStream {
    let socket = TcpSocket::new_v4().unwrap();
    socket.bind(SocketAddr::new(source.parse().unwrap(), 0)).unwrap();
    socket.connect(address).await.unwrap()
}

/// Sends `request` and returns all received data until the server closes the connection.
pub(crate) async fn ask(address: SocketAddr, request: &str) -> String {
    let stream = TcpStream::connect(address).await.unwrap();
    ask_over(stream, request).await
}

/// Does the same on an existing connection.
pub(crate) async fn ask_over(mut stream: impl AsyncRead + AsyncWrite + Unpin, request: &str) -> String {
    stream.write_all(request.as_bytes()).await.unwrap();
    let mut response = Vec::new();
    // The connection may also end with a reset.
    let _ended =
        timeout(DEADLINE, stream.read_to_end(&mut response)).await.expect("the connection stays open");
    String::from_utf8_lossy(&response).into_owned()
}
