//! The API of one member. It receives all requests of the client port.

mod call;
mod counted;
mod dispatch;
mod large;
mod open_stream;
mod options;
mod services;
mod shared;

use std::sync::Arc;

use axum::Router;
use etcd_http::Client;
use http::{Extensions, HeaderMap, Request, Response};
use prometheus_client::registry::Registry;

use crate::auth::CommonName;
use crate::body::RequestBody;
use crate::grpc::{self, Body, Rpc};
use crate::metrics::Metrics;
use crate::serve::Remote;
use crate::trace::{Traced, Tracer};
use crate::{Error, Replica, WatchStream, http as plain, watch};

pub(crate) use call::Call;
pub(crate) use dispatch::route;
use dispatch::{Route, with_trace};
pub(crate) use large::{LimitedStreamReader, RequestReservation, SMALL, next_data, size_of_waiting};
pub(crate) use open_stream::OpenStream;
pub use options::Options;
pub use services::ServiceSet;
pub(crate) use shared::Shared;

/// The API of one member. Clones share its state.
#[derive(Clone)]
pub struct Api {
    shared: Arc<Shared>,
    http: Router,
    tracer: Option<Arc<dyn Tracer>>,
    services: ServiceSet,
}

impl Api {
    /// Creates the API of `replica`. `metrics` counts the calls, and `/metrics` shows the content of `registry`.
    pub fn new(
        replica: Arc<dyn Replica>,
        options: Options,
        metrics: Metrics,
        registry: Arc<Registry>,
    ) -> Self {
        let shared = Arc::new(Shared::new(replica, options, metrics, registry));
        let http = plain::router(Arc::clone(&shared));
        Self { shared, http, tracer: None, services: ServiceSet::All }
    }

    /// Opens a watch stream without a connection, for a caller with these headers. The rules for calls also apply to
    /// it. Requires a Tokio runtime.
    ///
    /// # Errors
    /// If the call is refused.
    pub fn watch(&self, headers: &HeaderMap) -> Result<WatchStream, Error> {
        watch::open(&self.begin_call(Rpc::Watch, headers, Remote::Unix), headers)
    }

    /// Starts a call without a connection of its own.
    pub(crate) fn begin_call(&self, rpc: Rpc, headers: &HeaderMap, remote: Remote) -> Call {
        Call::new(&self.shared, rpc, headers, &Extensions::new(), remote)
    }

    /// Passes all gRPC calls to `tracer`, including those of the JSON gateway.
    #[must_use]
    pub fn with_tracer(self, tracer: Arc<dyn Tracer>) -> Self {
        Self { tracer: Some(tracer), ..self }
    }

    /// Adds other routes. Panics if a path already exists.
    #[must_use]
    pub fn with_http(self, more: Router) -> Self {
        Self { http: self.http.merge(more), ..self }
    }

    /// Ends all streams with the error `etcdserver: server stopped`. Otherwise, they would delay the shutdown of
    /// their connections.
    pub fn close_streams(&self) {
        self.shared.closing.cancel();
    }

    /// Answers a request.
    ///
    /// Most decisions are made before the future is created. This keeps the future small.
    pub(crate) fn respond(
        &self,
        request: Request<RequestBody>,
        client: &Client,
    ) -> impl Future<Output = Response<Body>> + Send + use<> {
        let traced = if grpc::is_call(&request) { self.trace(&request) } else { None };
        let route = self.route(request, client);
        // Boxed, because the HTTP library and the runtime move a future several times before it runs.
        let response = Box::pin(route.handle());
        async move {
            let response = match &traced {
                Some(traced) => traced.run(response).await,
                None => response.await,
            };
            if let Some(ended) = response.body().ended() {
                etcd_http::reset_with(ended.clone());
            }
            with_trace(response, traced)
        }
    }

    /// Answers the gRPC call of a request that has already passed the checks of the listener.
    pub(crate) async fn call(&self, request: Request<RequestBody>, remote: Remote) -> Response<Body> {
        let traced = self.trace(&request);
        let response = Box::pin(self.route_grpc(request, remote).handle());
        let response = match &traced {
            Some(traced) => traced.run(response).await,
            None => response.await,
        };
        with_trace(response, traced)
    }

    fn trace(&self, request: &Request<RequestBody>) -> Option<Box<Traced>> {
        let span = self.tracer.as_ref()?.begin(request.uri().path(), request.headers())?;
        Some(Traced::new(span))
    }

    /// Returns whether the client has a certificate whose common name would be its user in a gRPC call. The gateway
    /// ignores the common name.
    pub(crate) fn ignores_common_name(&self, extensions: &Extensions) -> bool {
        extensions.get::<CommonName>().is_some_and(|name| !name.0.is_empty())
            && self.shared.replica.uses_common_names()
            && self.shared.replica.auth_enabled()
    }
}
