//! The router. It receives all requests of the client port, and passes them to gRPC, the gateway or the HTTP pages.
//!
//! No other module imports this one.

mod dispatch;
mod service_set;

use std::sync::Arc;

use axum::Router;
use etcd_http::{Client, Remote, Service};
use http::{Extensions, HeaderMap, Request, Response};
use hyper::body::Incoming;
use prometheus_client::registry::Registry;

use crate::body::RequestBody;
use crate::grpc::{self, Body, Call, Shared};
use crate::http::{self as plain, AccessRules};
use crate::metrics::Metrics;
use crate::rpc::Rpc;
use crate::trace::{Traced, Tracer};
use crate::{CommonName, Error, Options, Replica, WatchStream, gateway};
use dispatch::Route;
pub use service_set::ServiceSet;

/// The API of one member. Clones share its state.
#[derive(Clone)]
pub struct Api {
    shared: Arc<Shared>,
    http: Router,
    /// The routes of `--listen-metrics-urls`.
    probes: Router,
    access: Arc<AccessRules>,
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
        let access = Arc::new(AccessRules::new(&options.cors, &options.host_whitelist));
        let shared = Arc::new(Shared::new(replica, options, metrics));
        let probes = plain::probes(&shared, registry);
        let http = probes.clone().merge(plain::details(&shared));
        Self { shared, http, probes, access, tracer: None, services: ServiceSet::All }
    }

    /// Opens a watch stream without a connection, for a caller with these headers. The rules for calls also apply to
    /// it. Requires a Tokio runtime.
    ///
    /// # Errors
    /// If the call is refused.
    pub fn watch(&self, headers: &HeaderMap) -> Result<WatchStream, Error> {
        WatchStream::open(
            &Call::new(&self.shared, Rpc::Watch, headers, &Extensions::new(), Remote::Unix),
            headers,
        )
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

    /// Returns the service for [`etcd_http::serve`].
    pub fn into_service(self) -> impl Service {
        ApiService(self)
    }

    fn trace(&self, request: &Request<RequestBody>) -> Option<Box<Traced>> {
        let span = self.tracer.as_ref()?.begin(request.uri().path(), request.headers())?;
        Some(Traced::new(span))
    }
}

#[derive(Clone)]
struct ApiService(Api);

impl Service for ApiService {
    type Body = Body;

    /// Most decisions are made before the future is created. This keeps the future small.
    fn handle(
        &self,
        request: Request<Incoming>,
        client: &Client,
    ) -> impl Future<Output = Response<Body>> + Send + use<> {
        let mut request = request.map(RequestBody::Incoming);
        if let Some(name) = &client.common_name {
            request.extensions_mut().insert(CommonName(name.clone()));
        }
        let traced = if grpc::is_call(&request) { self.0.trace(&request) } else { None };
        respond(self.0.route(request, client), traced)
    }
}

impl gateway::Backend for Api {
    fn shared(&self) -> &Arc<Shared> {
        &self.shared
    }

    fn access(&self) -> &AccessRules {
        &self.access
    }

    fn call(
        &self,
        request: Request<RequestBody>,
        remote: Remote,
    ) -> impl Future<Output = Response<Body>> + Send {
        let traced = self.trace(&request);
        respond(self.route_grpc(request, remote), traced)
    }
}

/// Runs a route in its span. The span ends when the response ends.
fn respond(route: Route, traced: Option<Box<Traced>>) -> impl Future<Output = Response<Body>> + Send {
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
        let Some(mut traced) = traced else { return response };
        traced.note(response.headers());
        response.map(|body| body.traced(traced))
    }
}
