//! Versions of servers and clusters, and their compatibility.

use std::fmt;
use std::str::FromStr;

use serde::{Deserialize, Serialize};

/// A release, `major.minor.patch`. A suffix for a pre-release or a build is dropped.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(try_from = "String", into = "String")]
pub struct Version {
    /// The major version.
    pub major: u16,
    /// The minor version.
    pub minor: u16,
    /// The patch version.
    pub patch: u16,
}

impl Version {
    /// Creates a version.
    pub const fn new(major: u16, minor: u16, patch: u16) -> Self {
        Self { major, minor, patch }
    }

    /// Returns the cluster version that belongs to this release.
    pub const fn cluster(self) -> ClusterVersion {
        ClusterVersion { major: self.major, minor: self.minor }
    }
}

/// A cluster version: the lowest `major.minor` of all members.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(try_from = "String", into = "String")]
pub struct ClusterVersion {
    /// The major version.
    pub major: u16,
    /// The minor version.
    pub minor: u16,
}

impl ClusterVersion {
    /// The version of a cluster until the versions of all members are known.
    pub const MIN: Self = Self { major: 3, minor: 0 };
    /// The oldest version of etcd that can be in one cluster with this server. Older ones crash on log entries that
    /// they do not know.
    pub const OLDEST: Self = Self { major: 3, minor: 5 };

    /// Creates a cluster version.
    pub const fn new(major: u16, minor: u16) -> Self {
        Self { major, minor }
    }

    /// Returns the format `3.7`, for responses. [`fmt::Display`] writes the stored format, `3.7.0`.
    pub fn short(self) -> String {
        format!("{}.{}", self.major, self.minor)
    }

    /// Returns whether a server of version `server` may work in a cluster of this version.
    ///
    /// # Source
    /// etcd `server/etcdserver/version/downgrade.go`, `MustDetectDowngrade`.
    pub fn admits(self, server: Version) -> bool {
        server.cluster() >= self
    }

    /// Returns the version to which this cluster can be downgraded, or `None` for minor version 0.
    ///
    /// # Source
    /// etcd `server/etcdserver/version/downgrade.go`, `allowedDowngradeVersion`.
    pub fn downgrade_target(self) -> Option<Self> {
        let minor = self.minor.checked_sub(1)?;
        Some(Self { minor, ..self })
    }

    /// Returns whether a cluster may change from this version to `next`: to any higher minor version, or one
    /// minor version down.
    ///
    /// # Source
    /// etcd `server/etcdserver/version/downgrade.go`, `IsValidClusterVersionChange`.
    pub fn may_become(self, next: Self) -> bool {
        let one_down = self.major == next.major && next.minor.checked_add(1) == Some(self.minor);
        one_down || (self.major == next.major && self < next)
    }
}

/// Returns whether a server of version `local` can join members with these cluster versions.
///
/// At least one version must be known, and all must be between [`ClusterVersion::MIN`] and the server's own
/// version. During a downgrade of the cluster (`downgrading`), only a cluster of the next minor version can
/// be joined.
///
/// # Source
/// etcd `server/etcdserver/cluster_util.go`, `isCompatibleWithVers`, `allowedVersionRange`.
pub fn can_join(
    local: Version,
    cluster_versions: impl IntoIterator<Item = ClusterVersion>,
    downgrading: bool,
) -> bool {
    let mut range = ClusterVersion::MIN..=local.cluster();
    if downgrading {
        let next = ClusterVersion { minor: local.minor.saturating_add(1), ..local.cluster() };
        range = next..=next;
    }
    let mut known = false;
    cluster_versions.into_iter().all(|version| {
        known = true;
        range.contains(&version)
    }) && known
}

/// The error of parsing a version that is not `major.minor` or `major.minor.patch`.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("bad version {text:?}: want major.minor.patch")]
pub struct ParseVersionError {
    text: String,
}

impl FromStr for Version {
    type Err = ParseVersionError;

    /// Accepts `3.7`, `3.7.1` and `3.7.1-rc.0`.
    fn from_str(text: &str) -> Result<Self, ParseVersionError> {
        let bad = || ParseVersionError { text: text.to_owned() };
        let core = text.split(['-', '+']).next().unwrap_or_default();
        let mut numbers = core.split('.').map(|number| {
            let digits = !number.is_empty() && number.bytes().all(|byte| byte.is_ascii_digit());
            if digits { number.parse::<u16>().map_err(|_| bad()) } else { Err(bad()) }
        });
        let major = numbers.next().ok_or_else(bad)??;
        let minor = numbers.next().ok_or_else(bad)??;
        let patch = numbers.next().transpose()?.unwrap_or(0);
        if numbers.next().is_some() {
            return Err(bad());
        }
        Ok(Self { major, minor, patch })
    }
}

impl FromStr for ClusterVersion {
    type Err = ParseVersionError;

    /// Accepts the same texts as [`Version`], and drops the patch version.
    fn from_str(text: &str) -> Result<Self, ParseVersionError> {
        text.parse::<Version>().map(Version::cluster)
    }
}

impl fmt::Display for Version {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}.{}.{}", self.major, self.minor, self.patch)
    }
}

impl fmt::Display for ClusterVersion {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}.{}.0", self.major, self.minor)
    }
}

macro_rules! text {
    ($name:ident) => {
        impl TryFrom<String> for $name {
            type Error = ParseVersionError;

            fn try_from(text: String) -> Result<Self, ParseVersionError> {
                text.parse()
            }
        }

        impl From<$name> for String {
            fn from(version: $name) -> Self {
                version.to_string()
            }
        }
    };
}

text!(Version);
text!(ClusterVersion);
