//! Sends plain bytes, which regular clients do not send.

use std::net::SocketAddr;
use std::time::Duration;

use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
use tokio::net::TcpStream;
use tokio::time::timeout;

/// The timeout of the tests. All operations are much faster.
pub(crate) const TIMEOUT: Duration = Duration::from_secs(20);

/// Sends bytes and reads until the server closes the connection.
pub(crate) async fn exchange(address: SocketAddr, bytes: &[u8]) -> String {
    let mut stream = TcpStream::connect(address).await.expect("the server listens");
    // The server may close the connection before all bytes are written.
    let _refused = stream.write_all(bytes).await;
    read_to_end(&mut stream).await
}

/// Reads until the server closes the connection.
pub(crate) async fn read_to_end(stream: &mut TcpStream) -> String {
    let mut response = Vec::new();
    // A reset after the response is also valid.
    let _ended = timeout(TIMEOUT, stream.read_to_end(&mut response)).await.expect("the server closes");
    String::from_utf8_lossy(&response).into_owned()
}

/// Sends an HTTP/1.1 request. The server closes the connection after the response.
pub(crate) async fn http(address: SocketAddr, method: &str, target: &str) -> Reply {
    let request = format!("{method} {target} HTTP/1.1\r\nHost: etcd\r\nConnection: close\r\n\r\n");
    Reply::parse(&exchange(address, request.as_bytes()).await)
}

/// An HTTP/1.1 response.
#[derive(Debug)]
pub(crate) struct Reply {
    pub(crate) status: u16,
    /// The headers in lower case, one per line.
    pub(crate) head: String,
    pub(crate) body: String,
}

impl Reply {
    pub(crate) fn parse(text: &str) -> Self {
        let (head, body) = text.split_once("\r\n\r\n").unwrap_or((text, ""));
        let status = head.split(' ').nth(1).and_then(|status| status.parse().ok()).unwrap_or(0);
        Self { status, head: head.to_ascii_lowercase(), body: body.to_owned() }
    }
}
