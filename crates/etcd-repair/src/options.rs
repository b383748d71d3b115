//! The input of a repair.

use etcd_convert::Location;

/// The options of a [`Repair`](crate::Repair).
#[derive(Debug, Clone)]
pub struct Options {
    /// The data directory. It need not exist.
    pub location: Location,
    /// `--name`.
    pub name: String,
    /// `--initial-advertise-peer-urls`.
    pub peer_urls: Vec<String>,
    /// `--initial-cluster`. It names the peers if no file does any more.
    pub initial_cluster: String,
    /// `--auto-repair`.
    pub may_repair: bool,
    /// Whether the member has a cluster size.
    pub has_autopilot: bool,
}
