//! Notices that a data directory is a copy of another member's.
//!
//! Flags cannot tell a copy from its original: a member ignores its `initial-*` flags after the first start. So it asks
//! which process responds at the peer URLs that the cluster has registered. The original is the one at the URL of its id.

use etcd_membership::{MemberId, Timeline};
use serde::{Deserialize, Serialize};

use super::table::have_one_id;

/// One start of a member.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct Process {
    /// The id in its log.
    pub member: MemberId,
    /// A random number that is drawn at the start.
    pub run: u64,
    /// The timeline of its data.
    #[serde(with = "crate::timeline_text")]
    pub timeline: Timeline,
}

/// A process of the same cluster has responded at a registered peer URL.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Sighting {
    /// The member that has this URL, according to this member or one of its peers.
    pub owner: MemberId,
    /// The URL.
    pub url: String,
    /// The process.
    pub process: Process,
}

/// The place at which a member runs.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Place {
    /// At its own peer URL. It need not look again.
    Home,
    /// Somewhere else, or it cannot reach its own URL. It goes on, because it may have moved before a `member update`.
    Unknown,
    /// At the URL of another member, and with another name than its own. It must wait: while no original runs, its
    /// directory may be the only one with this id.
    Misplaced {
        /// The other member.
        owner: MemberId,
        /// The URL.
        url: String,
    },
    /// Another process with its id runs at its URL, but may have another history. It must wait.
    Taken {
        /// The URL.
        url: String,
    },
    /// Its original runs at its URL. It must stop, and the id still belongs to the original.
    Copy {
        /// The URL.
        url: String,
    },
}

/// Decides the [`Place`] of a member, in rounds.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Locator {
    is_renamed: bool,
    /// The result of the previous round.
    last: Option<Place>,
}

impl Process {
    /// Returns whether `other` is another process with this id, and not known to have another history.
    pub fn is_twin_of(&self, other: &Self) -> bool {
        self.member == other.member && self.run != other.run && !self.timeline.conflicts_with(other.timeline)
    }
}

impl Place {
    /// Returns whether the member may exchange Raft messages.
    pub const fn allows_raft(&self) -> bool {
        matches!(self, Self::Home | Self::Unknown)
    }
}

impl Locator {
    /// Creates a locator. `is_renamed` is whether the name in the flags differs from the one in the data. Without that,
    /// a member at the URL of another one has only got its address.
    pub const fn new(is_renamed: bool) -> Self {
        Self { is_renamed, last: None }
    }

    /// Returns whether the next round must also ask the URLs of the other members. Only the start can show that a
    /// directory is misplaced. Later, a wrong `member add` would stop a healthy member.
    pub const fn asks_others(&self) -> bool {
        self.is_renamed && self.last.is_none()
    }

    /// Returns the place that the sightings of a round show so far.
    pub fn locate(&self, own: &Process, sightings: &[Sighting]) -> Place {
        let at_own_url = || sightings.iter().filter(|seen| seen.owner == own.member);
        if at_own_url().any(|seen| seen.process.run == own.run) {
            return Place::Home;
        }
        let twin = at_own_url().find(|seen| own.is_twin_of(&seen.process));
        let itself = sightings.iter().find(|seen| seen.process.run == own.run);
        match (twin, &self.last, itself) {
            (Some(seen), ..) if have_one_id(own.timeline, seen.process.timeline) => {
                Place::Copy { url: seen.url.clone() }
            }
            (_, Some(misplaced @ Place::Misplaced { .. }), _) => misplaced.clone(),
            (_, _, Some(seen)) if self.asks_others() => {
                Place::Misplaced { owner: seen.owner, url: seen.url.clone() }
            }
            (Some(seen), ..) => Place::Taken { url: seen.url.clone() },
            _ => Place::Unknown,
        }
    }

    /// Ends a round, and returns its result.
    pub fn conclude(&mut self, own: &Process, sightings: &[Sighting]) -> Place {
        let place = self.locate(own, sightings);
        self.last = Some(place.clone());
        place
    }
}
