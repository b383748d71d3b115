//! Finds out what a damaged member still knows about its cluster. The database cannot be asked.

use std::collections::{BTreeMap, BTreeSet};

use etcd_convert::{known_timeline, stored_floors};
use etcd_membership::{Change, Member, MemberId, Timeline, UrlsMap};
use etcd_proto::prost::Message as _;
use etcd_proto::raftpb::ConfChange;
use etcd_wal::{FsDisk, Summary};

use crate::Options;

/// The id of a member, and the other members.
#[derive(Debug, Clone, Default)]
pub(crate) struct Known {
    pub(crate) id: Option<MemberId>,
    pub(crate) timeline: Timeline,
    pub(crate) peers: Vec<Peer>,
}

/// Another member.
#[derive(Debug, Clone)]
pub(crate) struct Peer {
    /// `None` if only the flags name it.
    pub(crate) id: Option<MemberId>,
    /// Its name, or else its id.
    pub(crate) name: String,
    pub(crate) urls: Vec<String>,
}

impl Known {
    /// Returns the knowledge of a running member.
    pub(crate) fn of(options: &Options, id: MemberId, members: &[Member]) -> Self {
        let peers = members.iter().filter(|member| member.id != id).map(Peer::from).collect();
        Self { id: Some(id), timeline: timeline(options), peers }
    }

    /// Reads the file of the floors. Without it, the log and then the flags name the peers.
    pub(crate) fn load(options: &Options) -> Self {
        let record = stored_floors(&options.location.snap);
        if let Some(record) = record.filter(|record| !record.members.is_empty()) {
            return Self::of(options, record.local, &record.members);
        }
        let summary = etcd_wal::inspect(&FsDisk, &options.location.wal).ok();
        let id = summary.as_ref().and_then(|summary| summary.metadata).map(|ids| MemberId::new(ids.node_id));
        let (mut peers, is_complete) = summary.map(|summary| peers_in_log(&summary, id)).unwrap_or_default();
        if !is_complete {
            let flagged = peers_in_flags(options);
            let is_new = |new: &Peer| !peers.iter().any(|peer: &Peer| peer.has_any(&new.urls));
            let new: Vec<Peer> = flagged.into_iter().filter(is_new).collect();
            peers.extend(new);
        }
        Self { id, timeline: timeline(options), peers }
    }
}

impl Peer {
    pub(crate) fn has_any(&self, urls: &[String]) -> bool {
        self.urls.iter().any(|url| urls.contains(url))
    }
}

impl From<&Member> for Peer {
    fn from(member: &Member) -> Self {
        let name = if member.name.is_empty() { member.id.to_string() } else { member.name.clone() };
        Self { id: Some(member.id), name, urls: member.peer_urls.clone() }
    }
}

fn timeline(options: &Options) -> Timeline {
    known_timeline(&options.location.snap).unwrap_or_default()
}

/// Returns the peers whose URLs are still in the log, and whether those are all.
fn peers_in_log(summary: &Summary, own: Option<MemberId>) -> (Vec<Peer>, bool) {
    let marked = summary.mark.conf_state.iter().flat_map(|state| state.voters.iter().chain(&state.learners));
    let mut ids: BTreeSet<MemberId> = marked.map(|id| MemberId::new(*id)).collect();
    let mut peers = BTreeMap::new();
    for change in summary.conf_changes.iter().filter_map(|entry| ConfChange::decode(entry.data.clone()).ok())
    {
        match Change::decode(change.r#type, change.node_id, &change.context) {
            Ok(Change::Add(member)) => {
                ids.insert(member.id);
                peers.insert(member.id, Peer::from(&member));
            }
            Ok(Change::Update { id, peer_urls }) => {
                peers.insert(id, Peer { id: Some(id), name: id.to_string(), urls: peer_urls });
            }
            Ok(Change::Remove(id)) => _ = ids.remove(&id),
            _ => {}
        }
    }
    peers.retain(|id, _| ids.contains(id) && Some(*id) != own);
    let has_own = own.is_some_and(|own| ids.contains(&own));
    let is_complete = summary.corruption.is_none() && has_own && peers.len() + 1 == ids.len();
    (peers.into_values().collect(), is_complete)
}

fn peers_in_flags(options: &Options) -> Vec<Peer> {
    let Ok(members) = options.initial_cluster.parse::<UrlsMap>() else { return Vec::new() };
    let peers =
        members.iter().map(|(name, urls)| Peer { id: None, name: name.to_string(), urls: urls.to_strings() });
    peers.filter(|peer| peer.name != options.name && !peer.has_any(&options.peer_urls)).collect()
}
