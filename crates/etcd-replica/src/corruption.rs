//! Compares the hashes of members to find different data.

pub(crate) mod checker;
mod dispute;

use std::collections::BTreeMap;

use etcd_membership::MemberId;
use etcd_mvcc::HashKv;
use etcd_transport::HashKvReply;

/// The hash of this member, and its revision at that time.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct OwnHash {
    pub(crate) hash: HashKv,
    pub(crate) revision: i64,
}

/// The response of one peer, or `None` if there was none.
pub(crate) type PeerHash = (MemberId, Option<HashKvReply>);

/// Returns the peers that have a different hash for the same compaction.
///
/// # Source
/// etcd `server/etcdserver/corrupt.go` InitialCheck.
pub(crate) fn differing(own: HashKv, peers: &[PeerHash]) -> Vec<MemberId> {
    let differs = |response: &HashKvReply| {
        response.compact_revision == own.compact_revision && response.hash != own.hash
    };
    let found = peers.iter().filter(|(_, response)| response.as_ref().is_some_and(differs));
    found.map(|(id, _)| *id).collect()
}

/// Returns the member whose data is corrupt, from the view of the leader. `before` is the leader's hash before the
/// requests to the peers. `after` is its hash after these requests and a linearizable read.
///
/// # Source
/// etcd `server/etcdserver/corrupt.go` PeriodicCheck.
pub(crate) fn periodic(
    local: MemberId,
    before: OwnHash,
    after: OwnHash,
    peers: &[PeerHash],
) -> Option<MemberId> {
    let same_state = after.revision == before.revision
        && after.hash.compact_revision == before.hash.compact_revision
        && after.hash.hash_revision == before.hash.hash_revision;
    if same_state && after.hash.hash != before.hash.hash {
        return Some(local);
    }
    let responses = peers.iter().filter_map(|(id, response)| response.map(|response| (*id, response)));
    for (id, response) in responses {
        // `after` follows a linearizable read, so no correct peer can be ahead of it.
        let is_ahead = response.header.revision > after.revision
            || response.compact_revision > after.hash.compact_revision;
        let differs = response.compact_revision == before.hash.compact_revision
            && response.hash_revision_or(before.hash.hash_revision) == before.hash.hash_revision
            && response.hash != before.hash.hash;
        if is_ahead || differs {
            return Some(id);
        }
    }
    None
}

/// The result of comparing the hashes of a compaction.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum Verdict {
    /// All members have the same hash.
    Same,
    /// All members that have responded have the same hash.
    Open,
    /// These members differ from the majority. The list is empty if there is no majority.
    Corrupt(Vec<MemberId>),
}

/// # Source
/// etcd `server/etcdserver/corrupt.go` CompactHashCheck and checkPeerHashes.
pub(crate) fn compacted(local: MemberId, own: HashKv, peers: &[PeerHash]) -> Verdict {
    let mut groups: BTreeMap<u32, Vec<MemberId>> = BTreeMap::from([(own.hash, vec![local])]);
    let mut checked = 0;
    for (id, response) in peers {
        if let Some(response) = response.filter(|response| response.compact_revision == own.compact_revision)
        {
            checked += 1;
            groups.entry(response.hash).or_default().push(*id);
        }
    }
    if groups.len() == 1 {
        return if checked == peers.len() { Verdict::Same } else { Verdict::Open };
    }
    let quorum = peers.len().div_ceil(2) + 1;
    let majority = groups.values().position(|members| members.len() >= quorum);
    let Some(majority) = majority else { return Verdict::Corrupt(Vec::new()) };
    let others = groups.into_values().enumerate().filter(|(group, _)| *group != majority);
    Verdict::Corrupt(others.flat_map(|(_, members)| members).collect())
}

/// Older members do not return the revision of their hash. It is the requested one.
trait HashRevision {
    fn hash_revision_or(&self, asked: i64) -> i64;
}

impl HashRevision for HashKvReply {
    fn hash_revision_or(&self, asked: i64) -> i64 {
        if self.hash_revision == 0 { asked } else { self.hash_revision }
    }
}

#[cfg(test)]
mod tests {
    use etcd_transport::HashKvHeader;

    use super::*;

    const LOCAL: MemberId = MemberId::new(1);

    fn hash(hash: u32, compact_revision: i64, hash_revision: i64) -> HashKv {
        HashKv { hash, compact_revision, hash_revision }
    }

    fn own(value: u32, compact_revision: i64, revision: i64) -> OwnHash {
        OwnHash { hash: hash(value, compact_revision, revision), revision }
    }

    fn peer(id: u64, hash: u32, compact_revision: i64, revision: i64) -> PeerHash {
        let header = HashKvHeader { revision, ..HashKvHeader::default() };
        let response = HashKvReply { header, hash, compact_revision, ..HashKvReply::default() };
        (MemberId::new(id), Some(response))
    }

    #[test]
    fn the_first_check_compares_what_is_comparable() {
        let peers = [peer(2, 7, 5, 9), peer(3, 8, 5, 9), peer(4, 8, 6, 9), (MemberId::new(5), None)];
        assert_eq!(differing(hash(7, 5, 9), &peers), [MemberId::new(3)]);
    }

    #[test]
    fn the_periodic_check_names_one_member() {
        let id = |id: u64| Some(MemberId::new(id));
        for (what, before, after, peers, want) in [
            ("all the same", own(7, 5, 9), own(7, 5, 9), vec![peer(2, 7, 5, 9)], None),
            ("no peer answers", own(7, 5, 9), own(7, 5, 9), vec![(MemberId::new(2), None)], None),
            ("the leader itself", own(7, 5, 9), own(8, 5, 9), vec![], id(1)),
            ("the leader went on", own(7, 5, 9), own(8, 5, 10), vec![peer(2, 7, 5, 10)], None),
            ("a peer differs", own(7, 5, 9), own(7, 5, 9), vec![peer(2, 7, 5, 9), peer(3, 8, 5, 9)], id(3)),
            ("another compaction", own(7, 5, 9), own(9, 6, 9), vec![peer(2, 8, 6, 9)], None),
            ("a peer is ahead", own(7, 5, 9), own(7, 5, 9), vec![peer(2, 7, 5, 10)], id(2)),
            ("a peer has compacted more", own(7, 5, 9), own(7, 5, 9), vec![peer(2, 8, 6, 9)], id(2)),
        ] {
            assert_eq!(periodic(LOCAL, before, after, &peers), want, "{what}");
        }
    }

    #[test]
    fn the_majority_of_a_compaction_is_right() {
        let ids = |ids: &[u64]| Verdict::Corrupt(ids.iter().map(|id| MemberId::new(*id)).collect());
        let own = hash(7, 5, 9);
        for (peers, want) in [
            (vec![], Verdict::Same),
            (vec![peer(2, 7, 5, 9), peer(3, 7, 5, 9)], Verdict::Same),
            (vec![peer(2, 7, 5, 9), peer(3, 7, 4, 9)], Verdict::Open),
            (vec![peer(2, 7, 5, 9), (MemberId::new(3), None)], Verdict::Open),
            (vec![peer(2, 7, 5, 9), peer(3, 8, 5, 9)], ids(&[3])),
            (vec![peer(2, 8, 5, 9), peer(3, 8, 5, 9)], ids(&[1])),
            (vec![peer(2, 8, 5, 9), peer(3, 9, 5, 9)], ids(&[])),
            (vec![peer(2, 8, 5, 9)], ids(&[])),
        ] {
            assert_eq!(compacted(LOCAL, own, &peers), want, "{peers:?}");
        }
    }
}
