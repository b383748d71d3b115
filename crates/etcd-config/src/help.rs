//! The texts for `--help` and `--version`.

use std::fmt::Write as _;

use crate::flags::{Kind, SECTIONS};
use crate::support::UNSUPPORTED;

/// Printed after an error in the arguments.
pub const USAGE: &str = "Usage:

  etcd [flags]
    Run a member.

  etcd --config-file <path>
    Run a member with the configuration from a YAML or JSON file.

  etcd config check [flags]
    Check the configuration without starting a member, and print all values with their sources.

  etcd gateway start [flags]
    Forward TCP connections to the members of a cluster.

  etcd grpc-proxy start [flags]
    Answer the calls of clients, and share watches and reads between them.

  etcd --version
    Print the version.

  etcd -h | --help
    Print all flags.
";

/// Returns the help: all flags by section, with their defaults.
pub fn help() -> String {
    let mut text = String::from(USAGE);
    text.push_str(
        "\nEvery flag can also be set by an environment variable (--initial-cluster is ETCD_INITIAL_CLUSTER) and by a key in the\n\
         configuration file. Setting both the flag and the variable is an error.\n\
         Durations have the format 100ms or 1h30m; numbers in the file are nanoseconds.\n",
    );
    for section in SECTIONS {
        let _ = write!(text, "\n{}:\n", section.title);
        for flag in section.flags {
            let default =
                if flag.kind == Kind::Ignored { String::new() } else { format!(" '{}'", flag.default) };
            let missing = UNSUPPORTED.iter().any(|(name, _)| *name == flag.name);
            let note = if missing { " Not supported." } else { "" };
            let _ = writeln!(text, "  --{}{default}\n    {}{note}", flag.name, flag.help);
        }
    }
    text
}

/// The values for `--version`.
#[derive(Debug, Clone, Copy)]
pub struct Versions<'a> {
    /// The API level, as clients see it: `3.7.0`.
    pub etcd: &'a str,
    /// The version of this program.
    pub own: &'a str,
    /// The commit from which it was built.
    pub commit: &'a str,
    /// The compiler: `rustc 1.95.0`.
    pub compiler: &'a str,
    /// Operating system and processor: `linux/x86_64`.
    pub platform: &'a str,
}

/// Returns the text for `--version`. Scripts look for its first line.
pub fn version(versions: Versions<'_>) -> String {
    format!(
        "etcd Version: {}\netcd-rs Version: {}\nGit SHA: {}\nRust Version: {}\nRust OS/Arch: {}\n",
        versions.etcd, versions.own, versions.commit, versions.compiler, versions.platform
    )
}
