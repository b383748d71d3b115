//! The network between the sites, and rounds of probes over it.

use std::collections::BTreeMap;

use etcd_autopilot::{JoinRequest, JoinResponse, Reply, Timings};
use etcd_membership::{ClusterId, MemberId, TimelineId};
use etcd_proto::raftpb;

use super::log::Machine;
use super::world::{Env, SITES, ticks};
use crate::rng::Rng;

/// A packet between two sites. The number in a request and in its response is a tag that occurs only once.
pub(super) enum Packet {
    Raft(Box<Envelope>),
    /// The transport of this member opens a stream.
    Dial(MemberId),
    /// The receiver of a message or a stream says that this sender was removed.
    Gone(MemberId),
    Probe(u64),
    Reply(u64, Reply),
    Join(u64, JoinRequest),
    Joined(u64, Result<JoinResponse, String>),
}

/// A Raft message, with the headers of the transport.
pub(super) struct Envelope {
    pub(super) cluster_id: ClusterId,
    pub(super) timeline: Option<TimelineId>,
    pub(super) message: raftpb::Message,
    pub(super) snapshot: Option<Machine>,
}

/// The links between all sites, and the packets on them.
#[derive(Default)]
pub(super) struct Network {
    /// Sender, receiver and packet, by the time of arrival and a sequence number.
    flights: BTreeMap<(u64, u64), (usize, usize, Packet)>,
    sequence: u64,
    /// Whether the link from one site to another loses all packets.
    pub(super) cut: [[bool; SITES]; SITES],
    /// The additional delay from one site to another, in ticks.
    pub(super) lag: [[u64; SITES]; SITES],
    /// Number of lost packets in 1000.
    pub(super) loss: u64,
    /// Maximum random delay, in ticks.
    pub(super) delay: u64,
}

impl Network {
    /// Sends a packet. Returns whether it will arrive.
    pub(super) fn send(&mut self, now: u64, from: usize, to: usize, packet: Packet, rng: &mut Rng) -> bool {
        let is_lost = self.cut[from][to] || rng.chance(self.loss);
        if !is_lost {
            self.put(now + self.lag[from][to] + rng.below(self.delay + 1), from, to, packet);
        }
        !is_lost
    }

    /// Lets a packet arrive at the time `due`.
    pub(super) fn put(&mut self, due: u64, from: usize, to: usize, packet: Packet) {
        self.sequence += 1;
        self.flights.insert((due, self.sequence), (from, to, packet));
    }

    /// Returns the next packet that has arrived, with its sender and receiver.
    pub(super) fn receive(&mut self, now: u64) -> Option<(usize, usize, Packet)> {
        self.flights.first_entry().filter(|first| first.key().0 <= now).map(|first| first.remove())
    }

    /// Returns whether packets pass in both directions.
    pub(super) fn links(&self, one: usize, other: usize) -> bool {
        !self.cut[one][other] && !self.cut[other][one]
    }
}

/// Probes that were sent together.
pub(super) struct Probes {
    pub(super) deadline: u64,
    /// The tag of each probe, and its reply.
    replies: Vec<(u64, Option<Reply>)>,
}

impl Probes {
    pub(super) fn send(env: &mut Env, from: usize, targets: impl IntoIterator<Item = usize>) -> Self {
        let probe = |to| {
            let tag = env.tag();
            env.send(from, to, Packet::Probe(tag));
            (tag, None)
        };
        let replies = targets.into_iter().map(probe).collect();
        Self { deadline: env.now + ticks(Timings::PROBE_TIMEOUT), replies }
    }

    pub(super) fn expects(&self, tag: u64) -> bool {
        self.replies.iter().any(|(own, _)| *own == tag)
    }

    pub(super) fn record(&mut self, tag: u64, reply: Reply) {
        if let Some((_, slot)) = self.replies.iter_mut().find(|(own, _)| *own == tag) {
            *slot = Some(reply);
        }
    }

    pub(super) fn is_over(&self, now: u64) -> bool {
        now >= self.deadline || self.replies.iter().all(|(_, reply)| reply.is_some())
    }

    /// Returns the replies, in the order of the targets.
    pub(super) fn into_replies(self) -> impl Iterator<Item = Reply> {
        self.replies
            .into_iter()
            .map(|(_, reply)| reply.unwrap_or_else(|| Reply::Silent("timeout".to_owned())))
    }
}
