//! Parses and prints durations, numbers, booleans and quoted texts like Go.
//!
//! etcd's flags, messages and output use Go's syntax, and scripts depend on it. Errors have Go's texts. This crate
//! has no dependencies, so every other crate may import it.
//!
//! ```
//! use etcd_go_syntax::{duration, parse_duration, quote};
//!
//! assert_eq!(duration(parse_duration("90s")?), "1m30s");
//! assert_eq!(quote(b"a\xff"), r#""a\xff""#);
//! # Ok::<(), String>(())
//! ```

mod numbers;
mod quote;
mod time;

pub use numbers::{OUT_OF_RANGE, parse_bool, parse_int, parse_uint, size};
pub use quote::{Quoted, QuotedList, quote, unquote};
pub use time::{duration, parse_duration};

#[cfg(test)]
mod tests;
