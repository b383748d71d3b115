//! Questions about a cluster, answered from a member's view and its last round.

use std::time::Duration;

use etcd_membership::{Member, MemberId};

use super::View;
use super::contacts::{Contact, Contacts};
use crate::id::is_drawn;
use crate::{Decision, Peer, Size, Wait};

/// All that one member knows at one moment.
#[derive(Clone, Copy)]
pub(super) struct Situation<'a> {
    pub(super) own: MemberId,
    pub(super) view: View<'a>,
    pub(super) contacts: &'a Contacts,
}

impl<'a> Situation<'a> {
    /// Returns the leader if it has an autopilot. Otherwise returns the lowest voter that has one, and follows a leader.
    ///
    /// Members may disagree for a short time. That is safe, because the log orders and validates all changes.
    pub(super) fn coordinator(self) -> Option<MemberId> {
        let leader = self.view.leader?;
        if leader == self.own || self.contacts.get(leader)?.has_autopilot? {
            return Some(leader);
        }
        let follows =
            |id| self.contacts.get(id).and_then(Contact::running).is_some_and(|view| view.has_leader);
        self.voters().map(|voter| voter.id).find(|id| *id == self.own || follows(*id))
    }

    /// Returns the promotion of a learner that is caught up, if the cluster has a place for it.
    pub(super) fn promotion(self) -> Option<Decision> {
        let (learner, size) = self.caught_up_learner()?;
        (self.voters().count() < self.places(size)).then(|| Decision::Promote(learner.clone()))
    }

    /// Returns the reason why this member or its cluster is not as it should be.
    pub(super) fn wait(self, is_caught_up: bool) -> Option<Wait> {
        let (voters, settings) = (self.voters().count(), self.view.settings);
        if self.view.leader.is_none() {
            return Some(Wait::without_leader(voters, self.silent_voters().map(Peer::from).collect()));
        }
        if !self.is_voter() {
            let is_full = is_caught_up && voters >= self.places(settings.size);
            return Some(if is_full { Wait::Full(voters) } else { Wait::CatchingUp });
        }
        if voters >= 2 * settings.size.get() {
            return Some(Wait::BelowQuorum(voters));
        }
        if voters > settings.size.get() {
            return Some(self.surplus_voter().err().unwrap_or(Wait::AboveSize));
        }
        let silent = self.voters().find(|voter| self.is_silent_for(voter, settings.timings.replace_after()));
        let below = (voters < settings.size.get()).then_some(Wait::BelowSize);
        silent.map(|voter| Wait::SilentVoter(voter.into())).or(below)
    }

    pub(super) fn is_voter(self) -> bool {
        self.voters().any(|voter| voter.id == self.own)
    }

    pub(super) fn voters(self) -> impl Iterator<Item = &'a Member> {
        self.view.cluster.voters()
    }

    pub(super) fn learners(self) -> impl Iterator<Item = &'a Member> {
        self.view.cluster.members().filter(|member| member.is_learner)
    }

    pub(super) fn silent_voters(self) -> impl Iterator<Item = &'a Member> {
        self.voters().filter(move |voter| self.is_silent_for(voter, Duration::ZERO))
    }

    pub(super) fn contact(self, member: &Member) -> Option<&'a Contact> {
        self.contacts.get(member.id)
    }

    /// Returns whether no member has heard `member` for this time.
    pub(super) fn is_silent_for(self, member: &Member, time: Duration) -> bool {
        let silent_for = self.contact(member).and_then(|contact| contact.silent_for);
        silent_for >= Some(time) && !self.view.connected.contains(&member.id)
    }

    /// Returns a learner that asks for its vote, and the size in its settings.
    pub(super) fn caught_up_learner(self) -> Option<(&'a Member, Size)> {
        self.learners().find_map(|learner| {
            let profile = self.contact(learner)?.profile.as_ref()?;
            profile.running()?.is_caught_up.then_some((learner, profile.size))
        })
    }

    /// Returns the number of voters up to which a member with this size may join.
    ///
    /// The largest size counts. A new size reaches the members one by one, and such a rollout may wait for this member.
    pub(super) fn places(self, size: Size) -> usize {
        let sizes = self.voters().filter_map(|voter| Some(self.contact(voter)?.profile.as_ref()?.size));
        sizes.fold(size.max(self.view.settings.size), Size::max).get()
    }

    /// Checks that a member has an autopilot. If no member has seen it, an autopilot must have drawn its id.
    pub(super) fn check_unprotected(self, member: &Member) -> Result<(), Wait> {
        match self.contact(member).and_then(|contact| contact.has_autopilot) {
            Some(true) => Ok(()),
            None if is_drawn(member.id) => Ok(()),
            _ => Err(Wait::Protected(member.into())),
        }
    }

    /// Checks that the voters without `member` have a quorum that this member is connected to.
    pub(super) fn check_quorum_without(self, member: &Member) -> Result<(), Wait> {
        let others = || self.voters().filter(|voter| voter.id != member.id);
        let is_missing = |voter: &&Member| voter.id != self.own && !self.view.connected.contains(&voter.id);
        let missing: Vec<Peer> = others().filter(is_missing).map(Peer::from).collect();
        if missing.len() * 2 < others().count() {
            return Ok(());
        }
        Err(Wait::Undecided(format!("too few voters would remain without {}", Peer::from(member))))
    }
}
