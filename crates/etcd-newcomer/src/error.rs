//! The errors that end a search.

use etcd_convert::ConvertError;
use etcd_discovery::DiscoveryError;
use etcd_files::FileError;

/// The search for a cluster cannot go on. Waiting would not help.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum SearchError {
    /// The data directory cannot be locked, usually because another process uses it.
    #[error(transparent)]
    Lock(#[from] ConvertError),
    /// A file in the data directory cannot be used.
    #[error(transparent)]
    File(#[from] FileError),
    /// The discovery token is not valid.
    #[error("cannot read the seeds from the discovery service")]
    Discovery(#[from] DiscoveryError),
}
