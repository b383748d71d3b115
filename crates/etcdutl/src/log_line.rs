//! The log lines of Go's etcdutl that scripts wait for.

use etcd_cli::screen;
use serde_json::Value;

/// Prints a message and its fields on standard error, as in the last two columns of Go's log.
pub(crate) fn print(message: &str, fields: &[(&str, Value)]) {
    let fields: Vec<String> = fields.iter().map(|(name, value)| format!("\"{name}\": {value}")).collect();
    screen::warn(format_args!("{message}\t{{{}}}", fields.join(", ")));
}
