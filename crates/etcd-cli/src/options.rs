//! The syntax of options.

use std::any::TypeId;
use std::ffi::OsStr;

use clap::builder::{PossibleValue, StringValueParser, TypedValueParser};
use clap::{Arg, ArgAction, Command, Error};

use crate::go;

/// Makes a command and its subcommands accept the same syntax as Go's library.
///
/// Boolean flags accept `=false`. If an option is repeated, the last one counts. Subcommands can be
/// abbreviated. [`parse_words`](crate::parse_words) also accepts options before their command.
pub fn with_go_syntax(command: Command) -> Command {
    with_values_for_switches(with_simple_flags(command))
}

/// Does the same as [`with_go_syntax`], but boolean flags accept no value. This makes help texts and shell
/// completion simpler.
pub fn with_simple_flags(command: Command) -> Command {
    let has_commands = command.has_subcommands();
    command
        .arg_required_else_help(has_commands)
        .infer_subcommands(true)
        .args_override_self(true)
        .disable_version_flag(true)
        // The word after an option is always its value, even if it begins with a hyphen.
        .mut_args(|arg| {
            let takes_word = !arg.is_positional() && arg.get_action().takes_values();
            if takes_word { arg.allow_hyphen_values(true) } else { arg }
        })
        .mut_subcommands(with_simple_flags)
}

fn with_values_for_switches(command: Command) -> Command {
    let is_switch =
        |arg: &Arg| !arg.is_positional() && arg.get_value_parser().type_id() == TypeId::of::<bool>();
    command
        .mut_args(|arg| if is_switch(&arg) { switch(arg) } else { arg })
        .mut_subcommands(with_values_for_switches)
}

/// Returns a boolean flag. Without a value it means `true`. A value is only accepted after `=`.
fn switch(arg: Arg) -> Arg {
    let default = arg.get_default_values().first().cloned().unwrap_or_else(|| "false".into());
    arg.action(ArgAction::Set)
        .num_args(0..=1)
        .require_equals(true)
        .hide_default_value(default == "false")
        .default_value(default)
        .default_missing_value("true")
        .hide_possible_values(true)
        .value_name("BOOL")
        .value_parser(go::parse_bool)
}

/// Accepts any text. The names are only used for help and shell completion. The command itself rejects other
/// values with its own exit code.
#[derive(Debug, Clone, Copy)]
pub struct Suggested(pub &'static [&'static str]);

impl TypedValueParser for Suggested {
    type Value = String;

    fn parse_ref(&self, command: &Command, arg: Option<&Arg>, value: &OsStr) -> Result<String, Error> {
        StringValueParser::new().parse_ref(command, arg, value)
    }

    fn possible_values(&self) -> Option<Box<dyn Iterator<Item = PossibleValue> + '_>> {
        Some(Box::new(self.0.iter().map(|name| PossibleValue::new(*name))))
    }
}
