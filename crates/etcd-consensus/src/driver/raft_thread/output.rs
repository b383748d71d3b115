//! Results of a turn: messages, rounds for the log, entries for the state machine.

use std::sync::atomic::Ordering;
use std::time::Instant;

use etcd_failpoints::{Failpoint, reach};
use tracing::info;

use super::super::machine::Stop;
use super::super::{apply_thread, wal_thread};
use super::RaftThread;
use crate::{Leadership, Output, Persist, Role};

impl<S: 'static> RaftThread<S> {
    /// Handles all outputs of the core. After each, the read barrier may have a new request, which is then
    /// part of the next output and leaves with the same messages.
    pub(super) fn handle_outputs(&mut self) {
        while self.accepts_work() {
            let Some(output) = self.core.take_output() else { break };
            self.handle_output(output);
            self.request_read_index();
        }
        self.send();
    }

    pub(super) fn send(&mut self) {
        if !self.unsent.is_empty() {
            let is_leader = self.core.is_leader();
            reach(if is_leader {
                Failpoint::RaftBeforeLeaderSend
            } else {
                Failpoint::RaftBeforeFollowerSend
            });
            self.outbox.send(std::mem::take(&mut self.unsent));
        }
    }

    pub(super) fn handle_output(&mut self, mut output: Output) {
        if let Some(leadership) = output.leadership {
            self.leadership_changed(leadership);
            self.measured = None;
        }
        self.unsent.append(&mut output.messages);
        if let Some(persist) = output.persist {
            self.persist(persist);
        }
        if let Some(last) = output.committed.last() {
            let committed = Instant::now();
            if let Some((_, proposed)) = self.measured.take_if(|(index, _)| *index <= last.index) {
                self.shared.commit_latencies.add(committed - proposed);
            }
            self.send_to_apply(apply_thread::Job::Entries { entries: output.committed, committed });
        }
        for message in output.snapshots {
            self.send_to_apply(apply_thread::Job::Snapshot(message));
        }
        output.read_states.into_iter().for_each(|state| self.barrier.respond(state));
    }

    pub(super) fn persist(&mut self, persist: Persist) {
        if let Some(snapshot) = &persist.snapshot {
            info!(incoming_snapshot_index = snapshot.index, term = snapshot.term, "applying snapshot");
            let _ = self.send_to_wal(wal_thread::Job::Install(snapshot.clone()));
            self.installing = Some(persist);
            return;
        }
        if !persist.messages_after.is_empty() {
            self.send(); // messages that another thread sends later must not arrive first
        }
        self.rounds.push_back(persist.round);
        self.shared.submitted.store(persist.round, Ordering::Release);
        let _ = self.send_to_wal(wal_thread::Job::Round(persist));
    }

    /// Commits the mark of a snapshot that the state machine has installed durably.
    pub(super) fn installed(&mut self) {
        let Some(mut persist) = self.installing.take() else { return };
        let snapshot = persist.snapshot.take();
        self.persist(persist);
        if let Some(snapshot) = snapshot {
            let _ = self.send_to_wal(wal_thread::Job::Installed { index: snapshot.index });
        }
    }

    pub(super) fn leadership_changed(&self, now: Leadership) {
        let before = self.shared.leadership.send_replace(now);
        if now.leader == before.leader && now.role == before.role {
            return;
        }
        if now.leader != 0 && now.leader != before.leader {
            self.shared.found_leader();
            self.shared.metrics.leader_changes.add(1);
        }
        log_leadership(self.options.core.id, before, now);
    }

    pub(super) fn send_to_wal(&self, job: wal_thread::Job) -> Result<(), Stop> {
        self.wal.send(job).map_err(|_| Stop::new("the wal thread has ended"))
    }

    /// Sends work to the `apply` thread. If the channel is closed, the state machine has stopped and reported
    /// its reason.
    pub(super) fn send_to_apply(&self, job: apply_thread::Job) {
        let _ = self.apply.send(job);
    }
}

/// Logs changes of the role and of the leader with etcd's texts, which alerts search for.
fn log_leadership(id: u64, before: Leadership, now: Leadership) {
    let term = now.term;
    if now.role != before.role {
        let role = match now.role {
            Role::Follower => "follower",
            Role::PreCandidate => "pre-candidate",
            Role::Candidate => "candidate",
            Role::Leader => "leader",
        };
        info!("{id:x} became {role} at term {term}");
    }
    match (before.leader, now.leader) {
        (old, new) if old == new => {}
        (0, new) => info!("raft.node: {id:x} elected leader {new:x} at term {term}"),
        (old, 0) => info!("raft.node: {id:x} lost leader {old:x} at term {term}"),
        (old, new) => info!("raft.node: {id:x} changed leader from {old:x} to {new:x} at term {term}"),
    }
}
