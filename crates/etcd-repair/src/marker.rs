//! The files that remember damage over a restart. A checksum may not find it again, for example in a value that nobody
//! reads.
//!
//! Only the name of a marker has a meaning. Its content is a line for people, so damage to it changes nothing.

use std::fs::{self, DirBuilder};
use std::os::unix::fs::DirBuilderExt as _;
use std::path::PathBuf;

use etcd_convert::Location;
use etcd_files::{At as _, FileError, exists, remove_durably, sync_parent};
use etcd_recovery::{Fault, Part};

/// A file in the directory `member`. It leaves with that directory when the member is replaced.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Marker {
    Repaired,
    Corrupt,
    Retired,
    Copied,
}

/// Damage that is not repaired yet.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Finding {
    pub(crate) marker: Marker,
    /// One line for the operator.
    pub(crate) reason: String,
}

impl Marker {
    /// The markers of findings, the gravest first.
    const FINDINGS: [Self; 3] = [Self::Copied, Self::Retired, Self::Corrupt];

    pub(crate) fn path(self, location: &Location) -> PathBuf {
        location.member.join(match self {
            Self::Repaired => "repaired",
            Self::Corrupt => "corrupt",
            Self::Retired => "retired",
            Self::Copied => "copied",
        })
    }

    pub(crate) fn remove_findings(location: &Location) -> Result<(), FileError> {
        Self::FINDINGS.iter().try_for_each(|marker| remove_durably(&marker.path(location)))
    }

    /// Records that the corrupt database was replaced.
    pub(crate) fn set_repaired(location: &Location) -> Result<(), FileError> {
        let (corrupt, repaired) = (Self::Corrupt.path(location), Self::Repaired.path(location));
        fs::rename(&corrupt, &repaired).at("rename", &corrupt)?;
        sync_parent(&repaired)
    }
}

impl Finding {
    /// Returns `None` for a full disk.
    pub(crate) fn of(fault: &Fault) -> Option<Self> {
        let marker = match fault {
            Fault::Damage(damage) if damage.part == Part::Database => Marker::Corrupt,
            Fault::Damage(_) => Marker::Retired,
            Fault::Copy(_) => Marker::Copied,
            Fault::DiskFull(_) => return None,
        };
        Some(Self { marker, reason: fault.to_string() })
    }

    /// Returns the gravest finding that has a marker.
    pub(crate) fn load(location: &Location) -> Result<Option<Self>, FileError> {
        for marker in Marker::FINDINGS {
            let path = marker.path(location);
            if exists(&path)? {
                let text = etcd_files::read_text(&path).ok().flatten().unwrap_or_default();
                let line =
                    text.lines().next().filter(|line| !line.contains(char::is_control) && !line.is_empty());
                let unknown =
                    || format!("an earlier start has found corruption, and has left {}", path.display());
                return Ok(Some(Self { marker, reason: line.map_or_else(unknown, str::to_owned) }));
            }
        }
        Ok(None)
    }

    /// Writes and syncs the marker, unless it exists. Returns whether it is new.
    pub(crate) fn store(&self, location: &Location) -> Result<bool, FileError> {
        let (path, member) = (self.marker.path(location), &location.member);
        if exists(&path)? {
            return Ok(false);
        }
        DirBuilder::new().recursive(true).mode(0o700).create(member).at("create", member)?;
        etcd_files::replace(&path, format!("{}\n", self.reason).as_bytes())?;
        sync_parent(member).map(|()| true)
    }

    /// Returns the part that cannot be used any more.
    pub(crate) fn part(&self) -> Part {
        if self.marker == Marker::Corrupt { Part::Database } else { Part::Log }
    }
}
