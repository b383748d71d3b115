//! Durations in Go's syntax: `100ms`, `1h2m3.5s`.

use std::time::Duration;

pub use etcd_go_syntax::duration as show;

/// Parses a duration. Returns `None` if the text is invalid, negative, or longer than 292 years (Go's limit).
pub fn parse(text: &str) -> Option<Duration> {
    etcd_go_syntax::parse_duration(text).ok()
}

/// Returns whether a text is a valid duration below zero.
pub(crate) fn is_negative(text: &str) -> bool {
    let unsigned = text.strip_prefix('-').filter(|text| !text.starts_with('+'));
    unsigned.and_then(parse).is_some_and(|duration| !duration.is_zero())
}
