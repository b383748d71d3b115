//! The replies of the seeds in one round.

use etcd_membership::Member;

use crate::{Peer, Profile, Reply, Running, Wait};

/// A seed, and the outcome of its probe.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Seed {
    /// The URL that was probed.
    pub url: String,
    /// The outcome.
    pub reply: Reply,
}

/// All seeds of one round.
#[derive(Clone, Copy)]
pub(super) struct Seeds<'a>(pub(super) &'a [Seed]);

impl<'a> Seeds<'a> {
    /// Returns the best view of the cluster that the seeds run, or `None` if they run none.
    ///
    /// # Errors
    /// If a seed belongs to another cluster. A newcomer cannot know which one is meant.
    pub(super) fn cluster(self) -> Result<Option<&'a Running>, Wait> {
        if let Some(seed) = self.0.iter().find(|seed| seed.reply == Reply::WrongToken) {
            return Err(Wait::WrongToken(seed.url.clone()));
        }
        for (url, one) in self.running() {
            if let Some((other, _)) = self.running().find(|(_, other)| !is_same_cluster(one, other)) {
                return Err(Wait::TwoClusters(url.to_owned(), other.to_owned()));
            }
        }
        // A learner may still replay old membership changes, and so may a member that has just restarted.
        let rank =
            |view: &&Running| (view.coordinator.is_some(), view.timeline.is_some(), view.term, view.progress);
        Ok(self.running().map(|(_, view)| view).max_by_key(rank))
    }

    /// Returns the member of `cluster` that decides join requests.
    pub(super) fn coordinator(self, cluster: &'a Running) -> Result<&'a Member, Wait> {
        if let Some(member) = cluster.members.iter().find(|member| Some(member.id) == cluster.coordinator) {
            return Ok(member);
        }
        if cluster.has_leader {
            return Err(Wait::Undecided("no voter with --cluster-size is known".to_owned()));
        }
        let is_present = |voter: &Member| {
            self.profiles().any(|profile| profile.id == voter.id) || cluster.hears.contains(&voter.id)
        };
        let voters = || cluster.members.iter().filter(|member| !member.is_learner);
        let missing: Vec<Peer> = voters().filter(|voter| !is_present(voter)).map(Peer::from).collect();
        Err(Wait::without_leader(voters().count(), missing))
    }

    /// Returns the profiles of all seeds.
    ///
    /// # Errors
    /// If a seed has not sent one. Such a seed may have data.
    pub(super) fn all_profiles(self) -> Result<Vec<&'a Profile>, Wait> {
        if let Some(seed) = self.0.iter().find(|seed| seed.reply == Reply::NoAutopilot) {
            return Err(Wait::SeedWithoutAutopilot(seed.url.clone()));
        }
        let describe = |seed: &Seed| match &seed.reply {
            Reply::Silent(reason) => Some(format!("{} ({reason})", seed.url)),
            _ => None,
        };
        let silent: Vec<String> = self.0.iter().filter_map(describe).collect();
        if silent.is_empty() { Ok(self.profiles().collect()) } else { Err(Wait::SilentSeeds(silent)) }
    }

    fn profiles(self) -> impl Iterator<Item = &'a Profile> {
        self.0.iter().filter_map(|seed| seed.reply.profile())
    }

    fn running(self) -> impl Iterator<Item = (&'a str, &'a Running)> {
        self.0.iter().filter_map(|seed| Some((seed.url.as_str(), seed.reply.profile()?.running()?)))
    }
}

fn is_same_cluster(one: &Running, other: &Running) -> bool {
    one.cluster_id == other.cluster_id
        && one.timeline.zip(other.timeline).is_none_or(|(one, other)| one == other)
}
