//! Writes an event as one line. The JSON format has etcd's keys, so existing log pipelines continue to work.

use std::fmt;

use serde_json::Value;
use tracing::{Event, Subscriber};
use tracing_subscriber::fmt::format::Writer;
use tracing_subscriber::fmt::{FmtContext, FormatEvent, FormatFields};
use tracing_subscriber::registry::LookupSpan;

use crate::logging::Format;
use crate::logging::event::{Parts, now};
use crate::logging::limit::Limits;

pub(super) struct LineFormatter {
    format: Format,
    limits: Limits,
}

impl LineFormatter {
    pub(super) fn new(format: Format) -> Self {
        Self { format, limits: Limits::default() }
    }
}

impl<S, N> FormatEvent<S, N> for LineFormatter
where
    S: Subscriber + for<'a> LookupSpan<'a>,
    N: for<'a> FormatFields<'a> + 'static,
{
    fn format_event(
        &self,
        _: &FmtContext<'_, S, N>,
        mut writer: Writer<'_>,
        event: &Event<'_>,
    ) -> fmt::Result {
        let Some(Parts { message, fields }) = Parts::of(event, &self.limits) else { return Ok(()) };
        let metadata = event.metadata();
        let (time, level, target) =
            (now(), metadata.level().as_str().to_ascii_lowercase(), metadata.target());
        match self.format {
            Format::Json => {
                let (line, text) = (metadata.line().unwrap_or_default(), Value::String(message));
                write!(
                    writer,
                    r#"{{"level":"{level}","ts":"{time}","caller":"{target}:{line}","msg":{text}"#
                )?;
                for (name, value) in fields {
                    write!(writer, ",{}:{value}", Value::String(name))?;
                }
                writeln!(writer, "}}")
            }
            Format::Console if fields.is_empty() => writeln!(writer, "{time}\t{level}\t{target}\t{message}"),
            Format::Console => {
                writeln!(writer, "{time}\t{level}\t{target}\t{message}\t{}", Value::Object(fields))
            }
        }
    }
}
