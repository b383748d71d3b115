//! The knowledge of a member about the others, from its rounds.

use std::collections::BTreeMap;
use std::time::Duration;

use etcd_membership::MemberId;

use super::View;
use crate::{Profile, Reply, Roster, Running};

/// The contacts of all other members.
#[derive(Debug, Clone, Default)]
pub(super) struct Contacts(BTreeMap<MemberId, Contact>);

/// The knowledge about one member.
#[derive(Debug, Clone, Default)]
pub(super) struct Contact {
    /// The member's response in the last round.
    pub(super) profile: Option<Profile>,
    /// Whether the member had an autopilot when it last responded. `None` if no member is known to have seen it.
    pub(super) has_autopilot: Option<bool>,
    /// Whether the member has shown in the last round if it has an autopilot.
    is_identified: bool,
    /// Whether a process with another id has responded at its URL in the last round.
    pub(super) is_displaced: bool,
    /// Whether this member had direct contact with it in the last round.
    is_heard: bool,
    /// The time for which no member has heard it. `None` if one has in the last round.
    pub(super) silent_for: Option<Duration>,
    /// The last progress that it has reported.
    progress: u64,
    /// The time for which it has neither made progress nor been caught up.
    pub(super) stalled_for: Duration,
}

impl Contacts {
    pub(super) fn from_roster(roster: &Roster) -> Self {
        let contact = |has_autopilot| Contact { has_autopilot: Some(has_autopilot), ..Contact::default() };
        Self(roster.0.iter().map(|(id, has_autopilot)| (*id, contact(*has_autopilot))).collect())
    }

    pub(super) fn roster(&self) -> Roster {
        Roster(self.0.iter().filter_map(|(id, contact)| Some((*id, contact.has_autopilot?))).collect())
    }

    /// Records the replies of a round that took `elapsed`. Members without a reply are new, or were removed.
    pub(super) fn update(
        &mut self,
        own: MemberId,
        view: &View<'_>,
        replies: Vec<(MemberId, Reply)>,
        elapsed: Duration,
    ) {
        let mut known = std::mem::take(&mut self.0);
        for (id, reply) in replies.into_iter().filter(|(id, _)| *id != own) {
            let mut contact = known.remove(&id).unwrap_or_default();
            contact.record(id, reply, view.connected.contains(&id));
            contact.record_progress(elapsed);
            self.0.insert(id, contact);
        }
        let witnesses = self.0.values().filter_map(Contact::running);
        let heard: Vec<MemberId> =
            witnesses.flat_map(|witness| &witness.hears).copied().chain(self.heard()).collect();
        for (id, contact) in &mut self.0 {
            let silent_for = contact.silent_for.map_or(Duration::ZERO, |time| time + elapsed);
            contact.silent_for = (!heard.contains(id)).then_some(silent_for);
        }
        self.merge_rosters();
    }

    /// Takes over what others know about the members that have not responded. Nobody knows whose knowledge is newer, so
    /// "no autopilot" wins: that only leaves the removal to the operator.
    fn merge_rosters(&mut self) {
        let rosters: Vec<Roster> =
            self.0.values().filter_map(Contact::running).map(|witness| witness.roster.clone()).collect();
        for (id, contact) in self.0.iter_mut().filter(|(_, contact)| !contact.is_identified) {
            let reports = rosters.iter().filter_map(|roster| roster.has_autopilot(*id));
            contact.has_autopilot = reports.chain(contact.has_autopilot).min();
        }
    }

    /// Lets all silences and stalls begin now.
    pub(super) fn restart_timers(&mut self) {
        for contact in self.0.values_mut() {
            contact.silent_for = contact.silent_for.and(Some(Duration::ZERO));
            contact.stalled_for = Duration::ZERO;
        }
    }

    pub(super) fn get(&self, id: MemberId) -> Option<&Contact> {
        self.0.get(&id)
    }

    /// Returns the members with which this one had direct contact in the last round.
    pub(super) fn heard(&self) -> impl Iterator<Item = MemberId> {
        self.0.iter().filter(|(_, contact)| contact.is_heard).map(|(id, _)| *id)
    }
}

impl Contact {
    /// Returns the member's view in the last round, if it runs Raft.
    pub(super) fn running(&self) -> Option<&Running> {
        self.profile.as_ref()?.running()
    }

    fn record(&mut self, id: MemberId, reply: Reply, is_connected: bool) {
        self.is_displaced = reply.profile().is_some_and(|profile| profile.id != id);
        self.is_heard = is_connected || !(self.is_displaced || matches!(reply, Reply::Silent(_)));
        let (shown, profile) = match reply {
            Reply::Profile(profile) if profile.id == id => (Some(true), Some(profile)),
            // This reply has no id. Only the connection shows that it comes from this member.
            Reply::NoAutopilot if is_connected => (Some(false), None),
            _ => (None, None),
        };
        self.profile = profile;
        self.is_identified = shown.is_some();
        self.has_autopilot = shown.or(self.has_autopilot);
    }

    fn record_progress(&mut self, elapsed: Duration) {
        match self.running().map(|running| (running.progress, running.is_caught_up)) {
            Some((progress, is_caught_up)) if is_caught_up || progress != self.progress => {
                (self.progress, self.stalled_for) = (progress, Duration::ZERO);
            }
            _ => self.stalled_for += elapsed,
        }
    }
}
