//! Spans of calls, for distributed tracing.

use futures_util::future::BoxFuture;
use http::HeaderMap;
use tonic::Code;

/// Creates a span for each gRPC call. The API does not depend on a tracing library.
pub trait Tracer: Send + Sync + 'static {
    /// Starts the span of a call. `path` is its path, such as `/etcdserverpb.KV/Put`. `headers` can contain the id of
    /// its trace. Returns `None` if the call is not traced.
    fn begin(&self, path: &str, headers: &HeaderMap) -> Option<Box<dyn Span>>;
}

/// The span of a running call.
pub trait Span: Send + Sync {
    /// Runs the work of the call to completion. An implementation can make the span available to it, so that a part of
    /// the work can have a span of its own.
    fn run<'a>(&self, work: BoxFuture<'a, ()>) -> BoxFuture<'a, ()> {
        work
    }

    /// Ends the span with the status of the call.
    fn end(self: Box<Self>, code: Code);
}

/// Ends a span when its response ends. The status is "cancelled" if the client disconnects before.
pub(crate) struct Traced {
    span: Option<Box<dyn Span>>,
    code: Code,
}

impl Traced {
    pub(crate) fn new(span: Box<dyn Span>) -> Box<Self> {
        Box::new(Self { span: Some(span), code: Code::Cancelled })
    }

    /// Does the work of the call in its span.
    pub(crate) async fn run<T: Send>(&self, work: impl Future<Output = T> + Send) -> T {
        let Some(span) = &self.span else { return work.await };
        let mut outcome = None;
        span.run(Box::pin(async { outcome = Some(work.await) })).await;
        outcome.expect("a span runs the work to its end")
    }

    /// Stores the status of the call, if it is in these headers or trailers.
    pub(crate) fn note(&mut self, headers: &HeaderMap) {
        if let Some(status) = headers.get("grpc-status") {
            self.code = Code::from_bytes(status.as_bytes());
        }
    }
}

impl Drop for Traced {
    fn drop(&mut self) {
        if let Some(span) = self.span.take() {
            span.end(self.code);
        }
    }
}
