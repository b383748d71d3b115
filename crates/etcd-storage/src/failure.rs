//! The reasons why a storage stops.

use std::error::Error;
use std::io;
use std::iter::successors;
use std::path::Path;
use std::sync::Arc;

use redb::{CommitError, DatabaseError, StorageError};

use crate::{Bucket, NoSpace};

/// Proof that a file does not have what was written to it. The text names the file and the place, and has no values.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("{text}")]
pub struct Corruption {
    path: Arc<Path>,
    text: Arc<str>,
}

/// The kind of an error, with the texts of all its causes.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum Failure {
    /// A file is damaged. Only another copy of the data can help.
    #[error(transparent)]
    Corrupt(Corruption),
    /// The disk is full, or a quota is used up. The files are as after a crash.
    #[error("{0}")]
    DiskFull(Arc<str>),
    /// Anything else, such as a missing permission, a lock or a failed sync. It proves nothing about the files.
    #[error("{0}")]
    Other(Arc<str>),
}

impl Corruption {
    /// Describes damage of the file at `path`. `text` is the whole message, so it should name the file.
    pub fn new(path: impl AsRef<Path>, text: impl Into<Arc<str>>) -> Self {
        Self { path: path.as_ref().into(), text: text.into() }
    }

    /// Returns the damaged file.
    pub fn path(&self) -> &Path {
        &self.path
    }

    /// `part` is a noun, such as "the header".
    pub(crate) fn part(path: &Path, part: &str) -> Self {
        Self::new(path, format!("{part} is corrupt in {}", path.display()))
    }

    pub(crate) fn page(path: &Path, offset: u64) -> Self {
        Self::part(path, &format!("the page at byte {offset}"))
    }

    pub(crate) fn row(path: &Path, bucket: Bucket, key: &[u8]) -> Self {
        let hex = format!("{key:02x?}").replace(['[', ']', ',', ' '], "");
        Self::part(path, &format!("row {hex} of bucket {bucket}"))
    }

    /// `predicate` continues a sentence that begins with the path, such as "is missing".
    pub(crate) fn file(path: &Path, predicate: &str) -> Self {
        Self::new(path, format!("{} {predicate}", path.display()))
    }
}

impl Failure {
    /// Classifies an error by its causes. It can be of any type that has an error of this crate among its sources.
    pub fn of(error: &(dyn Error + 'static)) -> Self {
        let causes = || successors(Some(error), |&error| error.source());
        let known = causes().find_map(|cause| match cause.downcast_ref::<Corruption>() {
            Some(corruption) => Some(Self::Corrupt(corruption.clone())),
            None => cause.downcast_ref::<Self>().cloned(),
        });
        known.unwrap_or_else(|| {
            let text = causes().map(ToString::to_string).collect::<Vec<_>>().join(": ").into();
            if causes().any(is_lack_of_space) { Self::DiskFull(text) } else { Self::Other(text) }
        })
    }

    /// Returns whether a file is damaged.
    pub const fn is_corruption(&self) -> bool {
        matches!(self, Self::Corrupt(_))
    }

    /// Returns whether there is too little space.
    pub const fn is_disk_full(&self) -> bool {
        matches!(self, Self::DiskFull(_))
    }
}

/// Returns whether the error of a read proves that the written bytes are gone.
pub(crate) fn proves_damage(error: &io::Error) -> bool {
    matches!(error.kind(), io::ErrorKind::InvalidData | io::ErrorKind::UnexpectedEof)
        || etcd_files::is_data_loss(error)
}

fn is_lack_of_space(error: &(dyn Error + 'static)) -> bool {
    use io::ErrorKind::{QuotaExceeded, StorageFull};
    error.is::<NoSpace>()
        || io_error(error).is_some_and(|error| matches!(error.kind(), StorageFull | QuotaExceeded))
}

/// Finds the error of the system also in those of redb, which have no `source`.
fn io_error<'a>(error: &'a (dyn Error + 'static)) -> Option<&'a io::Error> {
    match (error.downcast_ref(), error.downcast_ref(), error.downcast_ref(), error.downcast_ref()) {
        (Some(redb::Error::Io(error)), ..)
        | (_, Some(StorageError::Io(error)), ..)
        | (.., Some(CommitError::Storage(StorageError::Io(error))), _)
        | (.., Some(DatabaseError::Storage(StorageError::Io(error)))) => Some(error),
        _ => error.downcast_ref(),
    }
}

#[cfg(test)]
mod tests {
    use rustix::io::Errno;

    use super::*;
    use crate::{DefragmentError, OpenError, ReadError, SnapshotError, WriteError};

    #[test]
    fn errors_are_classified_by_their_causes() {
        let (path, os) = (Path::new("db"), |errno: Errno| io::Error::from(errno));
        let corrupt = || ReadError::Corrupt(Corruption::page(path, 4096));
        let stopped = |failure| SnapshotError::Commit(WriteError::Failed(failure));
        let table: [(Box<dyn Error>, &str); 9] = [
            (corrupt().into(), "corrupt"),
            (DefragmentError::store(path, corrupt()).into(), "corrupt"),
            (stopped(Failure::of(&corrupt())).into(), "corrupt"),
            (stopped(Failure::of(&os(Errno::DQUOT))).into(), "full"),
            (OpenError::prepare(path)(os(Errno::NOSPC).into()).into(), "full"),
            (OpenError::file(path)(os(Errno::NOSPC)).into(), "full"),
            (OpenError::file(path)(os(Errno::ACCESS)).into(), "other"),
            (OpenError::Locked { path: path.into() }.into(), "other"),
            // Only a failed read proves damage, not a failed write.
            (OpenError::prepare(path)(os(Errno::IO).into()).into(), "other"),
        ];
        for (error, want) in table {
            let failure = Failure::of(&*error);
            let found = (failure.is_corruption(), failure.is_disk_full());
            assert_eq!(found, (want == "corrupt", want == "full"), "{error:?}");
        }
        assert!(proves_damage(&os(Errno::IO)) && !proves_damage(&os(Errno::NOMEM)));
    }
}
