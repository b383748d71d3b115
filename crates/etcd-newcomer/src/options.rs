//! The input of a search.

use etcd_autopilot::{Settings, Size};
use etcd_membership::Urls;
use etcd_transport::PeerClient;
use tokio::sync::watch;

use crate::{Files, SeedSource};

/// The options of a [`Search`](crate::Search). It has no debug output, because it contains the token.
pub struct Options {
    /// `--name`.
    pub name: String,
    /// `--initial-advertise-peer-urls`.
    pub peer_urls: Urls,
    /// `--initial-cluster-token`. Requests must contain it.
    pub token: String,
    /// The number of voters that the cluster should have. Each round uses the current value.
    pub size: watch::Receiver<Size>,
    /// The source of the seeds.
    pub seeds: SeedSource,
    /// Whether the operator has said that the cluster exists, so that it must not be founded.
    pub is_existing: bool,
    /// Whether the data directory has the log of a member that was removed. Otherwise it must have no log, or one whose
    /// id is retired.
    pub is_removed: bool,
    /// The data directory. It must exist.
    pub files: Files,
    /// Connects to other members.
    pub client: PeerClient,
}

impl Options {
    /// Returns the settings for the next round.
    pub(crate) fn settings(&self) -> Settings {
        Settings::new(&self.name, self.peer_urls.to_strings(), *self.size.borrow())
    }
}
