//! Common code of etcd's command-line tools.
//!
//! Scripts use `etcdctl` and `etcdutl` with Go's option syntax and parse their output. Both tools parse
//! options ([`with_go_syntax`]), print numbers, times and texts ([`go`]), show the progress of long commands
//! ([`Progress`]), and report errors ([`Failure`]) in the same way.
//!
//! ```
//! use clap::Parser;
//! use etcd_cli::{CommandLineError, with_go_syntax, go};
//!
//! #[derive(Parser)]
//! struct Options {
//!     #[arg(long)]
//!     force: bool,
//! }
//!
//! let command = with_go_syntax(<Options as clap::CommandFactory>::command());
//! let matches = command.clone().try_get_matches_from(["tool", "--force=false"]).expect("Go accepts this syntax");
//! assert_eq!(matches.get_one("force"), Some(&false));
//!
//! let error = command.try_get_matches_from(["tool", "--fast"]).expect_err("the option does not exist");
//! let CommandLineError::Invalid(failure) = CommandLineError::from_clap("tool", &error) else { panic!("there is no help") };
//! assert_eq!(failure.text.as_deref(), Some("unknown flag: --fast"));
//! assert_eq!(go::size(20_480), "20 kB");
//! ```

mod command_line_error;
mod failure;
mod options;
mod progress;
pub mod screen;
pub mod table;
mod word_order;

pub use command_line_error::{CommandLineError, parse_words};
pub use etcd_go_syntax as go;
pub use failure::{Code, Failure, chain};
pub use options::{Suggested, with_go_syntax, with_simple_flags};
pub use progress::Progress;
