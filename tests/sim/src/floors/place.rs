//! Asks which processes respond at the registered addresses, so that a copy notices its original.

use etcd_membership::MemberId;
use etcd_recovery::floors::{Place, Process, Sighting};

use crate::member::{Member, Stop};
use crate::recovery::Flaw;
use crate::world::World;

impl World {
    /// Runs one round, until the member has found itself at its own address.
    pub(super) fn locate(&mut self, site: u64) -> Result<(), Stop> {
        let Some(mut locator) = self.keeper(site).locator.take() else { return Ok(()) };
        let member = &self.members[&site];
        let mut owners = vec![member.dir.id];
        if locator.asks_others() {
            let all = member.history().cluster.members().map(|other| other.id.get());
            owners.extend(all.filter(|other| *other != member.dir.id));
        }
        let sightings: Vec<_> = owners.into_iter().filter_map(|owner| self.sight(site, owner)).collect();
        let place = match self.process(member).filter(|_| !self.setup.has(Flaw::NoLocator)) {
            Some(own) => locator.conclude(&own, &sightings),
            None => Place::Home,
        };
        let keeper = self.keeper(site);
        keeper.is_locked = !place.allows_raft();
        keeper.locator = (place != Place::Home).then_some(locator);
        if matches!(place, Place::Copy { .. }) { Err(Stop::Unwanted) } else { Ok(()) }
    }

    fn sight(&self, site: u64, owner: u64) -> Option<Sighting> {
        let process = self.process(self.reach(site, owner)?)?;
        Some(Sighting { owner: MemberId::new(owner), url: owner.to_string(), process })
    }

    fn process(&self, member: &Member) -> Option<Process> {
        let run = member.live.as_ref()?.keeper.run;
        Some(Process { member: MemberId::new(member.dir.id), run, timeline: member.timeline(self.setup) })
    }
}
