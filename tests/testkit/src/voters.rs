//! Finds out whether a change of the membership is complete.

use std::collections::BTreeSet;

use crate::probe::{Probe, Readiness};

/// Returns the ids of `members`, given by name and probe, if all are ready and each knows exactly these as the voters.
/// Learners are ignored.
///
/// Each process is asked for its own id. A name is not enough: a member that has lost its data has the name of its
/// former self, which stays in the list for a while.
///
/// # Errors
/// The state that was observed instead, for [`wait_until`](crate::wait_until).
pub fn voter_ids<'a>(members: impl IntoIterator<Item = (&'a str, &'a Probe)>) -> Result<Vec<u64>, String> {
    let members: Vec<_> = members.into_iter().collect();
    let lists = members.iter().map(|(name, probe)| known_voters(name, probe, members.len()));
    let lists = lists.collect::<Result<Vec<_>, _>>()?;
    // The metrics come last, because they are slow on a busy machine.
    let ids = members.iter().map(|(name, probe)| own_id(name, probe)).collect::<Result<Vec<_>, _>>()?;
    let expected: BTreeSet<_> = ids.iter().copied().collect();
    match members.iter().zip(lists).find(|(_, voters)| *voters != expected) {
        Some(((name, _), voters)) => Err(format!("{name} knows the voters {voters:x?}, not {expected:x?}")),
        None => Ok(ids),
    }
}

/// Returns the voters that a member knows, if it is ready and they are `count`.
fn known_voters(name: &str, probe: &Probe, count: usize) -> Result<BTreeSet<u64>, String> {
    if let Readiness::NotReady(reason) = probe.readiness().map_err(|error| error.to_string())? {
        return Err(format!("{name} is not ready: {}", reason.trim_end()));
    }
    let known = probe.members().map_err(|error| error.to_string())?;
    let voters: BTreeSet<_> =
        known.iter().filter(|member| !member.is_learner).map(|member| member.id).collect();
    if voters.len() == count { Ok(voters) } else { Err(format!("{name} knows {} voters", voters.len())) }
}

fn own_id(name: &str, probe: &Probe) -> Result<u64, String> {
    let metrics = probe.metrics().map_err(|error| error.to_string())?;
    let id = metrics.server_id().and_then(|id| u64::from_str_radix(id, 16).ok());
    id.ok_or_else(|| format!("{name} reports no id"))
}
