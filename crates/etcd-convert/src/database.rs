//! Database files of this server and of Go's etcd.

use std::any::Any;
use std::fmt;
use std::fs::File;
use std::io::Read as _;
use std::path::Path;

use etcd_files::{At as _, FileError};
use etcd_snapshot::{BoltFile, CONSISTENT_INDEX, Content, CopyError, Rows, Visit};
use etcd_storage::{Bucket, Compression, OpenError, Snapshot};

use crate::{ConvertError, LockTimeout, lock};

/// The first bytes of a redb file.
const REDB_MAGIC: &[u8] = b"redb";

/// The number that follows the header of the first page in a bbolt file, and the length of this header.
const BOLT_MAGIC: u32 = 0xED0C_DAED;
const BOLT_HEADER: usize = 16;

/// The type of server that a database belongs to.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Kind {
    /// Go's etcd. Backups of both types of server have the same format.
    Go,
    /// This server.
    Rust,
}

/// Returns a function for the progress of reading one bucket. It gets the bytes so far, and the size of the file.
pub type Reporter = fn() -> Box<dyn FnMut(u64, u64)>;

/// An open database that is locked for other programs.
pub struct Database {
    file: Opened,
    reporter: Option<Reporter>,
}

enum Opened {
    /// The second file handle is for [`Database::lock`].
    Go(etcd_bolt::Database<File>, File),
    Rust(Snapshot),
}

impl Kind {
    /// Detects the type of a file by its first bytes.
    pub(crate) fn of(path: &Path) -> Result<Option<Self>, FileError> {
        let (mut start, bolt) = (Vec::new(), BOLT_MAGIC.to_le_bytes());
        let length = (BOLT_HEADER + bolt.len()) as u64;
        File::open(path).and_then(|file| file.take(length).read_to_end(&mut start)).at("read", path)?;
        if start.starts_with(REDB_MAGIC) {
            return Ok(Some(Self::Rust));
        }
        Ok((start.get(BOLT_HEADER..) == Some(&bolt[..])).then_some(Self::Go))
    }

    /// Writes and syncs a database of this type. `applied` is the index of its last entry; for Go's etcd, `content`
    /// must have the row for it, and `compression` is not used. An existing file is removed first.
    ///
    /// # Errors
    /// If the rows cannot be read, or the file cannot be written.
    pub fn write(
        self,
        content: Content,
        applied: u64,
        compression: Compression,
        path: &Path,
    ) -> Result<(), ConvertError> {
        etcd_files::remove(path)?;
        match self {
            Self::Rust => _ = content.write_database(path, applied, compression)?,
            Self::Go => {
                let planned = BoltFile::plan(content)?;
                let mut file = etcd_files::create(path)?;
                planned.write_to(&mut file)?;
                file.sync_all().at("sync", path)?;
            }
        }
        Ok(())
    }
}

impl fmt::Display for Kind {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::Go => "go",
            Self::Rust => "rust",
        })
    }
}

impl Database {
    /// Opens an existing file. Waits if another program has locked it.
    ///
    /// # Errors
    /// If the file stays locked, or is not a database.
    pub fn open(path: &Path, lock_timeout: LockTimeout) -> Result<Self, ConvertError> {
        if Kind::of(path)? != Some(Kind::Rust) {
            return Self::of_go(lock_timeout.wait(path, || Ok(lock::try_lock(path)?))?, path);
        }
        let snapshot = lock_timeout.wait(path, || match Snapshot::open(path) {
            Ok(snapshot) => Ok(Some(snapshot)),
            Err(OpenError::Locked { .. }) => Ok(None),
            Err(error) => Err(error.into()),
        })?;
        Ok(Self { file: Opened::Rust(snapshot), reporter: None })
    }

    /// Opens a file of Go's etcd without a lock. If a server writes to it meanwhile, reading can fail.
    pub(crate) fn open_unlocked(path: &Path) -> Result<Self, ConvertError> {
        Self::of_go(File::open(path).at("open", path)?, path)
    }

    fn of_go(file: File, path: &Path) -> Result<Self, ConvertError> {
        let lock = file.try_clone().at("open", path)?;
        let opened = etcd_bolt::Database::open(file);
        let opened = opened.map_err(|source| ConvertError::Bolt { path: path.to_owned(), source })?;
        Ok(Self { file: Opened::Go(opened, lock), reporter: None })
    }

    /// Reports the progress of reading rows.
    #[must_use]
    pub fn reporting(self, reporter: Option<Reporter>) -> Self {
        Self { reporter, ..self }
    }

    /// Returns the type of the file.
    pub fn kind(&self) -> Kind {
        match self.file {
            Opened::Go(..) => Kind::Go,
            Opened::Rust(..) => Kind::Rust,
        }
    }

    /// Returns the pages of the file, if it is one of Go's etcd.
    pub fn bolt(&self) -> Option<&etcd_bolt::Database<File>> {
        match &self.file {
            Opened::Go(file, _) => Some(file),
            Opened::Rust(..) => None,
        }
    }

    /// Returns the rows of the file, if it is one of this server.
    pub fn snapshot(&self) -> Option<&Snapshot> {
        match &self.file {
            Opened::Go(..) => None,
            Opened::Rust(snapshot) => Some(snapshot),
        }
    }

    /// Returns the index of the last applied entry.
    ///
    /// # Errors
    /// If its row cannot be read.
    pub fn applied(&self) -> Result<u64, CopyError> {
        match &self.file {
            Opened::Go(file, _) => Ok(file.get_number(Bucket::META, CONSISTENT_INDEX)?.unwrap_or_default()),
            Opened::Rust(snapshot) => Ok(snapshot.consistent_index()),
        }
    }

    /// Returns the compression that a copy in the format of this server should have.
    pub fn compression(&self) -> Compression {
        match &self.file {
            Opened::Go(..) => Compression::default(),
            Opened::Rust(snapshot) => snapshot.compression(),
        }
    }

    /// Returns the approximate size of all rows in bytes.
    fn bytes(&self) -> u64 {
        match &self.file {
            Opened::Go(file, _) => file.bytes(),
            Opened::Rust(snapshot) => snapshot.bytes(),
        }
    }

    /// Returns a guard that keeps the file locked, even after the database is dropped.
    ///
    /// # Errors
    /// If the process has no free file descriptor.
    pub fn lock(&self) -> std::io::Result<Box<dyn Any>> {
        Ok(match &self.file {
            Opened::Go(_, file) => Box::new(file.try_clone()?),
            Opened::Rust(snapshot) => Box::new(snapshot.clone()),
        })
    }
}

impl Rows for Database {
    fn buckets(&self) -> Result<Vec<String>, CopyError> {
        match &self.file {
            Opened::Go(file, _) => Rows::buckets(file),
            Opened::Rust(snapshot) => snapshot.buckets(),
        }
    }

    fn read_lengths(&self, bucket: &str, visit: &mut Visit<'_>) -> Result<(), CopyError> {
        match &self.file {
            Opened::Go(..) => self.read(bucket, visit),
            Opened::Rust(snapshot) => snapshot.read_lengths(bucket, visit),
        }
    }

    fn read(&self, bucket: &str, visit: &mut Visit<'_>) -> Result<(), CopyError> {
        let mut report = self.reporter.map(|reporter| reporter());
        let (mut done, total) = (0, self.bytes());
        let mut visit = |key: &[u8], value: &[u8]| {
            done += (key.len() + value.len()) as u64;
            if let Some(report) = &mut report {
                report(done, total);
            }
            visit(key, value)
        };
        match &self.file {
            Opened::Go(file, _) => file.read(bucket, &mut visit),
            Opened::Rust(snapshot) => snapshot.read(bucket, &mut visit),
        }
    }
}
