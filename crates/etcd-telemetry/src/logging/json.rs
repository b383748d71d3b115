//! The JSON log format. It has etcd's keys, so existing log pipelines continue to work.

use std::fmt;

use serde_json::Value;
use tracing::{Event, Subscriber};
use tracing_subscriber::fmt::format::Writer;
use tracing_subscriber::fmt::{FmtContext, FormatEvent, FormatFields};
use tracing_subscriber::registry::LookupSpan;

use crate::logging::event::{Parts, now};
use crate::logging::limit::Limits;

#[derive(Default)]
pub(super) struct Json(Limits);

impl<S, N> FormatEvent<S, N> for Json
where
    S: Subscriber + for<'a> LookupSpan<'a>,
    N: for<'a> FormatFields<'a> + 'static,
{
    fn format_event(
        &self,
        _context: &FmtContext<'_, S, N>,
        mut writer: Writer<'_>,
        event: &Event<'_>,
    ) -> fmt::Result {
        let Some(parts) = Parts::of(event, &self.0) else { return Ok(()) };
        let metadata = event.metadata();
        let level = metadata.level().as_str().to_ascii_lowercase();
        write!(
            writer,
            r#"{{"level":"{level}","ts":"{}","caller":"{}:{}","msg":{}"#,
            now(),
            metadata.target(),
            metadata.line().unwrap_or_default(),
            Value::String(parts.message),
        )?;
        for (name, value) in parts.fields {
            write!(writer, ",{}:{value}", Value::String(name))?;
        }
        writeln!(writer, "}}")
    }
}
