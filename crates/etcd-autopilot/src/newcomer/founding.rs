//! The conditions for a new cluster.
//!
//! Each member publishes the founders that its last round has found. It founds the cluster when all of them have published
//! the list that it finds itself. This has two effects:
//!
//! - Every founder was empty in two rounds. So there was a moment at which all were empty, and no data existed.
//! - Running members never have different lists. An id that is gone does not return, so a member that has published a
//!   newer list cannot find an older one again. Without the published lists, a member with a slow round could found
//!   with an id that was just wiped, while the others found with its successor.

use std::collections::{BTreeMap, BTreeSet};

use etcd_membership::{Member, MemberId};

use crate::{Bar, Phase, Profile, Size, Wait};

/// Returns the founders of a possible cluster, ordered by id. No member in `profiles` is running.
pub(super) fn founders(own: MemberId, size: Size, profiles: &[&Profile]) -> Result<Vec<Member>, Wait> {
    for profile in profiles {
        let bar = match profile.phase {
            Phase::Empty { bar, .. } => bar,
            Phase::Retired | Phase::Running(_) => Some(Bar::OldData),
        };
        if let Some(bar) = bar {
            return Err(Wait::Barred(profile.name.clone(), bar));
        }
        if profile.size != size {
            return Err(Wait::OtherSize(profile.name.clone(), profile.size));
        }
    }
    let founders: BTreeMap<_, _> = profiles.iter().map(|profile| (profile.id, founder(profile))).collect();
    if founders.len() != size.get() {
        return Err(Wait::SeedCount(founders.len(), size));
    }
    if !founders.contains_key(&own) {
        return Err(Wait::NotASeed);
    }
    let founders: Vec<Member> = founders.into_values().collect();
    check_distinct(&founders)?;
    Ok(founders)
}

/// Checks that all members have found these founders in their last round.
pub(super) fn check_confirmed(list: &[Member], profiles: &[&Profile]) -> Result<(), Wait> {
    let confirms =
        |profile: &Profile| matches!(&profile.phase, Phase::Empty { founders, .. } if founders == list);
    match profiles.iter().find(|profile| !confirms(profile)) {
        Some(profile) => Err(Wait::Confirmation(profile.name.clone())),
        None => Ok(()),
    }
}

fn check_distinct(founders: &[Member]) -> Result<(), Wait> {
    let names = founders.iter().map(|founder| &founder.name);
    let urls = founders.iter().flat_map(|founder| founder.peer_urls.iter().collect::<BTreeSet<_>>());
    let mut taken = BTreeSet::new();
    names
        .chain(urls)
        .find(|text| !taken.insert(*text))
        .map_or(Ok(()), |text| Err(Wait::Duplicate(text.clone())))
}

fn founder(profile: &Profile) -> Member {
    Member {
        id: profile.id,
        peer_urls: profile.peer_urls.clone(),
        is_learner: false,
        name: profile.name.clone(),
        client_urls: Vec::new(),
    }
}
