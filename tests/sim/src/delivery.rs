//! The transport of a member: it shows each message to the floors, and refuses those of another timeline.

use etcd_consensus::StepError;
use etcd_membership::MemberId;
use etcd_proto::raftpb::Message;
use etcd_recovery::Damage;

use crate::checks::{Violation, require};
use crate::database::Transfer;
use crate::member::Stop;
use crate::network::{Letter, Packet};
use crate::recovery::{Flaw, flaw};
use crate::world::World;

impl World {
    /// Sends a message of a running member, unless its floors hold it back.
    pub(crate) fn send(
        &mut self,
        site: u64,
        message: Message,
        database: Option<Transfer>,
    ) -> Result<(), Stop> {
        let member = &self.members[&site];
        let (sender, lineage, timeline) = (member.dir.id, member.dir.lineage, member.timeline(self.setup));
        let Some(live) = self.live(site) else { return Ok(()) };
        if live.keeper.is_locked || !live.keeper.floors.send(&message) {
            if database.is_some() {
                live.core.report_snapshot(message.to, false);
            }
            return Ok(());
        }
        require(site == sender || self.live(sender).is_none(), Violation::Twins)?;
        self.ledgers[lineage].sent(&message)?;
        let letter = Letter { site, sender, lineage, timeline, message, database };
        self.network.send(self.now, Packet::Raft(Box::new(letter)), &mut self.rng);
        Ok(())
    }

    pub(crate) fn deliver(&mut self, site: u64, packet: Packet) -> Result<(), Stop> {
        let Some(live) = self.live(site) else { return Ok(()) };
        match packet {
            Packet::Raft(letter) => return self.receive(site, *letter),
            Packet::Report { about, delivered, .. } => live.core.report_snapshot(about, delivered),
            Packet::Ended { about, .. } => live.core.report_ended(about),
        }
        Ok(())
    }

    fn receive(&mut self, site: u64, letter: Letter) -> Result<(), Stop> {
        let Letter { sender, lineage, timeline, message, database, .. } = letter;
        let (setup, member) = (self.setup, &self.members[&site]);
        if message.to != member.dir.id || timeline.conflicts_with(member.timeline(setup)) {
            return Ok(());
        }
        let is_own_lineage = lineage == member.dir.lineage;
        let Some(live) = self.live(site) else { return Ok(()) };
        let floors = &mut live.keeper.floors;
        if live.keeper.is_locked || !floors.has_passed(MemberId::new(sender)) || !floors.receive(&message) {
            return Ok(());
        }
        setup.flaw.into_iter().for_each(|flaw| flaw::raise_more(flaw, floors, &message));
        require(is_own_lineage, Violation::MixedHistories)?;
        let snapshots = u64::from(database.is_some());
        live.received.extend(database.map(|database| (database.history.position.index, database)));
        let outcome = live.core.step(message);
        self.summary.snapshots += snapshots;
        outcome.or_else(|error| self.refused(site, error))
    }

    fn refused(&self, site: u64, error: StepError) -> Result<(), Stop> {
        self.log(|| format!("member {site} refuses a message: {error}"));
        match error {
            StepError::UnknownPeer { .. } | StepError::Overloaded | StepError::Dropped => Ok(()),
            StepError::LogLost(_) if self.setup.has(Flaw::IgnoredHeartbeat) => Ok(()),
            StepError::LogLost(lost) => Err(Damage::log(lost.to_string()).into()),
            StepError::ConflictsWithCommitted { .. } | StepError::PastEnd { .. } => {
                Err(Violation::LostWrite.into())
            }
            // All messages come from correct members, so other errors are bugs.
            error => panic!("member {site}: {error}"),
        }
    }
}
