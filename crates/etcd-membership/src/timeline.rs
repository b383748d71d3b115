//! Timelines, which tell histories apart that have the same cluster id.
//!
//! The ids of members and clusters only depend on flags. So they stay the same if a cluster is restored, forced, or
//! founded again, although its data is different. Raft cannot notice this.

use std::fmt;
use std::str::FromStr;

use sha1::{Digest as _, Sha1};

use crate::id::{ClusterId, OriginId, TimelineId, first_eight};

/// The history of a member's data, as far as the member knows it. The default is an unknown one.
///
/// Its text is `origin/id`. Both parts are hexadecimal, or empty if they are unknown.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct Timeline {
    /// The data before the first request. Founders and restored members know it before they reach a peer.
    pub origin: Option<OriginId>,
    /// The history since then.
    pub id: Option<TimelineId>,
}

/// The text is not a [`Timeline`].
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("bad timeline: want two hexadecimal numbers with a slash between them")]
#[non_exhaustive]
pub struct ParseTimelineError;

impl Timeline {
    /// Returns the timeline of a member that has applied no request yet.
    pub const fn starting_from(origin: OriginId) -> Self {
        Self { origin: Some(origin), id: None }
    }

    /// Returns whether the histories are known to be different. An unknown part conflicts with nothing.
    pub fn conflicts_with(self, other: Self) -> bool {
        self.origin.zip(other.origin).is_some_and(|(ours, theirs)| ours != theirs)
            || self.id.zip(other.id).is_some_and(|(ours, theirs)| ours != theirs)
    }
}

impl OriginId {
    /// The origin of a cluster that was founded without data.
    pub const EMPTY: Self = Self::new(0);

    /// Derives the origin of a restored cluster from bytes that identify its data.
    pub fn derive(fingerprint: &[u8]) -> Self {
        Self::new(first_eight(&Sha1::digest(fingerprint)))
    }
}

impl TimelineId {
    /// Derives the id from the data of the first log entry with a request. All members have the same entry, also
    /// under a leader of Go's etcd. Its request id contains the start time of a member, so it does not repeat.
    pub fn of_first_request(data: &[u8]) -> Self {
        Self::new(first_eight(&Sha1::digest(data)))
    }

    /// Returns the id for a cluster in which no member has seen the first request. It is not random, so members that
    /// choose it at the same time agree.
    pub const fn of_older_cluster(cluster: ClusterId) -> Self {
        Self::new(cluster.get())
    }
}

impl fmt::Display for Timeline {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.origin.map_or(Ok(()), |origin| origin.fmt(f))?;
        f.write_str("/")?;
        self.id.map_or(Ok(()), |id| id.fmt(f))
    }
}

impl FromStr for Timeline {
    type Err = ParseTimelineError;

    fn from_str(text: &str) -> Result<Self, ParseTimelineError> {
        let (origin, id) = text.split_once('/').ok_or(ParseTimelineError)?;
        Ok(Self { origin: parse_part(origin)?, id: parse_part(id)? })
    }
}

fn parse_part<T: FromStr>(text: &str) -> Result<Option<T>, ParseTimelineError> {
    (!text.is_empty()).then(|| text.parse().map_err(|_| ParseTimelineError)).transpose()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_known_parts_conflict() {
        for (left, right, conflicts) in [
            ("/", "1/2", false),
            ("1/", "1/2", false),
            ("1/", "/2", false),
            ("/2", "1/2", false),
            ("0/", "1/", true),
            ("0/2", "1/2", true),
            ("/2", "1/3", true),
        ] {
            let (left, right): (Timeline, Timeline) = (left.parse().unwrap(), right.parse().unwrap());
            assert_eq!(
                [left.conflicts_with(right), right.conflicts_with(left)],
                [conflicts; 2],
                "{left} {right}"
            );
        }
    }

    #[test]
    fn the_text_is_parsed_again() {
        for text in ["/", "0/", "/ab", "ffffffffffffffff/1"] {
            assert_eq!(text.parse::<Timeline>().unwrap().to_string(), text);
        }
        for text in ["", "1", "1/2/3", "x/1", "1/10000000000000000"] {
            assert_eq!(text.parse::<Timeline>(), Err(ParseTimelineError), "{text}");
        }
    }

    /// Members of different releases would refuse each other if these values changed.
    #[test]
    fn derived_ids_never_change() {
        assert_eq!(TimelineId::of_first_request(b"abc").to_string(), "a9993e364706816a");
        assert_eq!(OriginId::derive(b"abc").to_string(), "a9993e364706816a");
        assert_eq!(TimelineId::of_older_cluster(ClusterId::new(7)).get(), 7);
    }
}
