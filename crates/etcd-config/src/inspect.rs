//! Returns all values of a configuration with their sources, and all errors.

use std::ffi::OsString;
use std::path::Path;
use std::{fmt, io};

use figment::value::Value;

use crate::config::Config;
use crate::duration;
use crate::flags::{self, FlagSpec, Kind};
use crate::notice::Notice;
use crate::parse::{Checked, Failure, Gathered, Values, finish, gather, read_file};

/// The source of a value.
#[derive(Debug, Clone, PartialEq, Eq)]
#[non_exhaustive]
pub enum Source {
    /// The default of the flag.
    Default,
    /// The command line.
    Argument,
    /// The environment.
    Variable,
    /// The configuration file with this path.
    File(String),
    /// The value is derived from other values.
    Derived,
}

impl fmt::Display for Source {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::Default => "default",
            Self::Argument => "command line",
            Self::Variable => "environment",
            Self::File(path) => path,
            Self::Derived => "derived",
        })
    }
}

/// A value of a configuration.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Setting {
    /// The name of the flag, without dashes.
    pub name: &'static str,
    /// The value in the format of the command line, or `***` for a secret.
    pub value: String,
    /// The source of the value.
    pub source: Source,
}

/// The result of checking a configuration.
#[derive(Debug)]
pub struct Inspection {
    /// The values of all flags, in the order of the help. Deprecated and ignored flags are only included if they are set.
    pub settings: Vec<Setting>,
    /// The resulting configuration. The server would only start if there are no errors.
    pub config: Box<Config>,
    /// Messages that the server would log.
    pub notices: Vec<Notice>,
    /// All errors. etcd would only report the first one.
    pub errors: Vec<String>,
    /// The exit code of the server with these errors.
    pub exit_code: u8,
}

/// Checks a configuration. It is read from the same sources as by [`parse`](crate::parse). Returns `None` if the arguments
/// request the help or the version.
///
/// # Errors
/// If a source cannot be read at all.
pub fn inspect(
    argv: impl IntoIterator<Item = OsString>,
    env: impl IntoIterator<Item = (OsString, OsString)>,
) -> Result<Option<Inspection>, Failure> {
    inspect_with(argv, env, read_file)
}

/// Like [`inspect`], but reads the configuration file with `read_file`.
///
/// # Errors
/// See [`inspect`].
pub fn inspect_with(
    argv: impl IntoIterator<Item = OsString>,
    env: impl IntoIterator<Item = (OsString, OsString)>,
    read_file: impl FnOnce(&Path) -> io::Result<String>,
) -> Result<Option<Inspection>, Failure> {
    let Gathered::Values(values) = gather(argv, env, read_file, true)? else { return Ok(None) };
    let mut settings = Vec::new();
    for section in flags::SECTIONS {
        let is_current = !matches!(section.title, "General" | "Deprecated" | "Ignored")
            && !section.title.starts_with("v2 proxy");
        let all = section.flags.iter().filter_map(|flag| setting(flag, &values));
        settings.extend(all.filter(|setting| is_current || setting.source != Source::Default));
    }
    let exit_code = if values.has_bad_arguments { 2 } else { 1 };
    let Checked { config, notices, errors } = finish(values)?;
    show_derived(&config, &mut settings);
    // With an autopilot, the token admits new members.
    let is_secret =
        |setting: &&mut Setting| config.has_autopilot() && setting.name == "initial-cluster-token";
    for setting in settings.iter_mut().filter(is_secret) {
        "***".clone_into(&mut setting.value);
    }
    let exit_code = if errors.is_empty() { 0 } else { exit_code };
    Ok(Some(Inspection { settings, config, notices, errors, exit_code }))
}

impl Inspection {
    /// Derives the default addresses like the server, see [`Config::update_default_cluster_from_name`].
    pub fn complete(&mut self, default_host: Option<&str>) {
        self.config.update_default_cluster_from_name(default_host);
        show_derived(&self.config, &mut self.settings);
    }
}

fn setting(flag: &FlagSpec, values: &Values) -> Option<Setting> {
    let (value, source) = values.layers.find(flag.name)?;
    let text = text(flag, value);
    let value = if flag.secret && !text.is_empty() { "***".to_owned() } else { text };
    Some(Setting { name: flag.name, value, source: source.clone() })
}

/// Formats a value like on the command line.
fn text(flag: &FlagSpec, value: &Value) -> String {
    match value {
        Value::String(_, text) => text.clone(),
        Value::Char(_, letter) => letter.to_string(),
        Value::Bool(_, value) => value.to_string(),
        Value::Num(_, number) if flag.kind == Kind::Duration => {
            let nanos = number.to_u128().and_then(|nanos| u64::try_from(nanos).ok()).unwrap_or_default();
            duration::show(std::time::Duration::from_nanos(nanos))
        }
        Value::Num(_, number) => match (number.to_i128(), number.to_u128()) {
            (Some(number), _) => number.to_string(),
            (None, number) => number.unwrap_or_default().to_string(),
        },
        Value::Array(_, items) => items.iter().map(|item| text(flag, item)).collect::<Vec<_>>().join(","),
        Value::Empty(..) | Value::Dict(..) => String::new(),
    }
}

/// Updates values that are derived from others, or whose default is not in the table of flags.
fn show_derived(config: &Config, settings: &mut [Setting]) {
    let derived = [
        ("data-dir", config.data_dir.display().to_string()),
        ("initial-cluster", config.initial_cluster.clone()),
        ("initial-advertise-peer-urls", config.initial_advertise_peer_urls.to_string()),
        ("advertise-client-urls", config.advertise_client_urls.to_string()),
        ("feature-gates", config.feature_gates.clone()),
        ("raft-read-timeout", duration::show(config.raft_read_timeout)),
        ("raft-write-timeout", duration::show(config.raft_write_timeout)),
    ];
    let defaults = [
        ("log-outputs", config.log_outputs.join(",")),
        ("backend-batch-interval", duration::show(config.backend_batch_interval)),
        ("backend-batch-limit", config.backend_batch_limit.to_string()),
        ("compaction-batch-limit", config.compaction_batch_limit.to_string()),
        ("compaction-sleep-interval", duration::show(config.compaction_sleep_interval)),
        ("watch-progress-notify-interval", duration::show(config.watch_progress_notify_interval)),
        ("warning-unary-request-duration", duration::show(config.warning_unary_request_duration)),
    ];
    let derived = derived.into_iter().map(|(name, value)| (name, value, Source::Derived));
    for (name, value, source) in derived.chain(defaults.map(|(name, value)| (name, value, Source::Default))) {
        let found = settings.iter_mut().find(|setting| setting.name == name && setting.value != value);
        if let Some(setting) = found {
            *setting = Setting { name: setting.name, value, source };
        }
    }
}
