//! Parses the command line: converts Go's flag syntax for clap.

use std::ffi::OsString;
use std::sync::LazyLock;

use clap::builder::OsStringValueParser;
use clap::error::{ContextKind, ContextValue, ErrorKind};
use clap::{Arg, ArgAction, Command};

use crate::flags::{self, FlagSpec, Kind};

/// Built only once, because in debug builds clap checks the whole table whenever it is built.
static COMMAND: LazyLock<Command> = LazyLock::new(|| {
    let mut command = command();
    command.build();
    command
});

/// The parsed command line.
#[derive(Debug, Default)]
pub(crate) struct CommandLine {
    /// Flags with their values. If a flag is repeated, the last value counts.
    pub(crate) values: Vec<(&'static FlagSpec, String)>,
    /// Probable errors.
    pub(crate) warnings: Vec<String>,
    /// Whether there is a `-h` or `--help`.
    pub(crate) help: bool,
    /// The first argument that is not a flag.
    pub(crate) positional: Option<String>,
}

/// Parses the arguments after the program's name.
///
/// The rules are Go's: flags begin with one or two dashes. `--flag value` and `--flag=value` are equal,
/// except that boolean flags only accept the second form. The first argument that is not a flag ends the
/// flags.
pub(crate) fn parse(arguments: impl Iterator<Item = OsString>) -> Result<CommandLine, String> {
    let tokens = tokenize(arguments)?;
    let matches = COMMAND.clone().try_get_matches_from(tokens.flags).map_err(|error| explain(&error))?;
    let mut values = Vec::new();
    for flag in flags::all() {
        let indices = matches.indices_of(flag.name).into_iter().flatten();
        let texts = matches.get_many::<OsString>(flag.name).into_iter().flatten();
        for (index, text) in indices.zip(texts) {
            let text =
                text.to_str().ok_or_else(|| format!("the value of --{} is not valid UTF-8", flag.name))?;
            values.push((index, flag, text.to_owned()));
        }
    }
    values.sort_by_key(|(index, ..)| *index);
    let mut line = CommandLine { help: tokens.help, positional: tokens.positional, ..CommandLine::default() };
    for (_, flag, text) in values {
        line.push(flag, text);
    }
    Ok(line)
}

impl CommandLine {
    /// Adds a value. As in etcd, repeated feature gates add up, and an empty list of URLs changes nothing.
    fn push(&mut self, flag: &'static FlagSpec, text: String) {
        if let Some((_, earlier)) = self.values.iter_mut().rfind(|(known, _)| known.name == flag.name) {
            if flag.name == "feature-gates" {
                *earlier = format!("{earlier},{text}");
                return;
            }
            if flag.kind == Kind::Urls && text.is_empty() {
                return;
            }
            if *earlier != text {
                self.warnings
                    .push(format!("--{} is given with different values; the last one counts", flag.name));
            }
        }
        self.values.push((flag, text));
    }
}

/// Returns the table as a clap command. Every flag has its value after `=`.
pub(crate) fn command() -> Command {
    let arguments = flags::all().map(|flag| {
        Arg::new(flag.name)
            .long(flag.name)
            .num_args(1)
            .require_equals(true)
            .value_parser(OsStringValueParser::new())
            .action(ArgAction::Append)
    });
    Command::new("etcd")
        .no_binary_name(true)
        .disable_help_flag(true)
        .disable_version_flag(true)
        .args(arguments)
}

#[derive(Default)]
struct Tokens {
    flags: Vec<OsString>,
    help: bool,
    positional: Option<String>,
}

/// Converts flags from Go's syntax to `--flag=value`.
fn tokenize(mut arguments: impl Iterator<Item = OsString>) -> Result<Tokens, String> {
    let mut tokens = Tokens::default();
    while let Some(argument) = arguments.next() {
        let text = argument.to_string_lossy();
        let Some(body) = text.strip_prefix('-').filter(|body| !body.is_empty()) else {
            tokens.positional = Some(text.into_owned());
            break;
        };
        let body = body.strip_prefix('-').unwrap_or(body);
        if body.is_empty() {
            tokens.positional = arguments.next().map(|word| word.to_string_lossy().into_owned());
            break;
        }
        if body.starts_with(['-', '=']) {
            return Err(format!("bad flag syntax: {text}"));
        }
        let name = body.split('=').next().unwrap_or_default();
        if name == "help" || name == "h" {
            tokens.help = true;
            break;
        }
        let Some(flag) = flags::by_name(name) else {
            // clap reports this flag, and suggests a similar one. All further arguments are irrelevant then.
            tokens.flags.push(OsString::from(format!("--{name}=")));
            break;
        };
        let dashes = text.len() - body.len();
        let mut token = OsString::from("--");
        if body.contains('=') {
            token.push(skip_bytes(&argument, dashes));
        } else if flag.is_switch() {
            token.push(format!("{name}=true"));
        } else {
            let value = arguments.next().ok_or_else(|| format!("flag needs an argument: -{name}"))?;
            token.push(format!("{name}="));
            token.push(value);
        }
        tokens.flags.push(token);
    }
    Ok(tokens)
}

/// Returns the argument without its first `count` bytes, the dashes. If it is not valid Unicode, the error
/// message shows replacement characters.
fn skip_bytes(argument: &OsString, count: usize) -> OsString {
    use std::os::unix::ffi::{OsStrExt as _, OsStringExt as _};
    OsString::from_vec(argument.as_bytes()[count..].to_vec())
}

fn explain(error: &clap::Error) -> String {
    let text = |kind| match error.get(kind) {
        Some(ContextValue::String(text)) => Some(text.clone()),
        Some(ContextValue::Strings(texts)) => texts.first().cloned(),
        _ => None,
    };
    match error.kind() {
        ErrorKind::UnknownArgument => {
            let name = text(ContextKind::InvalidArg).unwrap_or_default();
            let hint = text(ContextKind::SuggestedArg).map(|flag| format!(" (did you mean {flag}?)"));
            format!(
                "flag provided but not defined: -{}{}",
                name.trim_start_matches('-').trim_end_matches('='),
                hint.unwrap_or_default()
            )
        }
        _ => error.to_string().lines().next().unwrap_or_default().trim_start_matches("error: ").to_owned(),
    }
}
