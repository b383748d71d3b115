//! Creates a configuration from arguments, environment and file.

use std::ffi::OsString;
use std::path::Path;
use std::{fmt, fs, io};

use etcd_go_syntax::Quoted;

use crate::argv::{self, CommandLine};
use crate::config::Config;
use crate::env::{self, Environment};
use crate::flags::{FlagSpec, Kind};
use crate::inspect::Source;
use crate::layers::Layers;
use crate::notice::Notice;
use crate::{derive, file, help, rules, support};

/// Maximum size of the configuration file, in bytes.
const MAX_FILE_BYTES: u64 = 1024 * 1024;

/// The requested action of the program.
#[derive(Debug)]
pub enum Invocation {
    /// Log the notices and run a member.
    Run(Box<Config>, Vec<Notice>),
    /// Print this text and exit with 0.
    PrintHelp(String),
    /// Print the version ([`help::version`]) and exit with 0.
    PrintVersion,
}

/// The reason why there is no configuration.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Failure {
    /// All errors, never empty. The first one is the one that etcd would report.
    pub errors: Vec<String>,
    /// The exit code of the process: 2 if the arguments cannot be parsed, otherwise 1.
    pub exit_code: u8,
    /// Whether to print [`help::USAGE`] after the errors.
    pub usage: bool,
}

impl Failure {
    fn usage(errors: Vec<String>) -> Self {
        Self { errors, exit_code: 2, usage: true }
    }

    fn plain(errors: Vec<String>) -> Self {
        Self { errors, exit_code: 1, usage: false }
    }
}

impl fmt::Display for Failure {
    /// Writes one error per line.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.errors.join("\n"))
    }
}

impl std::error::Error for Failure {}

/// Parses arguments (without the program's name), environment variables, and the configuration file if there
/// is one.
///
/// With a configuration file, all other settings are ignored. Otherwise a flag must not be set both as an
/// argument and as a variable.
///
/// # Errors
/// All errors that can be found.
pub fn parse(
    argv: impl IntoIterator<Item = OsString>,
    env: impl IntoIterator<Item = (OsString, OsString)>,
) -> Result<Invocation, Failure> {
    parse_with(argv, env, read_file)
}

/// Like [`parse`], but reads the configuration file with `read_file`.
///
/// # Errors
/// See [`parse`].
pub fn parse_with(
    argv: impl IntoIterator<Item = OsString>,
    env: impl IntoIterator<Item = (OsString, OsString)>,
    read_file: impl FnOnce(&Path) -> io::Result<String>,
) -> Result<Invocation, Failure> {
    match gather(argv, env, read_file, false)? {
        Gathered::Answer(invocation) => Ok(invocation),
        Gathered::Values(values) => {
            let Checked { config, notices, errors } = finish(values)?;
            if !errors.is_empty() {
                return Err(Failure::plain(errors));
            }
            Ok(Invocation::Run(config, notices))
        }
    }
}

/// The result of reading all sources.
pub(crate) enum Gathered {
    /// The arguments only request a text, such as the help.
    Answer(Invocation),
    /// The values of a member.
    Values(Values),
}

/// Values that were only checked separately.
pub(crate) struct Values {
    pub(crate) layers: Layers,
    errors: Vec<String>,
    notices: Vec<Notice>,
    from_file: bool,
    /// Whether arguments have invalid values. The exit code is different then.
    pub(crate) has_bad_arguments: bool,
}

/// Reads the arguments, the environment and the configuration file. If `goes_on` is set, invalid arguments are collected.
/// Otherwise, they are returned as an error.
pub(crate) fn gather(
    argv: impl IntoIterator<Item = OsString>,
    env: impl IntoIterator<Item = (OsString, OsString)>,
    read_file: impl FnOnce(&Path) -> io::Result<String>,
    goes_on: bool,
) -> Result<Gathered, Failure> {
    let line = argv::parse(argv.into_iter()).map_err(|error| Failure::usage(vec![error]))?;
    let mut layers = Layers::new();
    let bad_arguments = layers.push_texts(Source::Argument, &line.values, describe_argument);
    if !bad_arguments.is_empty() && !goes_on {
        return Err(Failure::usage(bad_arguments));
    }
    if line.help {
        return Ok(Gathered::Answer(Invocation::PrintHelp(help::help())));
    }
    if let Some(word) = &line.positional {
        return Err(Failure::plain(vec![refuse_word(word)]));
    }
    if last(&line, "version").is_some_and(|value| etcd_go_syntax::parse_bool(value) == Ok(true)) {
        return Ok(Gathered::Answer(Invocation::PrintVersion));
    }
    let environment = env::parse(env.into_iter());
    let mut values = match config_file(&line, &environment) {
        Some(path) => from_file(&path, read_file)?,
        None => from_environment(&line, environment, layers),
    };
    values.has_bad_arguments = !bad_arguments.is_empty();
    values.errors.splice(..0, bad_arguments);
    Ok(Gathered::Values(values))
}

fn from_file(path: &str, read_file: impl FnOnce(&Path) -> io::Result<String>) -> Result<Values, Failure> {
    let text = read_file(Path::new(path)).map_err(|error| {
        Failure::plain(vec![format!("could not read the configuration file {}: {error}", Quoted(path))])
    })?;
    let file = file::parse(&text).map_err(|error| {
        Failure::plain(vec![format!("could not parse the configuration file {}: {error}", Quoted(path))])
    })?;
    let mut notices = vec![Notice::File { path: path.to_owned() }];
    notices.extend(file.unknown.into_iter().map(|key| Notice::KeyUnknown { key }));
    let mut layers = Layers::new();
    layers.push_values(Source::File(path.to_owned()), file.values);
    layers.warnings = file.warnings;
    layers.late = file.late.into_iter().map(|(flag, text)| (flag.name, text)).collect();
    layers.explicit.extend(layers.late.iter().map(|(name, _)| *name));
    Ok(Values { layers, errors: file.errors, notices, from_file: true, has_bad_arguments: false })
}

fn from_environment(line: &CommandLine, environment: Environment, arguments: Layers) -> Values {
    let conflicts = environment.values.iter().filter(|(flag, _)| arguments.explicit.contains(flag.name));
    let mut errors: Vec<String> =
        conflicts.filter_map(|(flag, _)| flag.variable()).map(describe_conflict).collect();
    errors.extend(environment.errors);
    let used = environment.values.iter().filter_map(|(flag, value)| {
        let value = if flag.secret { "***" } else { value };
        Some(Notice::VariableUsed { name: flag.variable()?, value: value.to_owned() })
    });
    let notices = used.chain(environment.notices).collect();
    let mut layers = Layers::new();
    layers.warnings.clone_from(&line.warnings);
    errors.extend(layers.push_texts(Source::Variable, &environment.values, describe_variable));
    // Parsed again, because arguments override the environment. Their errors were reported before.
    layers.push_texts(Source::Argument, &line.values, describe_argument);
    Values { layers, errors, notices, from_file: false, has_bad_arguments: false }
}

/// A checked configuration. It can only be used if there are no errors.
pub(crate) struct Checked {
    pub(crate) config: Box<Config>,
    pub(crate) notices: Vec<Notice>,
    pub(crate) errors: Vec<String>,
}

/// Combines all values and checks them together.
pub(crate) fn finish(values: Values) -> Result<Checked, Failure> {
    let Values { mut layers, mut errors, mut notices, from_file, .. } = values;
    support::ignore_removed(&mut layers);
    let (conflicts, renamed) = layers.rename();
    notices.extend(layers.warnings.drain(..).map(Notice::Warning));
    errors.extend(conflicts);
    let mut config = layers.extract().map_err(|error| Failure::plain(vec![error.to_string()]))?;
    derive::before_rules(&mut config, from_file);
    errors.extend(rules::check(&config, layers.late()));
    let late = |flag: &str| layers.late().iter().any(|(name, _)| *name == flag);
    errors.extend(support::unsupported(&config, |flag| layers.differs(flag) && !late(flag)));
    let without_effect = support::without_effect(|flag| config.is_set(flag), |flag| layers.differs(flag));
    notices.extend(renamed.into_iter().chain(without_effect).map(Notice::Warning));
    notices.extend(derive::after_rules(&mut config));
    Ok(Checked { config: Box::new(config), notices, errors })
}

/// Returns the path of the configuration file, from the arguments or from the environment.
fn config_file(line: &CommandLine, environment: &Environment) -> Option<String> {
    let variable = || {
        let found = environment.values.iter().find(|(flag, _)| flag.name == "config-file");
        found.map(|(_, path)| path.as_str())
    };
    last(line, "config-file").filter(|path| !path.is_empty()).or_else(variable).map(str::to_owned)
}

fn last<'a>(line: &'a CommandLine, name: &str) -> Option<&'a str> {
    line.values.iter().rev().find(|(flag, _)| flag.name == name).map(|(_, text)| text.as_str())
}

fn describe_argument(flag: &FlagSpec, text: &str, reason: &str) -> String {
    match flag.kind {
        Kind::Bool => format!("invalid boolean value {} for -{}: {reason}", Quoted(text), flag.name),
        Kind::Choice(words) => format!(
            "invalid value {} for flag -{}: {reason} (want one of: {})",
            Quoted(text),
            flag.name,
            words.join(", ")
        ),
        _ => format!("invalid value {} for flag -{}: {reason}", Quoted(text), flag.name),
    }
}

fn describe_variable(flag: &FlagSpec, text: &str, reason: &str) -> String {
    format!("invalid value {} for {}: {reason}", Quoted(text), flag.variable().unwrap_or_default())
}

fn describe_conflict(variable: String) -> String {
    format!(
        "conflicting environment variable {} is shadowed by corresponding command-line flag (either unset \
         environment variable or disable flag)",
        Quoted(&variable)
    )
}

fn refuse_word(word: &str) -> String {
    match word {
        "config" => "'etcd config' needs a command: 'etcd config check' checks a configuration".to_owned(),
        "gateway" | "grpc-proxy" => format!("'{word}' must be the first argument: 'etcd {word} start'"),
        _ => format!("error verifying flags, '{word}' is not a valid flag. See 'etcd --help'."),
    }
}

pub(crate) fn read_file(path: &Path) -> io::Result<String> {
    use io::Read as _;
    let mut bytes = Vec::new();
    let read = fs::File::open(path)?.take(MAX_FILE_BYTES + 1).read_to_end(&mut bytes)?;
    if u64::try_from(read).unwrap_or(u64::MAX) > MAX_FILE_BYTES {
        return Err(io::Error::new(io::ErrorKind::FileTooLarge, "it is larger than 1 MiB"));
    }
    file::decode(bytes)
        .ok_or_else(|| io::Error::new(io::ErrorKind::InvalidData, "it is neither UTF-8 nor UTF-16"))
}
