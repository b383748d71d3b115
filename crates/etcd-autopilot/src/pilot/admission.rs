//! The decision of a join request.
//!
//! A newcomer replaces its former self in three changes: remove, add as learner, promote. Adding it first would give a
//! cluster of three a fourth voter, and a quorum that tolerates no further failure.

use std::time::Duration;

use etcd_membership::Member;

use super::situation::Situation;
use crate::{Cause, Decision, JoinRequest, JoinResponse, Phase, Reply, Wait};

/// The next step for a join request.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Admission {
    /// Propose this change. When it is applied, decide the request again.
    Propose(Decision),
    /// Send this response.
    Respond(JoinResponse),
}

/// Decides a request. `situation` is `None` if this member does not coordinate.
pub(super) fn admit(situation: Option<Situation<'_>>, request: &JoinRequest, callback: &Reply) -> Admission {
    let Some(situation) = situation.filter(|situation| situation.view.cluster.id() == request.cluster_id)
    else {
        let wait = Wait::Undecided("the request has not reached the coordinator".to_owned());
        return Admission::Respond(JoinResponse::Wait(wait));
    };
    if situation.view.cluster.is_removed(request.id) {
        return Admission::Respond(JoinResponse::IdRemoved);
    }
    if situation.view.cluster.member(request.id).is_some() {
        return Admission::Respond(JoinResponse::Admitted);
    }
    match situation.next_change(request, callback) {
        Ok(decision) => Admission::Propose(decision),
        Err(wait) => Admission::Respond(JoinResponse::Wait(wait)),
    }
}

impl Situation<'_> {
    fn next_change(self, request: &JoinRequest, callback: &Reply) -> Result<Decision, Wait> {
        let former: Vec<&Member> =
            self.view.cluster.members().filter(|member| is_former(member, request)).collect();
        former.iter().try_for_each(|member| self.check_replaceable(member))?;
        check_callback(request, callback)?;
        let staying = self.voters().filter(|voter| !is_former(voter, request)).count();
        if staying >= self.places(request.size) && self.dead_voter().is_none() {
            return Err(Wait::Full(staying));
        }
        if let Some(member) = former.first() {
            self.check_quorum_without(member)?;
            return Ok(Decision::Remove((*member).clone(), Cause::Replaced));
        }
        // The limit for learners is a local flag. Only a single learner is accepted by all members.
        if let Some(learner) = self.learners().next() {
            return Err(Wait::OtherLearner(learner.into()));
        }
        Ok(Decision::Admit(Member {
            id: request.id,
            peer_urls: request.peer_urls.clone(),
            is_learner: true,
            name: request.name.clone(),
            client_urls: Vec::new(),
        }))
    }

    fn check_replaceable(self, member: &Member) -> Result<(), Wait> {
        let is_displaced = self.contact(member).is_some_and(|contact| contact.is_displaced);
        if !is_displaced && !self.is_silent_for(member, Duration::ZERO) {
            return Err(Wait::Twin(member.into()));
        }
        self.check_unprotected(member)?;
        if !self.is_silent_for(member, self.view.settings.timings.replace_after()) {
            return Err(Wait::FormerSelf(member.into()));
        }
        Ok(())
    }
}

/// Checks that the URLs in the request lead to its sender. An unreachable learner would keep all others out.
fn check_callback(request: &JoinRequest, callback: &Reply) -> Result<(), Wait> {
    let reason = match callback {
        Reply::Profile(profile)
            if profile.id == request.id && matches!(profile.phase, Phase::Empty { .. }) =>
        {
            return Ok(());
        }
        Reply::Silent(reason) => reason,
        _ => "another member responds there",
    };
    Err(Wait::Unreachable(reason.to_owned()))
}

fn is_former(member: &Member, request: &JoinRequest) -> bool {
    (member.is_started() && member.name == request.name)
        || member.peer_urls.iter().any(|url| request.peer_urls.contains(url))
}
