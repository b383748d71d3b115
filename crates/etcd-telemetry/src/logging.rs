//! Structured logs. The `--log-*` flags set their level, format and outputs.

use std::fs::OpenOptions;
use std::io::{self, Write};
use std::os::unix::fs::OpenOptionsExt as _;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use parking_lot::Mutex;
use tracing::level_filters::LevelFilter;
use tracing_subscriber::fmt::MakeWriter;
use tracing_subscriber::layer::SubscriberExt as _;

mod event;
mod limit;
mod lines;
mod rotate;

use lines::LineFormatter;
use rotate::RotatingFile;
pub use rotate::Rotation;

/// The format of log lines.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Format {
    /// One JSON object per line with etcd's keys: `level`, `ts`, `caller` and `msg`, then the fields of the event.
    Json,
    /// Time, level, source, message and fields, separated by tabs. For reading in a terminal.
    Console,
}

/// The destination of log lines.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Output {
    /// Standard error.
    Stderr,
    /// Standard output.
    Stdout,
    /// This file. New lines are appended. A new file has mode 0600.
    File(PathBuf),
    /// This file. It is renamed when it is full, and a new one is created.
    Rotated(PathBuf, Rotation),
    /// The systemd journal. It receives the message and the fields of each event, and ignores the format.
    Journal,
}

/// A log file cannot be opened.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum LogError {
    /// The operating system returned an error.
    #[error("--log-outputs: cannot open log file {path}")]
    Open {
        /// The file.
        path: PathBuf,
        /// The reason.
        source: io::Error,
    },
    /// The systemd journal is not running.
    #[error("--log-outputs: cannot reach systemd's journal")]
    Journal(#[source] io::Error),
    /// The configuration of the rotation is not valid.
    #[error("--log-rotation-config-json: {text}")]
    Rotation {
        /// The reason.
        text: String,
    },
    /// Another subscriber is already installed in this process.
    #[error("logging is already set up in this process")]
    AlreadySet,
}

/// Installs the subscriber of the process.
///
/// Clients cannot make the log grow quickly. Each log statement can write a burst of lines, and then one line per
/// second, with the number of omitted lines. Long fields are shortened to 2 KiB.
///
/// # Errors
/// [`LogError`] if an output cannot be opened, or if a subscriber is already installed.
pub fn init(level: LevelFilter, format: Format, outputs: &[Output]) -> Result<(), LogError> {
    let writer = Tee::open(outputs)?;
    let journal = outputs.contains(&Output::Journal).then(journal).transpose()?;
    let builder = tracing_subscriber::fmt().with_max_level(level).with_writer(writer);
    let lines = builder.event_format(LineFormatter::new(format)).finish();
    tracing::subscriber::set_global_default(lines.with(journal)).map_err(|_| LogError::AlreadySet)?;
    if outputs.iter().any(|output| matches!(output, Output::Rotated(_, rotation) if rotation.local_time)) {
        tracing::warn!("--log-rotation-config-json: localtime has no effect; rotated files are named in UTC");
    }
    Ok(())
}

fn journal() -> Result<tracing_journald::Layer, LogError> {
    let layer = tracing_journald::layer().map_err(LogError::Journal)?;
    Ok(layer.with_field_prefix(None).with_syslog_identifier("etcd".to_owned()))
}

/// Writes each line to all outputs.
#[derive(Clone)]
struct Tee(Arc<[Mutex<Box<dyn Write + Send>>]>);

impl Tee {
    fn open(outputs: &[Output]) -> Result<Self, LogError> {
        outputs
            .iter()
            .map(|output| {
                Ok(Mutex::new(match output {
                    Output::Stderr => Box::new(io::stderr()) as Box<dyn Write + Send>,
                    Output::Stdout => Box::new(io::stdout()),
                    Output::File(path) => Box::new(open_file(path)?),
                    Output::Rotated(path, rotation) => Box::new(RotatingFile::open(path, rotation.clone())?),
                    // The journal receives events, not lines.
                    Output::Journal => Box::new(io::sink()),
                }))
            })
            .collect::<Result<Vec<_>, LogError>>()
            .map(|writers| Self(writers.into()))
    }
}

fn open_file(path: &Path) -> Result<std::fs::File, LogError> {
    OpenOptions::new()
        .create(true)
        .append(true)
        .mode(0o600)
        .open(path)
        .map_err(|source| LogError::Open { path: path.to_owned(), source })
}

impl<'a> MakeWriter<'a> for Tee {
    type Writer = Self;

    fn make_writer(&'a self) -> Self {
        self.clone()
    }
}

impl Write for Tee {
    /// Ignores errors of outputs, so that the server continues without a log.
    fn write(&mut self, line: &[u8]) -> io::Result<usize> {
        for writer in self.0.iter() {
            let _lost = writer.lock().write_all(line);
        }
        Ok(line.len())
    }

    fn flush(&mut self) -> io::Result<()> {
        for writer in self.0.iter() {
            let _lost = writer.lock().flush();
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests;
