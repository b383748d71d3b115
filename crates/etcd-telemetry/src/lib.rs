//! Logs, traces and profiles of a process, in the formats of etcd.
//!
//! - [`logging`] installs the subscriber for `tracing`: JSON or console lines, files with rotation, the journal.
//! - [`traces`] sends a span for each gRPC call to an OpenTelemetry collector.
//! - [`profiles`] serves CPU profiles for `go tool pprof`, and heap profiles with the feature `heap-profiles`.
//!
//! Metrics are in `etcd-metrics`, which the lowest crates can import.

mod causes;
mod command_line;
pub mod logging;
pub mod profiles;
pub mod traces;

pub use causes::with_causes;
pub use command_line::command_line;
