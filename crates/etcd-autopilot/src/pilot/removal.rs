//! The removals that no newcomer has asked for.

use etcd_membership::Member;

use super::situation::Situation;
use crate::id::is_drawn;
use crate::{Cause, Decision, Peer, Wait};

impl<'a> Situation<'a> {
    /// Returns the removal that is due.
    pub(super) fn removal(self) -> Option<Decision> {
        let remove = |cause| move |member: &Member| Decision::Remove(member.clone(), cause);
        (self.surplus_voter().ok().map(remove(Cause::Surplus)))
            .or_else(|| self.caught_up_learner().and_then(|_| self.dead_voter()).map(remove(Cause::Dead)))
            .or_else(|| self.stuck_learner().map(remove(Cause::Stuck)))
    }

    /// Returns a stopped voter that the cluster does not need for its size, or the reason why there is none.
    pub(super) fn surplus_voter(self) -> Result<&'a Member, Wait> {
        let surplus = self.voters().count().saturating_sub(self.view.settings.size.get());
        if surplus == 0 {
            return Err(Wait::AboveSize);
        }
        self.check_same_size()?;
        // A displaced voter has a successor that waits for its place, so it is removed last.
        let is_displaced = |voter: &&Member| self.contact(voter).is_some_and(|contact| contact.is_displaced);
        let (displaced, stopped): (Vec<_>, Vec<_>) = self.silent_voters().partition(is_displaced);
        // With the wrong choice, a voter that never returns would keep the place of one that does.
        if stopped.len() > surplus {
            return Err(Wait::Ambiguous(stopped.into_iter().map(Peer::from).collect()));
        }
        let candidates = if stopped.is_empty() { displaced } else { stopped };
        let time = self.view.settings.timings.shrink_after();
        let due = candidates.into_iter().filter(|voter| self.is_silent_for(voter, time));
        let verdicts = due.map(|voter| self.check_removable(voter).map(|()| voter));
        verdicts.reduce(Result::or).unwrap_or(Err(Wait::AboveSize))
    }

    /// Returns a voter that has been silent for `--remove-dead-after`, and may be removed for a learner.
    pub(super) fn dead_voter(self) -> Option<&'a Member> {
        let timings = self.view.settings.timings;
        let time = timings.remove_dead_after?.max(timings.replace_after());
        self.check_same_size().ok()?;
        self.voters().find(|voter| self.is_silent_for(voter, time) && self.check_removable(voter).is_ok())
    }

    /// Returns a learner that an autopilot has added, and that makes no progress.
    fn stuck_learner(self) -> Option<&'a Member> {
        let time = self.view.settings.timings.drop_learner_after();
        self.learners().find(|learner| {
            let is_stuck = self.contact(learner).is_some_and(|contact| contact.stalled_for >= time);
            is_stuck && is_drawn(learner.id) && self.check_unprotected(learner).is_ok()
        })
    }

    fn check_removable(self, voter: &Member) -> Result<(), Wait> {
        self.check_unprotected(voter)?;
        self.check_quorum_without(voter)
    }

    /// Checks that all voters that are not silent have the size of this member. Otherwise a rollout is under way.
    fn check_same_size(self) -> Result<(), Wait> {
        let is_silent = |voter: &Member| self.silent_voters().any(|silent| silent.id == voter.id);
        for voter in self.voters().filter(|voter| voter.id != self.own && !is_silent(voter)) {
            let profile = self.contact(voter).and_then(|contact| contact.profile.as_ref());
            let size = profile.ok_or_else(|| Wait::UnknownSize(voter.into()))?.size;
            if size != self.view.settings.size {
                return Err(Wait::OtherSize(voter.name.clone(), size));
            }
        }
        Ok(())
    }
}
