//! The format of the tool `pprof`: a compressed message of Protocol Buffers.
//!
//! The crate `pprof` can write it, but only with another version of prost and a protobuf compiler.
//!
//! # Source
//! google/pprof `proto/profile.proto`. Only the fields that are used here.

use std::collections::HashMap;
use std::io::{self, Write as _};
use std::time::Duration;

use flate2::Compression;
use flate2::write::GzEncoder;
use prost::Message;

/// The type and the unit of a value.
#[derive(Clone, Copy)]
pub(super) struct Unit(pub(super) &'static str, pub(super) &'static str);

/// A place in the code.
#[derive(PartialEq, Eq, Hash)]
pub(super) struct Line {
    pub(super) function: String,
    pub(super) file: String,
    pub(super) number: i64,
}

/// A profile that is being put together.
pub(super) struct Profile {
    message: messages::Profile,
    strings: HashMap<String, i64>,
    /// The ids of functions, by name and file.
    functions: HashMap<(i64, i64), u64>,
    /// The ids of locations, by function and line.
    locations: HashMap<(u64, i64), u64>,
}

impl Profile {
    /// Creates a profile whose samples have these values. A sample is taken once in `period` of `period_unit`.
    pub(super) fn new(values: &[Unit], period_unit: Unit, period: i64) -> Self {
        let message = messages::Profile { period, ..messages::Profile::default() };
        let (strings, functions, locations) = (HashMap::new(), HashMap::new(), HashMap::new());
        let mut profile = Self { message, strings, functions, locations };
        // The first text must be empty.
        profile.text("");
        profile.message.sample_types = values.iter().map(|unit| profile.unit(*unit)).collect();
        profile.message.period_type = Some(profile.unit(period_unit));
        profile
    }

    /// Sets the begin, as the time since 1970, and the duration.
    pub(super) fn set_time(&mut self, begun: Duration, length: Duration) {
        self.message.time_nanos = i64::try_from(begun.as_nanos()).unwrap_or(i64::MAX);
        self.message.duration_nanos = i64::try_from(length.as_nanos()).unwrap_or(i64::MAX);
    }

    /// Adds a stack with its values. The innermost function comes first. Functions of the profiler, which are at the
    /// beginning, are left out: all up to the last one whose name contains one of the texts in `own`.
    pub(super) fn add(&mut self, stack: &[Line], own: &[&str], values: Vec<i64>, thread: &str) {
        /// The maximum number of stack frames that belong to the profiler.
        const MAX_OWN: usize = 16;
        let is_own = |line: &Line| own.iter().any(|text| line.function.contains(text));
        let skipped = stack.iter().take(MAX_OWN).rposition(is_own).map_or(0, |last| last + 1);
        let location_ids = stack[skipped..].iter().map(|line| self.location(line)).collect();
        let labels = vec![messages::Label { key: self.text("thread"), text: self.text(thread) }];
        self.message.samples.push(messages::Sample { location_ids, values, labels });
    }

    /// Returns the content of a file for the tool.
    pub(super) fn compress(self) -> io::Result<Vec<u8>> {
        let mut encoder = GzEncoder::new(Vec::new(), Compression::fast());
        encoder.write_all(&self.message.encode_to_vec())?;
        encoder.finish()
    }

    fn unit(&mut self, Unit(counted, unit): Unit) -> messages::ValueType {
        messages::ValueType { counted: self.text(counted), unit: self.text(unit) }
    }

    /// Returns the position of a text in the table of texts.
    fn text(&mut self, text: &str) -> i64 {
        if let Some(known) = self.strings.get(text) {
            return *known;
        }
        let position = self.message.strings.len() as i64;
        self.message.strings.push(text.to_owned());
        self.strings.insert(text.to_owned(), position);
        position
    }

    fn location(&mut self, line: &Line) -> u64 {
        let (name, file) = (self.text(&line.function), self.text(&line.file));
        let functions = &mut self.message.functions;
        let function_id = *self.functions.entry((name, file)).or_insert_with(|| {
            let id = functions.len() as u64 + 1;
            functions.push(messages::Function { id, name, system_name: name, file });
            id
        });
        let locations = &mut self.message.locations;
        *self.locations.entry((function_id, line.number)).or_insert_with(|| {
            let id = locations.len() as u64 + 1;
            let lines = vec![messages::Line { function_id, number: line.number }];
            locations.push(messages::Location { id, lines });
            id
        })
    }
}

mod messages {
    #[derive(Clone, PartialEq, prost::Message)]
    pub(super) struct Profile {
        #[prost(message, repeated, tag = "1")]
        pub(super) sample_types: Vec<ValueType>,
        #[prost(message, repeated, tag = "2")]
        pub(super) samples: Vec<Sample>,
        #[prost(message, repeated, tag = "4")]
        pub(super) locations: Vec<Location>,
        #[prost(message, repeated, tag = "5")]
        pub(super) functions: Vec<Function>,
        /// Other messages contain positions in this list instead of texts.
        #[prost(string, repeated, tag = "6")]
        pub(super) strings: Vec<String>,
        #[prost(int64, tag = "9")]
        pub(super) time_nanos: i64,
        #[prost(int64, tag = "10")]
        pub(super) duration_nanos: i64,
        #[prost(message, optional, tag = "11")]
        pub(super) period_type: Option<ValueType>,
        #[prost(int64, tag = "12")]
        pub(super) period: i64,
    }

    #[derive(Clone, Copy, PartialEq, prost::Message)]
    pub(super) struct ValueType {
        #[prost(int64, tag = "1")]
        pub(super) counted: i64,
        #[prost(int64, tag = "2")]
        pub(super) unit: i64,
    }

    #[derive(Clone, PartialEq, prost::Message)]
    pub(super) struct Sample {
        #[prost(uint64, repeated, tag = "1")]
        pub(super) location_ids: Vec<u64>,
        #[prost(int64, repeated, tag = "2")]
        pub(super) values: Vec<i64>,
        #[prost(message, repeated, tag = "3")]
        pub(super) labels: Vec<Label>,
    }

    #[derive(Clone, Copy, PartialEq, prost::Message)]
    pub(super) struct Label {
        #[prost(int64, tag = "1")]
        pub(super) key: i64,
        #[prost(int64, tag = "2")]
        pub(super) text: i64,
    }

    #[derive(Clone, PartialEq, prost::Message)]
    pub(super) struct Location {
        #[prost(uint64, tag = "1")]
        pub(super) id: u64,
        #[prost(message, repeated, tag = "4")]
        pub(super) lines: Vec<Line>,
    }

    #[derive(Clone, Copy, PartialEq, prost::Message)]
    pub(super) struct Line {
        #[prost(uint64, tag = "1")]
        pub(super) function_id: u64,
        #[prost(int64, tag = "2")]
        pub(super) number: i64,
    }

    #[derive(Clone, Copy, PartialEq, prost::Message)]
    pub(super) struct Function {
        #[prost(uint64, tag = "1")]
        pub(super) id: u64,
        #[prost(int64, tag = "2")]
        pub(super) name: i64,
        #[prost(int64, tag = "3")]
        pub(super) system_name: i64,
        #[prost(int64, tag = "4")]
        pub(super) file: i64,
    }
}

#[cfg(test)]
mod tests {
    use std::io::Read as _;

    use super::*;

    #[test]
    fn equal_places_are_stored_once() -> io::Result<()> {
        let line = |function: &str, number| Line { function: function.into(), file: "a.rs".into(), number };
        let mut profile = Profile::new(&[Unit("samples", "count")], Unit("cpu", "nanoseconds"), 7);
        let stack = [line("trace", 7), line("profiler::record", 8), line("inner", 1), line("outer", 2)];
        profile.add(&stack, &["profiler::"], vec![3], "raft");
        profile.add(&[line("outer", 2)], &[], vec![4], "wal");
        profile.add(&[line("outer", 5)], &[], vec![5], "wal");

        let mut bytes = Vec::new();
        flate2::read::GzDecoder::new(&*profile.compress()?).read_to_end(&mut bytes)?;
        let found = messages::Profile::decode(&*bytes).map_err(io::Error::other)?;
        assert_eq!(found.strings[0], "", "the first text must be empty");
        let ids: Vec<_> = found.samples.iter().map(|sample| &*sample.location_ids).collect();
        assert_eq!(ids, [&[1, 2][..], &[2], &[3]]);
        let functions: Vec<_> =
            found.functions.iter().map(|one| &*found.strings[one.name as usize]).collect();
        assert_eq!(functions, ["inner", "outer"]);
        let thread = found.samples[0].labels[0];
        assert_eq!(
            (&*found.strings[thread.key as usize], &*found.strings[thread.text as usize]),
            ("thread", "raft")
        );
        Ok(())
    }
}
