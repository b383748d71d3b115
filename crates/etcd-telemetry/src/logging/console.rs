//! The log format for terminals.

use std::fmt;

use tracing::{Event, Subscriber};
use tracing_subscriber::fmt::format::Writer;
use tracing_subscriber::fmt::{FmtContext, FormatEvent, FormatFields};
use tracing_subscriber::registry::LookupSpan;

use crate::logging::event::{Parts, now};
use crate::logging::limit::Limits;

#[derive(Default)]
pub(super) struct Console(Limits);

impl<S, N> FormatEvent<S, N> for Console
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
        write!(writer, "{}\t{level}\t{}\t{}", now(), metadata.target(), parts.message)?;
        if !parts.fields.is_empty() {
            let fields = serde_json::Value::Object(parts.fields);
            write!(writer, "\t{fields}")?;
        }
        writeln!(writer)
    }
}
