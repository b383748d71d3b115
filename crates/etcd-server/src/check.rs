//! `etcd config check`: checks whether a member would start with a configuration.
//!
//! It parses flags, environment and file with the code of a start, and reads the certificates. It sends no requests
//! to other members or discovery services, opens no ports, and leaves no files.

mod disk;
mod warnings;

use std::ffi::OsString;
use std::fmt::Write as _;

use etcd_config::{Config, Failure, Inspection, Setting, Source, flags, help};

use crate::bootstrap::probe::check_initial_cluster;
use crate::disk::{conversion, log};
use crate::settings::Settings;
use crate::start_error::StartError;
use crate::{autopilot, process};

/// The output of the command, and its exit code.
#[derive(Debug, Default)]
pub struct Report {
    /// All values, and warnings.
    pub output: String,
    /// The errors. They have the same text as at a start.
    pub errors: String,
    /// 0 if a member would start. Otherwise the exit code of the start.
    pub exit_code: u8,
}

/// Checks a configuration. Returns `None` if the arguments request the help or the version.
pub async fn check(
    argv: impl IntoIterator<Item = OsString>,
    env: impl IntoIterator<Item = (OsString, OsString)>,
) -> Option<Report> {
    match etcd_config::inspect(argv, env) {
        Ok(Some(inspection)) => Some(report(inspection).await),
        Ok(None) => None,
        Err(failure) => Some(refused(&failure)),
    }
}

fn refused(failure: &Failure) -> Report {
    let mut errors: String = failure.errors.iter().map(|error| format!("etcd: {error}\n")).collect();
    if failure.usage {
        errors += help::USAGE;
    }
    Report { output: String::new(), errors, exit_code: failure.exit_code }
}

async fn report(mut inspection: Inspection) -> Report {
    inspection.complete(process::default_host().as_deref());
    let Inspection { mut settings, config, notices, errors: problems, exit_code, .. } = inspection;
    // The values that were set, and the warnings, are printed last, so that they are visible in a terminal.
    settings.sort_by_key(|setting| setting.source != Source::Default);
    let mut output = table(&settings);
    for notice in notices.iter().filter(|notice| notice.is_warning()) {
        let _ = writeln!(output, "warning: {notice}");
    }
    let sorted = Settings::new(&config);
    let is_first_start = match log::exists(&sorted.paths.wal) {
        Ok(exists) => !exists,
        // A start would report this error.
        Err(_) => true,
    };
    // An autopilot needs the token, and the seeds if the member is removed.
    if !is_first_start && !config.has_autopilot() {
        let _ = writeln!(
            output,
            "The member has data in {}: flags about the initial cluster have no effect.",
            sorted.paths.wal.display()
        );
    }
    let rejection = conversion::describe(&sorted).map(|text| output += &text.unwrap_or_default()).err();
    for warning in warnings::find(&config, is_first_start, &disk::measure(&sorted.paths)) {
        let _ = writeln!(output, "warning: {}\nhint: {}", warning.problem, warning.hint);
    }
    if let Some(warning) = sorted.tls.ignored_peer_flags() {
        let _ =
            writeln!(output, "warning: {warning}\nhint: set --peer-cert-file and --peer-key-file instead");
    }

    let mut errors: String = problems.iter().map(|error| format!("etcd: {error}\n")).collect();
    for error in start_errors(&config, &sorted, is_first_start).await.into_iter().chain(rejection) {
        errors += &format!("{}\n", error.lines().join("\n"));
    }
    let exit_code = if errors.is_empty() { 0 } else { exit_code.max(1) };
    output += match exit_code {
        0 => "A member would start with this configuration.\n",
        _ => "A member would not start with this configuration:\n",
    };
    Report { output, errors, exit_code }
}

/// Returns the errors that a start would report after the configuration was parsed.
async fn start_errors(config: &Config, settings: &Settings, is_first_start: bool) -> Vec<StartError> {
    let mut problems = Vec::new();
    if config.has_autopilot() {
        problems.extend(autopilot::check(config, &settings.bootstrap, is_first_start).await);
    } else if is_first_start {
        problems.extend(check_initial_cluster(&settings.bootstrap).await);
    }
    problems.extend(config.check_listeners().err().map(StartError::from));
    let tokens = settings.tokens.load();
    problems.extend(tokens.err().map(StartError::from));
    problems.extend(settings.tls.errors(is_first_start).into_iter().map(StartError::from));
    problems
}

/// Formats one line per value: name, source, value.
fn table(settings: &[Setting]) -> String {
    let source = |setting: &Setting| match &setting.source {
        Source::Argument => format!("--{}", setting.name),
        Source::Variable => flags::by_name(setting.name).and_then(|flag| flag.variable()).unwrap_or_default(),
        source => source.to_string(),
    };
    let rows: Vec<[String; 2]> =
        settings.iter().map(|setting| [setting.name.to_owned(), source(setting)]).collect();
    let width = |column: usize| rows.iter().map(|row| row[column].len()).max().unwrap_or_default();
    let (names, sources) = (width(0), width(1));
    let lines = rows.iter().zip(settings).map(|([name, source], setting)| {
        let line = format!("{name:<names$}  {source:<sources$}  {}", setting.value);
        format!("{}\n", line.trim_end())
    });
    lines.collect()
}

#[cfg(test)]
mod tests;
