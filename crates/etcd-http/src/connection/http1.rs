//! HTTP/1.1 connections.

use std::convert::Infallible;
use std::error::Error;
use std::future::ready;
use std::pin::Pin;
use std::sync::Arc;

use futures_util::FutureExt as _;
use http_body_util::Either;
use hyper::body::{Body, Incoming};
use hyper::rt::{Read, Write};
use hyper::server::conn::http1;
use hyper::service::{HttpService, service_fn};
use hyper_util::rt::{TokioIo, TokioTimer};

use super::guarded::Guarded;
use super::{Graceful, Port, Stream};
use crate::client::Client;
use crate::host;
use crate::limits::backpressure::Backpressure;
use crate::limits::slots::{OpenRequest, SharedSlot};
use crate::service::Service;

impl<S: Service> Port<S> {
    pub(super) fn http1<T: Stream>(
        &self,
        client: Client,
        stream: T,
        shared_slot: Option<Arc<SharedSlot>>,
        backpressure: Arc<Backpressure>,
    ) -> impl Graceful + use<S, T> {
        let service = self.service.clone();
        let response = service_fn(move |request| match host::check(&request) {
            Ok(()) => {
                let open = shared_slot.as_ref().map(OpenRequest::new);
                let response = service.handle(request, &client);
                let backpressure = Arc::clone(&backpressure);
                let response = response.map(|response| {
                    response.map(|body| Either::Left(Guarded::new(body, backpressure, open)))
                });
                response.map(Ok::<_, Infallible>).left_future()
            }
            Err(reason) => ready(Ok(host::refuse(reason).map(Either::Right))).right_future(),
        });
        let max_header_bytes = self.options.max_header_bytes.max(8 << 10);
        let mut builder = http1::Builder::new();
        builder
            .timer(TokioTimer::new())
            .header_read_timeout(self.options.header_timeout)
            .max_header_size(max_header_bytes)
            .max_buf_size(max_header_bytes)
            // As in etcd, a request for a lock or watch ends when the client closes the connection.
            .half_close(false);
        builder.serve_connection(TokioIo::new(stream), response).with_upgrades()
    }
}

impl<I, B, S> Graceful for http1::UpgradeableConnection<I, S>
where
    I: Read + Write + Unpin + Send + 'static,
    B: Body + 'static,
    B::Error: Into<Box<dyn Error + Send + Sync>>,
    S: HttpService<Incoming, ResBody = B>,
    S::Error: Into<Box<dyn Error + Send + Sync>>,
{
    fn shut_down(self: Pin<&mut Self>) {
        self.graceful_shutdown();
    }
}
