//! A port with a page that shows how the client is connected.

use std::net::SocketAddr;
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};

use bytes::Bytes;
use etcd_http::{Client, Options, Service, Workers, serve, wait_for_capacity};
use http::{Request, Response};
use http_body_util::Full;
use hyper::body::Incoming;
use tokio::net::TcpListener;
use tokio::sync::Notify;
use tokio_util::sync::{CancellationToken, DropGuard};

/// The size of a large response.
pub(crate) const LARGE: usize = 1 << 20;

/// Responds with `tls` or `plain`. A request for `/wait` gets no response. A request for `/large` waits until a large
/// response is possible.
#[derive(Clone)]
struct Page {
    has_waiting: Arc<Notify>,
    large: Arc<AtomicUsize>,
}

impl Service for Page {
    type Body = Full<Bytes>;

    fn handle(
        &self,
        request: Request<Incoming>,
        client: &Client,
    ) -> impl Future<Output = Response<Full<Bytes>>> + Send + use<> {
        let text = if client.is_tls { "tls" } else { "plain" };
        let large = (request.uri().path() == "/large").then(|| Arc::clone(&self.large));
        let has_waiting = (request.uri().path() == "/wait").then(|| Arc::clone(&self.has_waiting));
        async move {
            if let Some(has_waiting) = has_waiting {
                has_waiting.notify_one();
                std::future::pending::<()>().await;
            }
            if let Some(large) = large {
                wait_for_capacity().await.unwrap();
                large.fetch_add(1, Ordering::Relaxed);
                return Response::new(Full::from(vec![0; LARGE]));
            }
            Response::new(Full::from(text))
        }
    }
}

/// A port that drains when it is dropped.
pub(crate) struct Port {
    pub(crate) address: SocketAddr,
    /// Notified when a request waits.
    pub(crate) has_waiting: Arc<Notify>,
    /// The number of large responses that were created.
    pub(crate) large: Arc<AtomicUsize>,
    _drain: DropGuard,
}

impl Port {
    pub(crate) async fn open(options: Options) -> Self {
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let address = listener.local_addr().unwrap();
        let drain = CancellationToken::new();
        let until = drain.clone();
        let has_waiting = Arc::<Notify>::default();
        let large = Arc::<AtomicUsize>::default();
        let page = Page { has_waiting: Arc::clone(&has_waiting), large: Arc::clone(&large) };
        tokio::spawn(async move { serve(listener, page, options, &Workers::default(), until).await });
        Self { address, has_waiting, large, _drain: drain.drop_guard() }
    }
}
