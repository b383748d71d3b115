//! The result of a command line that runs no command.

use std::ffi::OsString;

use clap::error::{ContextKind, ErrorKind};
use clap::{ArgMatches, Command};

use crate::word_order::move_commands_first;
use crate::{Code, Failure};

/// The reason why no command is run.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum CommandLineError {
    /// The user has requested help. Contains the text.
    Help(String),
    /// The command line is invalid.
    Invalid(Failure),
}

/// Parses a command line, whose first word is the program. Options can stand before their command; `arguments` is
/// reordered then. Without a valid subcommand, a group such as `snapshot` prints its help, and this is not an
/// error. `arguments` is then replaced by the words that request this help.
///
/// # Errors
/// If the command line is invalid or requests help.
pub fn parse_words(command: Command, arguments: &mut Vec<OsString>) -> Result<ArgMatches, clap::Error> {
    move_commands_first(&command, arguments);
    let parsed = command.clone().try_get_matches_from(&*arguments);
    match parsed.as_ref().err().and_then(group) {
        Some(group) => {
            *arguments = group;
            arguments.push("--help".into());
            command.try_get_matches_from(&*arguments)
        }
        None => parsed,
    }
}

/// Returns the program and the name of the group, if the error is an unknown command of a group.
fn group(error: &clap::Error) -> Option<Vec<OsString>> {
    if error.kind() != ErrorKind::InvalidSubcommand {
        return None;
    }
    let usage = error.get(ContextKind::Usage)?.to_string();
    let words = usage.trim_start().strip_prefix("Usage:")?.split_whitespace();
    let names = words.take_while(|word| !word.starts_with(['[', '<']));
    let group: Vec<OsString> = names.map(OsString::from).collect();
    (group.len() > 1).then_some(group)
}

impl CommandLineError {
    /// Creates an error with this text.
    pub fn invalid(text: impl std::fmt::Display) -> Self {
        Self::Invalid(Failure::new(Code::Error, text))
    }

    /// Converts an error of clap. If Go's library has the same error, its text is used.
    pub fn from_clap(program: &str, error: &clap::Error) -> Self {
        let context = |kind| error.get(kind).map(ToString::to_string).unwrap_or_default();
        let option = context(ContextKind::InvalidArg);
        let option = option.split([' ', '=', '[']).next().unwrap_or_default().to_owned();
        match error.kind() {
            ErrorKind::DisplayHelp | ErrorKind::DisplayHelpOnMissingArgumentOrSubcommand => {
                Self::Help(format!("{}\n", error.render().to_string().trim_end()))
            }
            ErrorKind::UnknownArgument if option.starts_with("--") => {
                Self::invalid(format!("unknown flag: {option}"))
            }
            ErrorKind::UnknownArgument if option.starts_with('-') => {
                let letter = option.chars().nth(1).unwrap_or_default();
                Self::invalid(format!("unknown shorthand flag: '{letter}' in {option}"))
            }
            ErrorKind::InvalidSubcommand => {
                let name = context(ContextKind::InvalidSubcommand);
                Self::invalid(format!(
                    "unknown command \"{name}\" for \"{program}\"\nRun '{program} --help' for usage."
                ))
            }
            ErrorKind::ValueValidation => {
                let value = crate::go::quote(context(ContextKind::InvalidValue).as_bytes());
                let reason = std::error::Error::source(error).map(ToString::to_string).unwrap_or_default();
                Self::invalid(format!("invalid argument {value} for \"{option}\" flag: {reason}"))
            }
            _ => {
                let text = error.render().to_string();
                Self::invalid(text.trim_start_matches("error: ").trim_end())
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::with_go_syntax;

    #[test]
    fn a_group_prints_its_help_for_an_unknown_command() {
        let group =
            Command::new("snapshot").subcommand(Command::new("save")).subcommand(Command::new("status"));
        let command = with_go_syntax(Command::new("tool").bin_name("tool").subcommand(group));
        for (line, kind) in [
            ("tool snapshot foo", ErrorKind::DisplayHelp),
            ("tool snapshot s", ErrorKind::DisplayHelp),
            ("tool snapshot", ErrorKind::DisplayHelpOnMissingArgumentOrSubcommand),
            ("tool foo", ErrorKind::InvalidSubcommand),
            ("tool snapshot --foo", ErrorKind::UnknownArgument),
        ] {
            let mut words = line.split(' ').map(OsString::from).collect();
            let error = parse_words(command.clone(), &mut words).unwrap_err();
            assert_eq!(error.kind(), kind, "{line}: {error}");
            if kind == ErrorKind::DisplayHelp {
                assert!(error.to_string().contains("status"), "{error}");
                assert_eq!(words, ["tool", "snapshot", "--help"]);
            }
        }
    }
}
