//! The steps of a member's disk and state machine. The disk or the power can fail in the middle of a step.

use etcd_consensus::{Output, Persist};
use etcd_proto::prost::Message as _;
use etcd_proto::raftpb;
use etcd_wal::Round;
use etcd_wal::sim::Fault;

use crate::checks::Ledger;
use crate::kv::Kv;
use crate::member::{ApplyJob, Live, LogJob, Member, save_mark};
use crate::network::Packet;
use crate::rng::Rng;

/// The disk or the power has failed. The caller must stop the member.
#[derive(Debug)]
pub(crate) struct Failed;

impl Member {
    /// Handles outputs of the core until there are no more, or until a snapshot must be installed first.
    pub(crate) fn take_outputs(&mut self, ledger: &mut Ledger) -> Vec<Packet> {
        let id = self.id;
        let Some(live) = &mut self.live else { return Vec::new() };
        let mut packets = Vec::new();
        loop {
            live.barrier.poll(&mut live.core);
            let output = if live.installing.is_none() { live.core.take_output() } else { None };
            let Some(output) = output else { break };
            live.take(id, output, &mut packets, ledger);
        }
        while let Some((index, readers)) = live.barrier.release(live.state.position.index) {
            for reader in readers {
                assert!(live.state.position.index >= index);
                ledger.read(id, reader.min_index, live.state.position.index);
            }
        }
        packets
    }

    /// Writes and syncs some of the waiting rounds, in order.
    pub(crate) fn disk_step(&mut self, rng: &mut Rng, fault: Option<Fault>) -> Result<Vec<Packet>, Failed> {
        let Some(live) = self.live.as_mut().filter(|live| !live.log_jobs.is_empty()) else {
            return Ok(Vec::new());
        };
        self.fault = fault;
        if let Some(fault) = fault {
            self.disk.fail_at(rng.below(4), fault);
        }
        let mut packets = Vec::new();
        for _ in 0..=rng.below(3) {
            let mut rounds = Vec::new();
            let most = 1 + rng.below(6);
            while (rounds.len() as u64) < most {
                match live.log_jobs.pop_front() {
                    Some(LogJob::Round(persist)) => rounds.push(persist),
                    Some(LogJob::Mark { hard_state, mark }) => {
                        live.write(std::mem::take(&mut rounds), &mut packets)?;
                        live.mark(hard_state.as_ref(), &mark)?;
                    }
                    Some(LogJob::Install(snapshot)) => {
                        live.write(std::mem::take(&mut rounds), &mut packets)?;
                        live.apply_jobs.push_back(ApplyJob::Install(snapshot));
                    }
                    None => break,
                }
            }
            live.write(rounds, &mut packets)?;
        }
        self.disk.heal();
        self.fault = None;
        Ok(packets)
    }

    /// Writes the next round without a sync, as a process does that is killed before the sync.
    pub(crate) fn write_unsynced(&mut self) {
        if let Some(live) = &mut self.live
            && let Some(LogJob::Round(persist)) = live.log_jobs.front()
        {
            live.wal.append(&persist.entries, persist.hard_state.as_ref(), false).expect("a healthy disk");
        }
    }

    /// Runs one job of the state machine. Sometimes also commits the database and compacts the log.
    pub(crate) fn apply_step(&mut self, rng: &mut Rng, ledger: &mut Ledger) -> Result<Vec<Packet>, Failed> {
        let id = self.id;
        let Some(live) = &mut self.live else { return Ok(Vec::new()) };
        let mut packets = Vec::new();
        match live.apply_jobs.pop_front() {
            Some(ApplyJob::Entries(entries)) => live.apply(id, entries, ledger),
            Some(ApplyJob::Install(metadata)) => {
                let state =
                    live.received.remove(&metadata.index).expect("the state arrives before its message");
                ledger.applied(id, state.position.index, state.digest);
                self.durable = state.clone();
                if rng.chance(50) {
                    return Err(Failed); // after the database was written, before the log
                }
                live.installed(state);
            }
            Some(ApplyJob::Snapshot(message)) => packets.push(live.complete(message)),
            None => {}
        }
        if live.state.position != self.durable.position && rng.chance(150) {
            self.durable = live.state.clone();
            if rng.chance(300) {
                live.cut_log(&self.durable, rng.below(20));
            }
        }
        Ok(packets)
    }
}

impl Live {
    fn take(&mut self, id: u64, output: Output, packets: &mut Vec<Packet>, ledger: &mut Ledger) {
        if let Some(leadership) = output.leadership
            && leadership.role == etcd_consensus::Role::Leader
        {
            ledger.leads(id, leadership.term);
        }
        packets.extend(output.messages.into_iter().map(|message| Packet::Raft(Box::new(message))));
        match output.persist {
            Some(persist) if persist.snapshot.is_some() => {
                self.log_jobs.extend(persist.snapshot.clone().map(LogJob::Install));
                self.installing = Some(persist);
            }
            Some(persist) => self.log_jobs.push_back(LogJob::Round(persist)),
            None => {}
        }
        if !output.committed.is_empty() {
            self.apply_jobs.push_back(ApplyJob::Entries(output.committed));
        }
        self.apply_jobs.extend(output.snapshots.into_iter().map(ApplyJob::Snapshot));
        output.read_states.into_iter().for_each(|state| self.barrier.respond(state));
    }

    fn write(&mut self, rounds: Vec<Persist>, packets: &mut Vec<Packet>) -> Result<(), Failed> {
        let Some(newest) = rounds.last().map(|persist| persist.round) else { return Ok(()) };
        let parts: Vec<_> = rounds
            .iter()
            .map(|persist| Round { entries: &persist.entries, hard_state: persist.hard_state.as_ref() })
            .collect();
        if rounds.iter().any(|persist| persist.must_sync) {
            match self.wal.append_many(&parts, true) {
                Ok(_) => {}
                Err(etcd_wal::AppendError::Invalid { reason }) => panic!("the log refused a round: {reason}"),
                Err(_) => return Err(Failed),
            }
        }
        self.core.persisted(newest);
        packets.extend(
            rounds
                .into_iter()
                .flat_map(|persist| persist.messages_after)
                .map(|message| Packet::Raft(Box::new(message))),
        );
        Ok(())
    }

    fn mark(
        &mut self,
        hard_state: Option<&raftpb::HardState>,
        mark: &raftpb::SnapshotMetadata,
    ) -> Result<(), Failed> {
        if let Some(hard_state) = hard_state {
            match self.wal.append(&[], Some(hard_state), false) {
                Ok(_) => {}
                Err(etcd_wal::AppendError::Invalid { reason }) => {
                    panic!("the log refused a hard state: {reason}")
                }
                Err(_) => return Err(Failed),
            }
        }
        if !save_mark(&mut self.wal, mark) {
            return Err(Failed);
        }
        self.wal.release_to(mark.index).map_or(Err(Failed), |_| Ok(()))
    }

    fn apply(&mut self, id: u64, entries: Vec<raftpb::Entry>, ledger: &mut Ledger) {
        for entry in entries {
            if entry.r#type == 1 {
                let change = raftpb::ConfChange::decode(entry.data.clone()).expect("a valid change");
                if let Ok(state) = self.core.apply_conf_change(&change) {
                    self.state.conf_state = state;
                }
            }
            let write = self.state.apply(&entry);
            ledger.applied(id, entry.index, self.state.digest);
            if let Some(at) =
                write.and_then(|write| self.waiting.iter().position(|number| *number == write.number))
            {
                self.waiting.swap_remove(at);
                ledger.observed(entry.index);
            }
        }
        self.core.applied(self.state.position.index);
    }

    fn installed(&mut self, state: Kv) {
        let mut persist = self.installing.take().expect("there is a snapshot to install");
        let mark = persist.snapshot.take().expect("the round has a snapshot");
        assert_eq!(state.position.index, mark.index);
        self.core.applied(mark.index);
        self.received.retain(|index, _| *index > mark.index);
        self.state = state;
        self.log_jobs.push_back(LogJob::Mark { hard_state: None, mark });
        self.log_jobs.push_back(LogJob::Round(persist));
    }

    /// Completes a snapshot message with the current state.
    fn complete(&self, mut message: raftpb::Message) -> Packet {
        let position = self.state.position;
        let metadata = raftpb::SnapshotMetadata {
            conf_state: Some(self.state.conf_state.clone()),
            index: position.index,
            term: position.term,
        };
        message.snapshot = Some(raftpb::Snapshot { metadata: Some(metadata), data: bytes::Bytes::new() });
        Packet::Snapshot(Box::new((message, self.state.clone())))
    }

    fn cut_log(&mut self, durable: &Kv, keep: u64) {
        let position = durable.position;
        if position.index == 0 || self.installing.is_some() {
            return;
        }
        let mark = raftpb::SnapshotMetadata {
            conf_state: Some(durable.conf_state.clone()),
            index: position.index,
            term: position.term,
        };
        self.core.compact(position.index.saturating_sub(keep));
        let hard_state = Some(self.core.durable_hard_state());
        self.log_jobs.push_back(LogJob::Mark { hard_state, mark });
    }
}
