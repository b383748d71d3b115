//! A client that sends raw bytes, for requests that HTTP libraries do not send.

use std::net::SocketAddr;
use std::time::Duration;

use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
use tokio::net::{TcpSocket, TcpStream};
use tokio::time::timeout;

const DEADLINE: Duration = Duration::from_secs(20);

pub(crate) struct Raw {
    stream: TcpStream,
    read: Vec<u8>,
}

impl Raw {
    pub(crate) async fn open(address: SocketAddr, request: &[u8]) -> Self {
        Self::open_from("127.0.0.1", address, request).await
    }

    /// Connects from another local address.
    pub(crate) async fn open_from(source: &str, address: SocketAddr, request: &[u8]) -> Self {
        let socket = TcpSocket::new_v4().unwrap();
        socket.bind(SocketAddr::new(source.parse().unwrap(), 0)).unwrap();
        let mut stream = socket.connect(address).await.unwrap();
        stream.write_all(request).await.unwrap();
        Self { stream, read: Vec::new() }
    }

    pub(crate) async fn write(&mut self, bytes: &[u8]) -> std::io::Result<()> {
        self.stream.write_all(bytes).await
    }

    /// Returns all data until the other side closes the connection.
    pub(crate) async fn rest(mut self) -> String {
        let outcome = timeout(DEADLINE, self.stream.read_to_end(&mut self.read)).await;
        // The connection may also end with a reset.
        let _ = outcome.expect("the connection stays open");
        String::from_utf8_lossy(&self.read).into_owned()
    }

    /// Returns all data up to `text`.
    pub(crate) async fn until(&mut self, text: &str) -> String {
        let wait = async {
            loop {
                let so_far = String::from_utf8_lossy(&self.read).into_owned();
                if so_far.contains(text) {
                    return so_far;
                }
                let mut buffer = [0; 4096];
                let read = self.stream.read(&mut buffer).await.unwrap();
                assert!(read > 0, "closed after {so_far}");
                self.read.extend_from_slice(&buffer[..read]);
            }
        };
        timeout(DEADLINE, wait).await.unwrap_or_else(|_| panic!("no {text}"))
    }
}

/// Returns a request with these headers and this body.
pub(crate) fn request(line: &str, headers: &[(&str, &str)], body: &[u8]) -> Vec<u8> {
    let mut text = format!("{line} HTTP/1.1\r\nHost: test\r\nConnection: close\r\n");
    for (name, value) in headers {
        text += &format!("{name}: {value}\r\n");
    }
    if !body.is_empty() {
        text += &format!("Content-Length: {}\r\n", body.len());
    }
    text += "\r\n";
    [text.as_bytes(), body].concat()
}

/// Returns status, headers in lower case, and body of a response.
pub(crate) async fn ask(
    address: SocketAddr,
    line: &str,
    headers: &[(&str, &str)],
    body: &[u8],
) -> (u16, String, String) {
    let response = Raw::open(address, &request(line, headers, body)).await.rest().await;
    let (head, body) = response.split_once("\r\n\r\n").unwrap_or_else(|| panic!("no response: {response:?}"));
    let status = head.split(' ').nth(1).unwrap().parse().unwrap();
    (status, head.to_lowercase(), body.to_owned())
}
