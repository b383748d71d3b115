//! HTTP/2 connections, which gRPC needs.

use std::convert::Infallible;
use std::pin::Pin;
use std::sync::Arc;

use futures_util::FutureExt as _;
use hyper::body::Incoming;
use hyper::server::conn::http2;
use hyper::service::{HttpService, service_fn};
use hyper_util::rt::{TokioIo, TokioTimer};
use hyper_util::server::graceful::GracefulConnection;

use super::guarded::Guarded;
use super::{Graceful, Port, Stream};
use crate::client::Client;
use crate::http2::authority::AuthorityRewriter;
use crate::http2::pings::{OpenCalls, PingLimiter};
use crate::http2::streams::Streams;
use crate::layer::{Layered, WriteCoalescer};
use crate::limits::backpressure::Backpressure;
use crate::limits::slots::{OpenRequest, SharedSlot};
use crate::options::Http2Options;
use crate::service::Service;

/// The number of unread bytes that a client may send on one stream.
const STREAM_WINDOW: u32 = 1 << 20;
/// The number of unread bytes that a client may send on one connection. It is large because the HTTP/2
/// library closes a connection if unread small frames use up half of it.
const CONNECTION_WINDOW: u32 = 16 << 20;
/// The number of streams that a client may reset before its connection is closed. It is high because
/// cancelling many watches is normal.
const RESET_STREAMS: usize = 4096;

impl<S: Service> Port<S> {
    pub(super) fn http2<T: Stream>(
        &self,
        client: Client,
        stream: T,
        shared_slot: Option<Arc<SharedSlot>>,
        backpressure: Arc<Backpressure>,
        options: &Http2Options,
    ) -> impl Graceful + use<S, T> {
        let service = self.service.clone();
        let calls = OpenCalls::default();
        let stream = Layered::new(stream, PingLimiter::new(options.keep_alive_min_time, calls.clone()));
        let counted = Arc::clone(&backpressure);
        let is_limited = options.keep_alive_min_time.is_some();
        let response = service_fn(move |request| {
            let open = (is_limited.then(|| calls.clone()), shared_slot.as_ref().map(OpenRequest::new));
            let response = service.handle(request, &client);
            let backpressure = Arc::clone(&counted);
            response.map(|response| {
                Ok::<_, Infallible>(response.map(|body| Guarded::new(body, backpressure, open)))
            })
        });
        let max_header_bytes = self.options.max_header_bytes.max(8 << 10);
        let stream = Layered::new(stream, AuthorityRewriter::new(max_header_bytes));
        let stream = Layered::new(stream, WriteCoalescer::default());
        let mut builder = http2::Builder::new(Streams(backpressure));
        builder
            .timer(TokioTimer::new())
            .auto_date_header(false)
            .max_concurrent_streams(options.max_concurrent_streams)
            .initial_stream_window_size(STREAM_WINDOW)
            .initial_connection_window_size(CONNECTION_WINDOW)
            .max_header_list_size(u32::try_from(max_header_bytes).unwrap_or(u32::MAX))
            .max_pending_accept_reset_streams(RESET_STREAMS)
            .max_local_error_reset_streams(RESET_STREAMS)
            .keep_alive_interval(options.keep_alive_interval)
            .keep_alive_timeout(options.keep_alive_timeout);
        builder.serve_connection(TokioIo::new(stream), response)
    }
}

impl<I, S, E> Graceful for http2::Connection<I, S, E>
where
    S: HttpService<Incoming>,
    Self: GracefulConnection<Error = hyper::Error, Output = hyper::Result<()>>,
{
    fn shut_down(self: Pin<&mut Self>) {
        self.graceful_shutdown();
    }
}
