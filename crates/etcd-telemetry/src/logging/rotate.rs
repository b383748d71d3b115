//! Rotates log files: `--enable-log-rotation`.
//!
//! Names and rules are those of lumberjack, which Go's etcd uses. When `etcd.log` is full, it is renamed to
//! `etcd-2026-01-31T23-59-59.999.log` (in UTC). Optionally, it is compressed to `….log.gz`. The oldest files are
//! removed.
//!
//! `file-rotate` appends the time after the extension, so it would not find the files that Go's etcd has left.

use std::fs::{self, File};
use std::io::{self, Write};
use std::os::unix::fs::OpenOptionsExt as _;
use std::path::{Path, PathBuf};
use std::time::{Duration, SystemTime};

use flate2::Compression;
use flate2::write::GzEncoder;
use parking_lot::Mutex;
use serde::Deserialize;
use time::OffsetDateTime;
use time::format_description::BorrowedFormatItem;
use time::macros::format_description;

use crate::logging::{LogError, open_file};

/// The timestamp in the name of a rotated file.
const STAMP: &[BorrowedFormatItem<'_>] =
    format_description!("[year]-[month]-[day]T[hour]-[minute]-[second].[subsecond digits:3]");
/// The length of a timestamp.
const STAMP_LENGTH: usize = "2026-01-31T23-59-59.999".len();

/// The limits for log files.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Rotation {
    /// The maximum size of a file in bytes.
    pub max_bytes: u64,
    /// Rotated files that are older are removed.
    pub max_age: Option<Duration>,
    /// The maximum number of rotated files.
    pub max_backups: Option<usize>,
    /// Whether rotated files are compressed.
    pub compress: bool,
    /// Whether names in local time were requested. They are in UTC nevertheless, and a warning is logged.
    pub local_time: bool,
}

/// The fields of `--log-rotation-config-json`. The units are megabytes, days and files. 0 means no limit, except that
/// `maxsize` is then 100. Negative limits count as 0.
#[derive(Default, Deserialize)]
#[serde(default)]
struct JsonConfig {
    maxsize: u64,
    maxage: i64,
    maxbackups: i64,
    localtime: bool,
    compress: bool,
}

impl JsonConfig {
    /// Parses like Go's `encoding/json`: the case of keys does not matter, and null leaves a field unchanged.
    fn parse(json: &str) -> serde_json::Result<Self> {
        let fields: serde_json::Map<_, _> = serde_json::from_str(json)?;
        let fields = fields.into_iter().filter(|(_, value)| !value.is_null());
        serde_json::from_value(fields.map(|(key, value)| (key.to_ascii_lowercase(), value)).collect())
    }
}

impl Rotation {
    /// Parses the value of `--log-rotation-config-json`.
    ///
    /// # Errors
    /// [`LogError::Rotation`] if the JSON is not valid.
    pub fn parse(json: &str) -> Result<Self, LogError> {
        let problem = |text: String| LogError::Rotation { text };
        let written = JsonConfig::parse(json).map_err(|error| {
            problem(if error.is_syntax() || error.is_eof() {
                format!("improperly formatted log rotation config: {error}")
            } else {
                format!("invalid log rotation config: {error}")
            })
        })?;
        let megabytes = if written.maxsize == 0 { 100 } else { written.maxsize };
        Ok(Self {
            max_bytes: megabytes.saturating_mul(1 << 20),
            max_age: (written.maxage > 0)
                .then(|| Duration::from_secs(written.maxage.unsigned_abs().saturating_mul(24 * 60 * 60))),
            max_backups: usize::try_from(written.maxbackups).ok().filter(|count| *count > 0),
            compress: written.compress,
            local_time: written.localtime,
        })
    }
}

/// A log file that is rotated when it is full.
pub(super) struct RotatingFile {
    path: PathBuf,
    file: File,
    size: u64,
    rotation: Rotation,
}

impl RotatingFile {
    pub(super) fn open(path: &Path, rotation: Rotation) -> Result<Self, LogError> {
        let file = open_file(path)?;
        let size = file.metadata().map_or(0, |metadata| metadata.len());
        Ok(Self { path: path.to_owned(), file, size, rotation })
    }

    /// Renames the file and creates a new one. If this fails, the old file continues to grow, and no line is lost.
    fn rotate(&mut self) -> io::Result<()> {
        let stamp = OffsetDateTime::now_utc().format(STAMP).map_err(io::Error::other)?;
        let (stem, extension) = parts(&self.path);
        let rotated = self.path.with_file_name(format!("{stem}-{stamp}{extension}"));
        if rotated.exists() {
            // Two rotations in the same millisecond.
            return Ok(());
        }
        fs::rename(&self.path, &rotated)?;
        self.file = open_file(&self.path).map_err(io::Error::other)?;
        self.size = 0;
        let (path, rotation) = (self.path.clone(), self.rotation.clone());
        // Compression takes long, and must not block log statements.
        std::thread::Builder::new()
            .name("log-rotation".to_owned())
            .spawn(move || clean_up(&path, &rotation))?;
        Ok(())
    }
}

impl Write for RotatingFile {
    fn write(&mut self, line: &[u8]) -> io::Result<usize> {
        let is_full = self.size > 0 && self.size + line.len() as u64 > self.rotation.max_bytes;
        if is_full && let Err(error) = self.rotate() {
            // This error cannot be logged, because this is the log.
            let _lost = writeln!(io::stderr(), "etcd: cannot rotate {}: {error}", self.path.display());
        }
        let written = self.file.write(line)?;
        self.size += written as u64;
        Ok(written)
    }

    fn flush(&mut self) -> io::Result<()> {
        self.file.flush()
    }
}

/// Removes the rotated files that exceed a limit, and compresses the others.
fn clean_up(path: &Path, rotation: &Rotation) {
    static ONE_AT_A_TIME: Mutex<()> = Mutex::new(());
    let _turn = ONE_AT_A_TIME.lock();
    for (newer, rotated) in rotated_files(path).into_iter().enumerate() {
        let age = fs::metadata(&rotated).and_then(|metadata| metadata.modified());
        let age = age.ok().and_then(|modified| SystemTime::now().duration_since(modified).ok());
        let is_old = rotation.max_age.zip(age).is_some_and(|(limit, age)| age > limit);
        let outcome = if is_old || rotation.max_backups.is_some_and(|most| newer >= most) {
            fs::remove_file(&rotated)
        } else if rotation.compress && rotated.extension().is_none_or(|extension| extension != "gz") {
            compress(&rotated)
        } else {
            Ok(())
        };
        if let Err(error) = outcome
            && error.kind() != io::ErrorKind::NotFound
        {
            let _lost = writeln!(io::stderr(), "etcd: cannot clean up {}: {error}", rotated.display());
        }
    }
}

/// Returns the rotated files, the newest first.
fn rotated_files(path: &Path) -> Vec<PathBuf> {
    let (stem, extension) = parts(path);
    let directory =
        path.parent().filter(|parent| !parent.as_os_str().is_empty()).unwrap_or_else(|| Path::new("."));
    let is_rotated = |name: &str| {
        let stamp = name.strip_prefix(&format!("{stem}-"));
        let rest = stamp.and_then(|rest| rest.get(STAMP_LENGTH..));
        rest.is_some_and(|rest| rest == extension || rest.strip_suffix(".gz") == Some(&extension))
    };
    let Ok(entries) = fs::read_dir(directory) else { return Vec::new() };
    let mut names: Vec<String> = entries
        .filter_map(|entry| entry.ok()?.file_name().into_string().ok())
        .filter(|name| is_rotated(name))
        .collect();
    names.sort();
    names.into_iter().rev().map(|name| directory.join(name)).collect()
}

/// Writes a compressed copy with the extension `.gz`, then removes the file.
fn compress(path: &Path) -> io::Result<()> {
    let mut name = path.as_os_str().to_owned();
    name.push(".gz");
    let packed = PathBuf::from(name);
    let half = packed.with_extension("gz.tmp");
    let file = fs::OpenOptions::new().create(true).write(true).truncate(true).mode(0o600).open(&half)?;
    let mut encoder = GzEncoder::new(file, Compression::default());
    io::copy(&mut File::open(path)?, &mut encoder)?;
    encoder.finish()?;
    fs::rename(&half, &packed)?;
    fs::remove_file(path)
}

/// Splits a file name into its stem and its extension with the dot, like lumberjack.
fn parts(path: &Path) -> (String, String) {
    let name = path.file_name().unwrap_or_default().to_string_lossy().into_owned();
    match name.rfind('.') {
        Some(dot) => (name[..dot].to_owned(), name[dot..].to_owned()),
        None => (name, String::new()),
    }
}

#[cfg(test)]
mod tests;
