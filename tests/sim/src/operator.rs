//! The operator of a cluster: waits until it has recovered, and replaces lost members.

use etcd_membership::{Change, MemberId};

use crate::checks::{Outcome, Violation, require};
use crate::data_dir::DataDir;
use crate::history::{cluster_of, encode_change, listed};
use crate::machine::Machine;
use crate::member::{Flags, Live, Member};
use crate::world::World;

/// Maximum number of ticks without faults until all members have the same state.
const RECOVERY_TICKS: u64 = 1500;
/// Maximum number of attempts to change the configuration until the cluster has its size again.
const MAX_CHANGES: usize = 100;

impl World {
    /// Ends all faults, and waits until all members have the same state, and a scrub finds no damage.
    pub(crate) fn recover(&mut self) -> Outcome {
        self.heal();
        let healed_at = self.now;
        loop {
            if self.members_agree() {
                self.sites().into_iter().try_for_each(|site| self.scrub(site))?;
                if self.members_agree() {
                    break;
                }
            }
            require(self.now < healed_at + RECOVERY_TICKS, Violation::NotHealed)?;
            if self.now.is_multiple_of(20) {
                self.write();
                self.read();
            }
            self.tick()?;
        }
        self.summary.healed_after = self.summary.healed_after.max(self.now - healed_at);
        self.compare_states()
    }

    /// Recovers the cluster, and changes its configuration until it has the voters of its size, which all work, and no
    /// learner. Members that are not in the configuration are switched off.
    pub(crate) fn restore(&mut self) -> Outcome {
        for _ in 0..MAX_CHANGES {
            self.recover()?;
            let ids = self.listed_ids();
            self.members.retain(|site, _| ids.contains(site));
            let Some(change) = self.next_change() else {
                self.end_requests();
                self.forget();
                return Ok(());
            };
            self.propose(&change);
            self.tick()?;
        }
        Err(Violation::NotHealed)
    }

    /// Creates the next member, and returns the change that adds it as a learner.
    pub(crate) fn new_learner(&mut self) -> Change {
        self.newest += 1;
        self.summary.joined += 1;
        let id = self.newest;
        let members = cluster_of(self.listed_ids().into_iter().chain([id]).map(|id| listed(id, false)));
        let dir = DataDir::empty(id, self.lineage(), self.setup.databases);
        self.members.insert(id, Member::new(id, Flags { members, is_founder: false, is_go: false }, dir));
        Change::Add(listed(id, true))
    }

    /// Passes a change to the leader. It may be dropped.
    pub(crate) fn propose(&mut self, change: &Change) {
        self.log(|| format!("{change:?}"));
        let change = encode_change(self.now, change);
        if let Some(live) = self.leader().and_then(|leader| self.live(leader)) {
            let _outcome = live.core.propose_conf_change(&change);
        }
    }

    /// Returns the voters and the learners, as far as the leader has applied them.
    pub(crate) fn roles(&self) -> (Vec<u64>, Vec<u64>) {
        let conf = self.leader().map(|leader| self.members[&leader].history().conf_state.clone());
        conf.map(|conf| (conf.voters, conf.learners)).unwrap_or_default()
    }

    /// Returns the member that has an id, unless it is lost, is out, or belongs to an earlier lineage.
    pub(crate) fn holder(&self, id: u64) -> Option<&Member> {
        let holds = |it: &&Member| it.dir.id == id && it.dir.lineage == self.lineage() && !it.is_out();
        self.members.get(&id).filter(holds)
    }

    /// Returns whether there is a leader, and all members of its configuration that can work have applied all entries.
    pub(crate) fn members_agree(&self) -> bool {
        let Some(leader) = self.leader().and_then(|id| self.members[&id].live.as_ref()) else { return false };
        let everything = leader.core.status().last_index;
        let ids = self.listed_ids();
        // If no member has a timeline, all must respond before they choose one.
        let has_timeline = ids.iter().all(|id| self.holder(*id).is_some_and(|member| !member.flags.is_go));
        let has_all = |member: &Member| {
            let history = member.history();
            member.live.as_ref().is_some_and(|live| live.barrier.is_empty())
                && (history.position.index, &history.conf_state)
                    == (everything, &leader.state.history.conf_state)
                && history.has_published(member.dir.id)
                && (member.dir.timeline.id.is_some() || !has_timeline)
        };
        everything >= self.ledgers[self.lineage()].highest()
            && ids.iter().filter_map(|id| self.holder(*id)).all(has_all)
    }

    /// Ends all faults, and starts all members.
    fn heal(&mut self) {
        self.log(|| "healing".to_owned());
        self.network.heal(self.now);
        (self.disk, self.missed_ticks) = (0, 0);
        for member in self.members.values_mut() {
            member.restart_at = self.now;
            member.slowness = 1;
        }
    }

    fn listed_ids(&self) -> Vec<u64> {
        let (voters, learners) = self.roles();
        [voters, learners].concat()
    }

    fn compare_states(&self) -> Outcome {
        let state = |member: &Member| {
            let machine = member.live.as_ref().and_then(|live| live.state.machine.as_ref());
            let data = machine.map(Machine::digest).transpose().expect("a scrub has found no damage");
            (member.history().clone(), data)
        };
        let states: Vec<_> =
            self.listed_ids().into_iter().filter_map(|id| self.holder(id)).map(state).collect();
        require(states.iter().all(|state| *state == states[0]), Violation::DifferentStates)
    }

    fn next_change(&mut self) -> Option<Change> {
        let ((voters, learners), size) = (self.roles(), self.setup.size);
        let lost = voters.iter().chain(&learners).find(|id| self.holder(**id).is_none());
        let count = voters.len() as u64;
        Some(match (lost, learners.first()) {
            (Some(lost), _) => Change::Remove(MemberId::new(*lost)),
            (None, Some(learner)) if count < size => Change::Promote(MemberId::new(*learner)),
            (None, Some(learner)) => Change::Remove(MemberId::new(*learner)),
            (None, None) if count < size => self.new_learner(),
            (None, None) if count > size => Change::Remove(MemberId::new(self.rng.pick(&voters)?)),
            (None, None) => return None,
        })
    }

    /// Frees the memory of checks that cannot fail any more.
    fn forget(&mut self) {
        let terms = self.members.values().filter_map(|member| member.live.as_ref()).map(Live::term);
        let indexes = self.members.values().map(|member| member.dir.database.history.position.index);
        if let (Some(term), Some(index), Some(ledger)) = (terms.min(), indexes.min(), self.ledgers.last_mut())
        {
            ledger.forget(term, index);
        }
    }
}
