//! Reads pages over HTTP, such as the metrics.

use http_body_util::{BodyExt as _, Empty, Limited};
use hyper::body::Bytes;
use hyper::client::conn::http1;
use hyper::{Request, header};
use hyper_util::rt::TokioIo;

use super::Client;

/// The maximum size of a page. The metrics of a busy member need less than 1 MiB.
const LIMIT: usize = 16 << 20;

impl Client {
    /// Reads a page of the first endpoint.
    ///
    /// # Errors
    /// A short reason.
    pub(crate) async fn page(&self, path: &str) -> Result<String, String> {
        let endpoint = self.settings.endpoints.first().ok_or("no endpoint is given")?;
        let read = async {
            let route = endpoint.route().await.map_err(|e| e.to_string())?;
            let stream =
                self.settings.dial(endpoint, &route, b"http/1.1").await.map_err(|e| e.to_string())?;
            let (mut sender, connection) =
                http1::handshake(TokioIo::new(stream)).await.map_err(|e| e.to_string())?;
            let connection = tokio::spawn(connection);
            let request =
                Request::get(path).header(header::HOST, endpoint.authority()).body(Empty::<Bytes>::new());
            let response = sender.send_request(request.map_err(|e| e.to_string())?).await;
            let response = response.map_err(|e| e.to_string())?;
            if !response.status().is_success() {
                return Err(format!("the server responded with {}", response.status()));
            }
            let body =
                Limited::new(response.into_body(), LIMIT).collect().await.map_err(|e| e.to_string())?;
            connection.abort();
            Ok(String::from_utf8_lossy(&body.to_bytes()).into_owned())
        };
        let limit = self.settings.command_timeout;
        tokio::time::timeout(limit, read).await.unwrap_or_else(|_| Err("i/o timeout".to_owned()))
    }
}
