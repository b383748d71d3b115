//! Spans for the steps of a call: what the member does to answer it.

use opentelemetry::trace::{Span as _, Tracer as _};
use opentelemetry::{Context, KeyValue};
use opentelemetry_sdk::trace::{SdkTracer, Span};

/// The tracer of the present call, in its context.
pub(super) struct StepTracer(pub(super) SdkTracer);

/// A step of the present call. Its span ends when it is dropped. Without a span, all methods do nothing.
#[derive(Debug)]
pub struct Step(Option<Box<Span>>);

impl Step {
    /// Begins a step. `attributes` is only called if the present call has a span.
    pub fn begin(name: &'static str, attributes: impl FnOnce() -> Vec<KeyValue>) -> Self {
        Self(Context::map_current(|call| {
            let StepTracer(tracer) = call.get()?;
            let builder = tracer.span_builder(name).with_attributes(attributes());
            Some(Box::new(tracer.build_with_context(builder, call)))
        }))
    }

    /// Adds an event with the present time.
    pub fn event(&mut self, name: &'static str) {
        if let Some(span) = &mut self.0 {
            span.add_event(name, Vec::new());
        }
    }
}
