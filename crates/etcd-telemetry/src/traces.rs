//! `--enable-distributed-tracing`: sends a span for each gRPC call and for its steps to an OpenTelemetry collector.
//!
//! A separate thread sends the spans in batches from a bounded queue. If the collector is slow or cannot be reached,
//! spans are lost, but no call waits.

mod step;

use std::error::Error;
use std::sync::Arc;
use std::time::Duration;

use etcd_api::Tracer as ApiTracer;
use etcd_config::Tracing;
use futures_util::future::BoxFuture;
use http::{HeaderMap, Uri};
use hyper_util::rt::TokioIo;
use opentelemetry::context::FutureExt as _;
use opentelemetry::propagation::{Extractor, TextMapPropagator as _};
use opentelemetry::trace::{
    Span as _, SpanKind, Status, TraceContextExt as _, Tracer as _, TracerProvider as _,
};
use opentelemetry::{Context, KeyValue};
use opentelemetry_otlp::{SpanExporter, WithTonicConfig as _};
use opentelemetry_sdk::Resource;
use opentelemetry_sdk::propagation::TraceContextPropagator;
use opentelemetry_sdk::trace::{Sampler, SdkTracer, SdkTracerProvider};
use tonic::Code;
use tonic::transport::Channel;
use tracing::{info, warn};

pub use step::Step;
use step::StepTracer;

/// The maximum time to send the remaining spans when the member stops.
const SHUTDOWN_TIMEOUT: Duration = Duration::from_secs(5);

/// The time limit for a connection to the collector, and for sending a batch.
const EXPORT_TIMEOUT: Duration = Duration::from_secs(10);

/// The unit of `--distributed-tracing-sampling-rate` is spans per million.
const MILLION: f64 = 1_000_000.0;

/// Traces cannot be sent.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum TracesError {
    /// The address of the collector is not valid.
    #[error("--distributed-tracing-address: cannot send traces to {address:?}")]
    Address {
        /// The value of the flag.
        address: String,
        /// The reason.
        source: Box<dyn Error + Send + Sync>,
    },
}

/// Creates an exporter that connects like a gRPC client of Go, whose default port is 443.
fn exporter(address: &str) -> Result<SpanExporter, Box<dyn Error + Send + Sync>> {
    let uri: Uri = format!("http://{address}").parse()?;
    let port = if uri.port().is_some() { "" } else { ":443" };
    let collector = etcd_net::Endpoint::parse(&format!("{address}{port}"));
    let connector = tower::service_fn(move |_: Uri| {
        let collector = collector.clone();
        async move { collector.route().await?.connect(EXPORT_TIMEOUT).await.map(TokioIo::new) }
    });
    let channel = Channel::builder(uri).timeout(EXPORT_TIMEOUT).connect_with_connector_lazy(connector);
    Ok(SpanExporter::builder().with_tonic().with_channel(channel).build()?)
}

/// The tracer of a member.
pub struct Traces(SdkTracerProvider);

impl Traces {
    /// Starts to collect spans if the flags enable it. The connection is opened when there are spans to send.
    /// Requires a Tokio runtime.
    ///
    /// # Errors
    /// [`TracesError`] if the address is not valid.
    /// # Source
    /// etcd `server/embed/config_tracing.go`.
    #[deny(unused_variables)]
    pub fn start(flags: &Tracing) -> Result<Option<Self>, TracesError> {
        let Tracing { enable, address, service_name, instance_id, sampling_rate } = flags;
        if !enable {
            return Ok(None);
        }
        let exporter = exporter(address)
            .map_err(|source| TracesError::Address { address: address.to_owned(), source })?;
        let mut resource = Resource::builder_empty().with_service_name(service_name.clone());
        if !instance_id.is_empty() {
            resource = resource.with_attribute(KeyValue::new("service.instance.id", instance_id.clone()));
        }
        let provider = SdkTracerProvider::builder()
            .with_batch_exporter(exporter)
            .with_resource(resource.build())
            .with_sampler(Sampler::ParentBased(Box::new(root_sampler(*sampling_rate))))
            .build();
        info!(address, service_name, instance_id, sampling_rate, "distributed tracing setup enabled");
        Ok(Some(Self(provider)))
    }

    /// Returns a tracer for calls.
    pub fn tracer(&self) -> Arc<dyn ApiTracer> {
        Arc::new(Calls { tracer: self.0.tracer("etcd"), propagator: TraceContextPropagator::new() })
    }

    /// Sends the remaining spans, for a limited time.
    pub async fn stop(self) {
        let stopped =
            tokio::task::spawn_blocking(move || self.0.shutdown_with_timeout(SHUTDOWN_TIMEOUT)).await;
        if let Ok(Err(error)) = stopped {
            warn!(%error, "the last traces were not sent");
        }
    }
}

/// Returns the sampler for calls that do not belong to a trace yet.
fn root_sampler(per_million: i64) -> Sampler {
    match per_million {
        // The configuration has checked the other limits.
        ..=0 => Sampler::AlwaysOff,
        rate => Sampler::TraceIdRatioBased(rate as f64 / MILLION),
    }
}

struct Calls {
    tracer: SdkTracer,
    propagator: TraceContextPropagator,
}

impl ApiTracer for Calls {
    fn begin(&self, path: &str, headers: &HeaderMap) -> Option<Box<dyn etcd_api::Span>> {
        let name = path.trim_start_matches('/').to_owned();
        let (service, method) = name.split_once('/').unwrap_or((&name, ""));
        let attributes = [
            KeyValue::new("rpc.system", "grpc"),
            KeyValue::new("rpc.service", service.to_owned()),
            KeyValue::new("rpc.method", method.to_owned()),
        ];
        let parent = self.propagator.extract_with_context(&Context::new(), &Headers(headers));
        let builder = self.tracer.span_builder(name).with_kind(SpanKind::Server).with_attributes(attributes);
        let span = self.tracer.build_with_context(builder, &parent);
        if !span.is_recording() {
            return None;
        }
        Some(Box::new(Call(Context::new().with_value(StepTracer(self.tracer.clone())).with_span(span))))
    }
}

/// The context of a call: its span, and the tracer for its steps.
struct Call(Context);

impl etcd_api::Span for Call {
    fn run<'a>(&self, work: BoxFuture<'a, ()>) -> BoxFuture<'a, ()> {
        Box::pin(work.with_context(self.0.clone()))
    }

    fn end(self: Box<Self>, code: Code) {
        let span = self.0.span();
        span.set_attribute(KeyValue::new("rpc.grpc.status_code", i64::from(code as i32)));
        if is_failure_of_server(code) {
            span.set_status(Status::error(code.description()));
        }
        span.end();
    }
}

/// # Source
/// OpenTelemetry's semantic conventions for gRPC servers.
const fn is_failure_of_server(code: Code) -> bool {
    matches!(
        code,
        Code::Unknown
            | Code::DeadlineExceeded
            | Code::Unimplemented
            | Code::Internal
            | Code::Unavailable
            | Code::DataLoss
    )
}

struct Headers<'a>(&'a HeaderMap);

impl Extractor for Headers<'_> {
    fn get(&self, key: &str) -> Option<&str> {
        self.0.get(key)?.to_str().ok()
    }

    fn keys(&self) -> Vec<&str> {
        self.0.keys().map(http::HeaderName::as_str).collect()
    }
}
