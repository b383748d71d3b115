//! etcd's command-line client: the commands, options, output and exit codes of etcdctl 3.7, for etcd 3.4 and
//! later.
//!
//! The binary calls [`run`]. [`output`] prints responses in the five formats of etcdctl, and can also be used
//! separately. The client is the crate [`etcd_clientv3`].
//!
//! # Invariants
//! - The standard output is that of Go's etcdctl, except for ids and times, because scripts parse it.
//! - A request whose result is not known is only sent again if executing it twice is harmless.
//!
//! ```no_run
//! # async fn example() {
//! let code = etcdctl::run(["etcdctl", "get", "greeting"].map(Into::into), std::env::vars_os()).await;
//! assert_eq!(code, 0);
//! # }
//! ```

mod cli;
mod commands;
mod context;
mod failure;
mod metrics;
pub mod output;
mod questions;

use std::ffi::OsString;

pub use etcd_cli::{Code, Failure};

use etcd_cli::{CommandLineError, screen};

/// Runs a command line and returns the exit code. `environment` has the environment variables of the process.
pub async fn run(
    arguments: impl IntoIterator<Item = OsString>,
    environment: impl IntoIterator<Item = (OsString, OsString)>,
) -> u8 {
    // Variables that are not valid text are ignored. Options are always text.
    let environment: Vec<(String, String)> = environment
        .into_iter()
        .filter_map(|(name, value)| Some((name.into_string().ok()?, value.into_string().ok()?)))
        .collect();
    let outcome = match cli::parse(arguments, &environment) {
        Ok(cli) => commands::run(cli).await,
        Err(CommandLineError::Help(text)) => screen::print(text.as_bytes()),
        Err(CommandLineError::Invalid(failure)) => Err(failure),
    };
    let Err(failure) = outcome else { return 0 };
    screen::report(&failure)
}
