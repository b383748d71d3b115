//! Splits an event into its message and its fields.

use std::fmt;
use std::time::Instant;

use serde_json::{Map, Value};
use tracing::Event;
use tracing::field::{Field, Visit};

use crate::logging::limit::{Limits, Shortened};

/// The message and the fields of an event.
#[derive(Default)]
pub(super) struct Parts {
    pub(super) message: String,
    pub(super) fields: Map<String, Value>,
}

impl Parts {
    /// Returns the parts of an event. Returns `None` if the event must be omitted, because its log statement has
    /// written too many lines.
    pub(super) fn of(event: &Event<'_>, limits: &Limits) -> Option<Self> {
        let left_out = limits.take(event.metadata(), Instant::now())?;
        let mut parts = Self::default();
        event.record(&mut parts);
        if left_out > 0 {
            parts.fields.insert("lines-left-out".to_owned(), left_out.into());
        }
        Some(parts)
    }

    fn record(&mut self, field: &Field, value: Value) {
        if field.name() == "message" {
            self.message = value.as_str().map_or_else(|| value.to_string(), str::to_owned);
        } else {
            self.fields.insert(field.name().replace('_', "-"), value);
        }
    }
}

impl Visit for Parts {
    fn record_f64(&mut self, field: &Field, value: f64) {
        self.record(field, value.into());
    }

    fn record_i64(&mut self, field: &Field, value: i64) {
        self.record(field, value.into());
    }

    fn record_u64(&mut self, field: &Field, value: u64) {
        self.record(field, value.into());
    }

    fn record_bool(&mut self, field: &Field, value: bool) {
        self.record(field, value.into());
    }

    fn record_str(&mut self, field: &Field, value: &str) {
        self.record(field, Shortened::of(format_args!("{value}")).into());
    }

    fn record_debug(&mut self, field: &Field, value: &dyn fmt::Debug) {
        // A message is a text of the server, so it is not shortened.
        let is_message = field.name() == "message";
        let text = if is_message { format!("{value:?}") } else { Shortened::of(format_args!("{value:?}")) };
        self.record(field, text.into());
    }
}

/// Returns the current time in UTC, in the format of etcd: `2026-11-23T10:56:00.123456Z`.
pub(super) fn now() -> String {
    let format = time::macros::format_description!(
        "[year]-[month]-[day]T[hour]:[minute]:[second].[subsecond digits:6]Z"
    );
    time::OffsetDateTime::now_utc().format(&format).unwrap_or_default()
}
