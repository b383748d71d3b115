//! The stories that are simulated. Each begins with a healthy cluster that has some data.

mod copies;
mod damage;
mod healthy;
mod rollbacks;

use super::Harm;
use crate::checks::Outcome;
use crate::world::World;

/// A story of faults.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Schedule {
    /// One member is damaged, while it runs or while it is stopped.
    Damaged(Harm, Role, Moment),
    /// One member after another is damaged. Crashes, partitions and errors of disks disturb each repair.
    Storm,
    /// Crashes, partitions and errors of disks, but no damage.
    Crashes,
    /// A follower acknowledges entries that the next leader replaces by fewer. Then it restarts.
    ReplacedTail,
    /// The followers commit entries that the leader has not synced. Then its power fails.
    SlowLeader,
    /// One member loses its database four times within a day.
    BadDisk,
    /// A follower loses its database while it is behind, so the next one is ahead of its log.
    LaggingLog,
    /// One member has wrong data with right checksums. Meanwhile, another one loses its database.
    DifferentHashes,
    /// The leader is down, and the only other member with the last writes is damaged. The third one has the floors.
    OnlyOtherCopy(Harm),
    /// The same with a flipped bit in the log, and the third member has no floors.
    DamageWithoutWitness,
    /// The only member with the floors tells a member that it is rolled back, and then fails.
    ToldOnce,
    /// A member acknowledges writes and is damaged. Its acknowledgements arrive after its restart.
    LateAcknowledgement(Harm),
    /// A member votes and is damaged. The request of another candidate for that term arrives after its restart.
    LateCandidate(Harm),
    /// A former leader loses the write that has replaced its uncommitted entries, so its log is still long enough.
    StaleTail,
    /// A member is damaged, and all its peers are members of Go's etcd.
    GoPeers(Harm),
    /// The members are restored one after another, while the others still run.
    Restored,
    /// The same, after all members were already restored from that backup once.
    RestoredTwice,
    /// The operator forces a new cluster. The other members return, and one of them has lost its database.
    Forced,
    /// The copy of a member starts at a new address, or at that of another member.
    Cloned,
    /// A limit: a member is rolled back while the only witness of its last writes is down.
    RollbackWithoutWitness,
    /// A limit: a member forgets its vote while the only witness is down.
    VoteWithoutWitness,
    /// A limit: a leader is rolled back before it has shared its floor. The other member with the last writes runs.
    LastSecondOfLeader,
}

/// The role of a damaged member.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Role {
    /// It leads.
    Leader,
    /// It is another voter.
    Follower,
    /// It has no vote.
    Learner,
}

/// The other event at the time of the damage.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Moment {
    /// Nothing.
    Calm,
    /// Another voter is down, and lacks the last writes.
    OtherDown,
    /// The member sends or receives a snapshot.
    Snapshot,
    /// A learner is added or promoted.
    Change,
}

impl Schedule {
    /// The schedules in which a documented limit can break a check.
    pub const LIMITS: [Self; 3] =
        [Self::RollbackWithoutWitness, Self::VoteWithoutWitness, Self::LastSecondOfLeader];

    /// Returns the schedules with this damage in each role and at each moment.
    pub fn with(harm: Harm) -> impl Iterator<Item = Self> {
        let moments = [Moment::Calm, Moment::OtherDown, Moment::Snapshot, Moment::Change];
        let roles = [Role::Leader, Role::Follower, Role::Learner];
        roles.into_iter().flat_map(move |role| moments.map(|moment| Self::Damaged(harm, role, moment)))
    }

    /// Returns all other schedules, except the limits.
    pub fn stories() -> impl Iterator<Item = Self> {
        let plain = [
            Self::Storm,
            Self::Crashes,
            Self::ReplacedTail,
            Self::SlowLeader,
            Self::BadDisk,
            Self::LaggingLog,
            Self::DifferentHashes,
            Self::DamageWithoutWitness,
            Self::ToldOnce,
            Self::StaleTail,
            Self::Restored,
            Self::RestoredTwice,
            Self::Forced,
            Self::Cloned,
        ];
        let forgetful = [Harm::OldCopy, Harm::Wiped];
        let late = forgetful
            .into_iter()
            .flat_map(|harm| [Self::LateAcknowledgement(harm), Self::LateCandidate(harm)]);
        let mixed = [Harm::OldCopy, Harm::MissingDatabase].map(Self::GoPeers);
        plain.into_iter().chain(late).chain(mixed).chain(Harm::ALL.map(Self::OnlyOtherCopy))
    }

    /// Returns the number of voters, if the story needs a certain one.
    pub(super) const fn size(self) -> Option<u64> {
        match self {
            Self::Damaged(..)
            | Self::Storm
            | Self::Crashes
            | Self::BadDisk
            | Self::LateAcknowledgement(_) => None,
            Self::ReplacedTail => Some(5),
            _ => Some(3),
        }
    }

    pub(super) fn play(self, world: &mut World) -> Outcome {
        match self {
            Self::Damaged(harm, role, moment) => damage::damaged(world, harm, role, moment),
            Self::Storm => damage::storm(world),
            Self::Crashes => healthy::crashes(world),
            Self::ReplacedTail => healthy::replaced_tail(world),
            Self::SlowLeader => healthy::slow_leader(world),
            Self::BadDisk => damage::bad_disk(world),
            Self::LaggingLog => damage::lagging_log(world),
            Self::DifferentHashes => damage::different_hashes(world),
            Self::GoPeers(harm) => damage::go_peers(world, harm),
            Self::OnlyOtherCopy(harm) => rollbacks::only_other_copy(world, harm),
            Self::DamageWithoutWitness => rollbacks::without_witness(world, Harm::FlippedRecord),
            Self::RollbackWithoutWitness => rollbacks::without_witness(world, Harm::OldCopy),
            Self::LastSecondOfLeader => rollbacks::last_second_of_leader(world),
            Self::ToldOnce => rollbacks::told_once(world),
            Self::LateAcknowledgement(harm) => rollbacks::late_acknowledgement(world, harm),
            Self::LateCandidate(harm) => rollbacks::late_candidate(world, harm, true),
            Self::VoteWithoutWitness => rollbacks::late_candidate(world, Harm::OldCopy, false),
            Self::StaleTail => rollbacks::stale_tail(world),
            Self::Restored => copies::restored(world),
            Self::RestoredTwice => copies::restored_twice(world),
            Self::Forced => copies::forced(world),
            Self::Cloned => copies::cloned(world),
        }
    }
}
