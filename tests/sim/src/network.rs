//! The simulated network: it loses, delays, duplicates and reorders packets, and can be partitioned.

use std::cmp::Reverse;
use std::collections::{BTreeSet, BinaryHeap};

use etcd_membership::Timeline;
use etcd_proto::raftpb::{Message, MessageType};

use crate::database::Transfer;
use crate::rng::Rng;

/// A packet between two members.
#[derive(Clone, Debug, PartialEq)]
pub(crate) enum Packet {
    Raft(Box<Letter>),
    /// Reports to the sender of a snapshot whether it was delivered.
    Report {
        to: u64,
        about: u64,
        delivered: bool,
    },
    /// Reports to a member that the process of another one has ended.
    Ended {
        to: u64,
        about: u64,
    },
}

/// A Raft message, and what its connection tells. It goes to the site with the number of its receiver.
#[derive(Clone, Debug, PartialEq)]
pub(crate) struct Letter {
    pub(crate) site: u64,
    /// The id of the sender. A forwarded message has another one.
    pub(crate) sender: u64,
    pub(crate) lineage: usize,
    pub(crate) timeline: Timeline,
    pub(crate) message: Message,
    /// The database of a snapshot message.
    pub(crate) database: Option<Transfer>,
}

/// All packets that were sent and have not arrived yet.
#[derive(Debug, Default)]
pub(crate) struct Network {
    queue: BinaryHeap<Reverse<InFlight>>,
    sequence: u64,
    /// The members on one side of a partition; empty if there is none.
    pub(crate) isolated: BTreeSet<u64>,
    pub(crate) cut: Cut,
    /// Number of lost packets in 1000.
    pub(crate) loss: u64,
    pub(crate) duplication: u64,
    /// Maximum delay of most packets, in ticks.
    pub(crate) delay: u64,
    /// A member that gets floors, but no Raft messages.
    pub(crate) starved: Option<u64>,
    /// Whether all floors are lost, while Raft messages arrive.
    pub(crate) loses_reports: bool,
    /// The messages that wait until they are released: their sender, receiver and type.
    pub(crate) holds: Option<(u64, u64, MessageType)>,
    held: Vec<Packet>,
}

/// The packets that a partition stops.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) enum Cut {
    #[default]
    BothWays,
    /// Packets to isolated members. These can still send.
    Incoming,
    /// Packets from isolated members. These can still receive.
    Outgoing,
}

#[derive(Debug)]
struct InFlight {
    due: u64,
    sequence: u64,
    packet: Packet,
}

impl Network {
    /// Sends a packet at the time `now`.
    pub(crate) fn send(&mut self, now: u64, packet: Packet, rng: &mut Rng) {
        let (from, to) = packet.endpoints();
        let lost = self.is_cut(from, to) || (self.starved == Some(to) && from != to) || rng.chance(self.loss);
        if let Packet::Raft(letter) = &packet {
            if letter.database.is_some() {
                self.put(now + rng.below(8), Packet::Report { to: from, about: to, delivered: !lost });
            }
            if self.holds == Some((from, to, letter.message.r#type())) {
                return self.held.push(packet);
            }
        }
        if lost {
            return;
        }
        if rng.chance(self.duplication) {
            let due = now + self.draw_delay(rng);
            self.put(due, packet.clone());
        }
        let due = now + self.draw_delay(rng);
        self.put(due, packet);
    }

    /// Lets the held messages arrive.
    pub(crate) fn release(&mut self, now: u64) {
        self.holds = None;
        std::mem::take(&mut self.held).into_iter().for_each(|packet| self.put(now, packet));
    }

    /// Ends all faults.
    pub(crate) fn heal(&mut self, now: u64) {
        self.release(now);
        self.isolated.clear();
        (self.loss, self.duplication, self.delay) = (0, 0, 1);
        (self.starved, self.loses_reports) = (None, false);
    }

    /// Returns whether two sites can exchange a request and its response.
    pub(crate) fn connects(&self, one: u64, other: u64) -> bool {
        self.isolated.contains(&one) == self.isolated.contains(&other)
    }

    pub(crate) fn loses_report(&self, rng: &mut Rng) -> bool {
        self.loses_reports || rng.chance(self.loss)
    }

    fn is_cut(&self, from: u64, to: u64) -> bool {
        match (self.isolated.contains(&from), self.isolated.contains(&to)) {
            (false, true) => !matches!(self.cut, Cut::Outgoing),
            (true, false) => !matches!(self.cut, Cut::Incoming),
            _ => false,
        }
    }

    /// Returns the next packet that has arrived at the time `now`.
    pub(crate) fn receive(&mut self, now: u64) -> Option<Packet> {
        self.queue.peek().filter(|packet| packet.0.due <= now)?;
        self.queue.pop().map(|packet| packet.0.packet)
    }

    /// Returns all packets in the order of their arrival, with the time until then.
    pub(crate) fn on_their_way(&self, now: u64) -> Vec<(u64, Packet)> {
        let mut packets: Vec<_> = self.queue.iter().map(|packet| &packet.0).collect();
        packets.sort_unstable();
        packets.into_iter().map(|packet| (packet.due - now, packet.packet.clone())).collect()
    }

    /// Delays all packets on their way.
    pub(crate) fn delay_all(&mut self, ticks: u64) {
        let later =
            |Reverse(packet): Reverse<InFlight>| Reverse(InFlight { due: packet.due + ticks, ..packet });
        self.queue = self.queue.drain().map(later).collect();
    }

    fn put(&mut self, due: u64, packet: Packet) {
        self.sequence += 1;
        self.queue.push(Reverse(InFlight { due, sequence: self.sequence, packet }));
    }

    fn draw_delay(&self, rng: &mut Rng) -> u64 {
        let far = if self.delay > 0 && rng.chance(20) { 30 } else { 0 };
        rng.below(self.delay + 1) + rng.below(far + 1)
    }
}

impl Packet {
    /// Returns the sender and the receiver. A report counts as a packet of its receiver, so that no partition
    /// stops it.
    pub(crate) fn endpoints(&self) -> (u64, u64) {
        match self {
            Self::Raft(letter) => (letter.site, letter.message.to),
            Self::Report { to, .. } | Self::Ended { to, .. } => (*to, *to),
        }
    }
}

impl PartialEq for InFlight {
    fn eq(&self, other: &Self) -> bool {
        self.cmp(other).is_eq()
    }
}

impl Eq for InFlight {}

impl PartialOrd for InFlight {
    fn partial_cmp(&self, other: &Self) -> Option<std::cmp::Ordering> {
        Some(self.cmp(other))
    }
}

impl Ord for InFlight {
    fn cmp(&self, other: &Self) -> std::cmp::Ordering {
        (self.due, self.sequence).cmp(&(other.due, other.sequence))
    }
}
