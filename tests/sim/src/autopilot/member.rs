//! The Raft part of a running member.

use etcd_consensus::{Core, Output, Persist, ReadBarrier, Role};
use etcd_membership::MemberId;
use etcd_proto::raftpb::{self, MessageType};

use super::log::{Log, Machine, publication};
use super::network::{Envelope, Packet};
use super::site::{Host, site_of};
use super::world::Env;

/// The state of Raft that a stop destroys.
pub(super) struct Raft {
    pub(super) core: Core,
    /// The readers are tags.
    pub(super) barrier: ReadBarrier<u64>,
    /// The tags of the read barriers and changes that have completed in this tick.
    pub(super) completed: Vec<u64>,
    /// Whether this member has learned of its removal.
    pub(super) is_removed: bool,
    /// The sites of the members at the time of joining. They are not stored.
    first_peers: Vec<usize>,
    /// The state that belongs to the snapshot message that the core has just got.
    received: Option<Machine>,
    /// The outcomes of sent snapshots, for the next tick.
    reports: Vec<(u64, bool)>,
}

impl Raft {
    pub(super) fn start(log: &Log, first_peers: Vec<usize>, env: &mut Env) -> Self {
        Self {
            core: log.open(env.rng.next()),
            barrier: ReadBarrier::new(env.tag() << 20, 5),
            completed: Vec::new(),
            is_removed: false,
            first_peers,
            received: None,
            reports: Vec::new(),
        }
    }

    pub(super) fn tick(&mut self, host: &Host, log: &mut Log, env: &mut Env) {
        self.core.tick();
        self.barrier.tick();
        for (to, is_delivered) in self.reports.drain(..) {
            self.core.report_snapshot(to, is_delivered);
        }
        let is_unpublished =
            || log.machine.cluster.member(log.id).is_some_and(|own| own.client_urls.is_empty());
        if env.now.is_multiple_of(8) && is_unpublished() {
            // Without a leader, the next attempt follows.
            let _outcome = self.core.propose(vec![publication(log.id, &host.settings.name)]);
        }
        // A removed learner sends no messages, so only its streams tell it of the removal.
        if env.now.is_multiple_of(16) {
            let known = log.machine.cluster.members().map(|member| site_of(&member.peer_urls));
            for to in known.chain(self.first_peers.iter().copied()) {
                env.send(host.index, to, Packet::Dial(log.id));
            }
        }
        log.compact(&mut self.core);
    }

    /// Handles a message as the transport does: a removed sender is told so, also if its timeline differs.
    pub(super) fn receive(
        &mut self,
        host: &Host,
        log: &mut Log,
        env: &mut Env,
        from: usize,
        envelope: Envelope,
    ) {
        let Envelope { cluster_id, timeline, message, snapshot } = envelope;
        if cluster_id != log.cluster_id() {
            return;
        }
        let sender = MemberId::new(message.from);
        if log.machine.cluster.is_removed(sender) {
            env.send(host.index, from, Packet::Gone(sender));
            return;
        }
        let has_data =
            snapshot.is_some() || (message.r#type() == MessageType::MsgApp && !message.entries.is_empty());
        if timeline != log.timeline || (host.is_starved && has_data) {
            return;
        }
        self.received = snapshot;
        // The core refuses messages for a former member of this site, and from members that it does not know yet.
        let _outcome = self.core.step(message);
        self.drain(host, log, env);
    }

    /// Does all the work of the core.
    pub(super) fn drain(&mut self, host: &Host, log: &mut Log, env: &mut Env) {
        loop {
            self.barrier.poll(&mut self.core);
            if self.core.has_unannounced_commit() {
                self.core.announce_commit();
            }
            let Some(output) = self.core.take_output() else { break };
            self.handle(host, log, env, output);
        }
        while let Some((_, readers)) = self.barrier.release(log.machine.position.index) {
            self.completed.extend(readers);
        }
    }

    fn handle(&mut self, host: &Host, log: &mut Log, env: &mut Env, output: Output) {
        if output.leadership.is_some_and(|leadership| leadership.role == Role::Leader) {
            env.trace(|| format!("{} leads", host.settings.name));
            env.ledger.leads(log.timeline, self.core.status());
        }
        let mut messages = output.messages;
        if let Some(persist) = output.persist {
            messages.extend(self.persist(log, env, persist));
        }
        for entry in &output.committed {
            self.completed.extend(log.machine.apply(entry, &mut self.core));
            env.ledger.applied(log.timeline, &log.machine, env.now);
            self.core.applied(entry.index);
            self.is_removed |= log.machine.cluster.is_removed(log.id);
        }
        output.read_states.into_iter().for_each(|state| self.barrier.respond(state));
        for message in messages {
            send(host, log, env, message, None);
        }
        for mut message in output.snapshots {
            message.snapshot =
                Some(raftpb::Snapshot { metadata: Some(log.machine.metadata()), ..Default::default() });
            self.reports.push((message.to, send(host, log, env, message, Some(log.machine.clone()))));
        }
    }

    /// Makes a round durable. Returns the messages that have waited for it.
    fn persist(&mut self, log: &mut Log, env: &mut Env, persist: Persist) -> Vec<raftpb::Message> {
        if let Some(metadata) = persist.snapshot {
            log.install(self.received.take().expect("a snapshot comes with its state"));
            env.report.snapshots += 1;
            self.core.applied(metadata.index);
        }
        log.append(persist.entries, persist.hard_state);
        self.core.persisted(persist.round);
        persist.messages_after
    }
}

/// Sends a message to the site of its receiver. Returns whether it will arrive.
fn send(host: &Host, log: &Log, env: &mut Env, message: raftpb::Message, snapshot: Option<Machine>) -> bool {
    let to = env.homes[&MemberId::new(message.to)];
    let envelope = Envelope { cluster_id: log.cluster_id(), timeline: log.timeline, message, snapshot };
    env.send(host.index, to, Packet::Raft(Box::new(envelope)))
}
