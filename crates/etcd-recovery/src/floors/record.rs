//! The floors in a file.
//!
//! ```text
//! <CRC-32C of the JSON, 8 hexadecimal digits> <JSON>\n    written with the file, and synced
//! <CRC-32C of the JSON, 8 hexadecimal digits> <JSON>\n    optional; newer indexes, overwritten in place, not synced
//! ```
//!
//! Indexes change with each write of a client. A sync for them would double the disk writes of a quiet cluster.

use std::collections::BTreeMap;

use etcd_membership::{ClusterId, Member, MemberId, Timeline};
use serde::{Deserialize, Serialize};

use super::Floor;

/// The floors and members that a member keeps over restarts.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Record {
    /// The cluster that the floors belong to.
    pub cluster: ClusterId,
    /// The timeline that the floors belong to.
    #[serde(with = "crate::timeline_text")]
    pub timeline: Timeline,
    /// The member that has stored them.
    pub local: MemberId,
    /// All members, ordered by id. A member with a damaged database finds its peers here.
    pub members: Vec<Member>,
    pub(super) floors: BTreeMap<MemberId, Floor>,
    pub(super) witnessed: BTreeMap<MemberId, Floor>,
}

impl Record {
    /// The name of the file, beside the database.
    pub const FILE: &str = "floors";

    /// Returns the newest intact record in the content of a file, or `None` if there is none.
    pub fn decode(file: &[u8]) -> Option<Self> {
        file.split(|byte| *byte == b'\n').take(2).filter_map(Self::decode_line).last()
    }

    /// Returns one line of the file.
    pub fn encode(&self) -> Vec<u8> {
        let json = serde_json::to_vec(self).unwrap_or_else(|error| unreachable!("floors as JSON: {error}"));
        [checksum(&json).as_bytes(), &json, b"\n"].concat()
    }

    /// Returns the floor of a member. It is zero if nothing is known.
    pub fn floor_of(&self, member: MemberId) -> Floor {
        self.floors.get(&member).copied().unwrap_or_default()
    }

    /// Returns whether only indexes differ from `synced`. Otherwise this record must be synced.
    pub fn is_same_milestone(&self, synced: &Self) -> bool {
        self.without_indexes() == synced.without_indexes()
    }

    fn without_indexes(&self) -> Self {
        let mut record = self.clone();
        for floors in [&mut record.floors, &mut record.witnessed] {
            floors.values_mut().for_each(|floor| floor.index = 0);
            floors.retain(|_, floor| *floor != Floor::default());
        }
        record
    }

    fn decode_line(line: &[u8]) -> Option<Self> {
        let (stored, json) = line.split_at_checked(CHECKSUM_BYTES)?;
        (stored == checksum(json).as_bytes()).then(|| serde_json::from_slice(json).ok())?
    }
}

/// The length of the checksum and of the blank after it.
const CHECKSUM_BYTES: usize = 9;

fn checksum(json: &[u8]) -> String {
    format!("{:08x} ", crc32c::crc32c(json))
}
