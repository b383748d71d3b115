//! Environment variables with options.

use clap::parser::ValueSource;
use clap::{Arg, ArgMatches, Command};
use etcd_cli::CommandLineError;

/// Variables that are not options. In etcdctl 3.5 and older, `ETCDCTL_API` selected one of two programs.
const OTHERS: [&str; 3] = ["ETCDCTL_API", "ETCDCTL_WATCH_KEY", "ETCDCTL_WATCH_RANGE_END"];

/// Uses the variables as defaults of their options. An empty variable is ignored.
///
/// As in etcdctl, only options that a command shares with others have variables: those of all commands, and
/// `--cluster` of `endpoint`.
pub(super) fn apply(command: Command, environment: &[(String, String)]) -> Result<Command, CommandLineError> {
    if value_of(environment, "ETCDCTL_API").is_some_and(|version| version != "3") {
        return Err(CommandLineError::invalid("ETCDCTL_API must be 3 or unset: the v2 API is not supported"));
    }
    Ok(with_defaults(command, environment))
}

fn with_defaults(command: Command, environment: &[(String, String)]) -> Command {
    let with_default = |arg: Arg| {
        let value =
            arg.get_long().filter(|_| arg.is_global_set()).and_then(|name| of_option(environment, name));
        match value {
            // The help text must not contain a password.
            Some(value) => arg.default_value(value.to_owned()).hide_default_value(true),
            None => arg,
        }
    };
    command.mut_args(with_default).mut_subcommands(|command| with_defaults(command, environment))
}

/// Returns the options of the chosen command that have variables, and the matches that contain all of them.
fn chosen(mut matches: &ArgMatches) -> (Vec<Arg>, &ArgMatches) {
    let mut command = super::definition();
    let mut options = Vec::new();
    loop {
        options.extend(command.get_arguments().filter(|arg| arg.is_global_set()).cloned());
        let Some((name, inner)) = matches.subcommand() else { return (options, matches) };
        let Some(next) = command.find_subcommand(name).cloned() else { return (options, matches) };
        (command, matches) = (next, inner);
    }
}

/// Rejects an option that is also set as a variable, as etcdctl does. Prints a warning for unknown variables.
pub(super) fn check_conflicts(
    matches: &ArgMatches,
    environment: &[(String, String)],
) -> Result<(), CommandLineError> {
    let (options, matches) = chosen(matches);
    let names: Vec<&str> = options.iter().filter_map(Arg::get_long).collect();
    for (name, _) in
        environment.iter().filter(|(name, value)| name.starts_with("ETCDCTL_") && !value.is_empty())
    {
        let option = names.iter().find(|option| variable(option) == *name);
        let is_given =
            |option: &&str| matches.value_source(&option.replace('-', "_")) == Some(ValueSource::CommandLine);
        if option.is_some_and(is_given) {
            return Err(CommandLineError::invalid(format!(
                "conflicting environment variable {name} is shadowed by corresponding command-line flag (either unset \
                 environment variable or disable flag)"
            )));
        }
        if option.is_none() && !OTHERS.contains(&name.as_str()) {
            etcd_cli::screen::warn(format_args!("warning: unrecognized environment variable {name}"));
        }
    }
    Ok(())
}

/// The options with secret values.
const SECRETS: [&str; 3] = ["password", "user", "auth_jwt_token"];

/// Prints all options as variables on standard error if `--debug` is set.
pub(super) fn debug(matches: &ArgMatches) {
    if matches.get_one::<bool>("debug") != Some(&true) {
        return;
    }
    let (options, matches) = chosen(matches);
    for arg in options {
        let (id, name) = (arg.get_id().as_str(), arg.get_long().unwrap_or_default());
        let values: Vec<_> =
            matches.get_raw(id).into_iter().flatten().map(|value| value.to_string_lossy()).collect();
        let value = values.join(",");
        let value = if SECRETS.contains(&id) && !value.is_empty() { "***" } else { &value };
        etcd_cli::screen::warn(format_args!("{}={value}", variable(name)));
    }
}

/// Returns the name of an option's variable, such as `ETCDCTL_DIAL_TIMEOUT` for `dial-timeout`.
fn variable(option: &str) -> String {
    format!("ETCDCTL_{}", option.to_ascii_uppercase().replace('-', "_"))
}

fn of_option<'a>(environment: &'a [(String, String)], option: &str) -> Option<&'a str> {
    value_of(environment, &variable(option))
}

fn value_of<'a>(environment: &'a [(String, String)], name: &str) -> Option<&'a str> {
    let found = environment.iter().find(|(known, _)| known == name);
    found.map(|(_, value)| value.as_str()).filter(|value| !value.is_empty())
}
