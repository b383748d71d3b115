//! etcd's flags, environment variables and YAML file, combined into one validated [`Config`].
//!
//! - One table ([`flags`]) has every flag of etcd 3.4 to 3.7, with its name, its `ETCD_…` variable and its
//!   key in the file. Command line, environment, file and help use this table.
//! - All errors are reported at once, with etcd's texts. The first one is the one that etcd would report.
//! - If a flag is set whose feature is not available yet, the start fails with a one-line message. No flag
//!   is silently ignored.
//! - Debug output, notices and messages never contain secrets.
//! - [`inspect`] returns all values with their sources, and all errors.
//!
//! This crate reads no clock and no environment: the caller passes arguments and variables. The only file
//! that it may read is the configuration file ([`parse_with`] can replace even that). It does not access data
//! directories, bind ports or resolve names.
//!
//! ```
//! use etcd_config::{Invocation, parse};
//!
//! let failure = parse(["--election-timeout=soon".into()], []).unwrap_err();
//! assert_eq!(failure.to_string(), "invalid value \"soon\" for flag -election-timeout: parse error");
//! assert_eq!(failure.exit_code, 2);
//!
//! let Invocation::Run(config, _) = parse(["--name=infra0".into()], [])? else { unreachable!() };
//! assert_eq!(config.data_dir.to_str(), Some("infra0.etcd"));
//! # Ok::<(), etcd_config::Failure>(())
//! ```

mod argv;
mod compaction;
mod config;
mod derive;
mod duration;
mod env;
mod file;
pub mod flags;
mod gates;
pub mod help;
mod inspect;
mod layers;
mod listeners;
mod notice;
mod parse;
mod rules;
mod support;
#[cfg(test)]
mod tests;
mod value;
mod yaml;

pub use compaction::AutoCompaction;
pub use config::{
    Autopilot, ClientTls, ClusterState, Config, Discovery, LogFormat, LogLevel, PeerTls, Secret, Tracing,
    V2Proxy,
};
pub use duration::{parse as parse_duration, show as show_duration};
pub use inspect::{Inspection, Setting, Source, inspect, inspect_with};
pub use notice::Notice;
pub use parse::{Failure, Invocation, parse, parse_with};
