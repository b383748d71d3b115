//! The stories that are simulated. Each ends with a healthy cluster, unless wipes have destroyed its quorum.

mod chaos;
mod founding;
mod replacing;
mod resizing;

use super::world::{Outcome, World};

/// A story of faults and changes.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Schedule {
    /// Members are wiped while they found the cluster, and their last responses arrive late.
    WipedFounder,
    /// Two members are wiped while the third is down. It returns, and the operator forces a new cluster.
    TwoWiped,
    /// All members are wiped at once, first without a bar and then with one.
    AllWiped,
    /// A wiped member only finds a part of its seeds, and then a stranger among them.
    WrongSeeds,
    /// One of the two members that have the last writes is wiped, and the other is down.
    ForgottenWrites,
    /// The operator forces a new cluster. The other members return with their data.
    Forced,
    /// A fault follows each step of a replacement.
    Replacement,
    /// Two of five members are wiped.
    TwoOfFive,
    /// A member is replaced at another address. A follower stops in the moment of the promotion.
    NewAddress,
    /// A second process has the name of a running member, which the leader cannot always reach.
    Twins,
    /// A twin appears while its original is needed for the quorum, and only a leader of Go's etcd can reach it.
    HiddenOriginal,
    /// One newcomer cannot be reached, and then gets no data. Another one waits for the place of the learner.
    SlowLearner,
    /// A spare with another name takes the place of a dead voter.
    Spare,
    /// A voter is down for longer than `--remove-dead-after`, and no spare is ready. It returns when another one stops.
    LongOutage,
    /// The coordinator under a leader of Go's etcd gets no entries, while the operator gives the free place to a new voter.
    StaleCoordinator,
    /// The size goes from 3 to 5, 3 and 5, one member after another. Removed members keep their disks.
    Resize,
    /// Two of five members stop while only some have the smaller size.
    MixedSizes,
    /// A member returns from a long partition and leads at once, while a surplus voter restarts.
    NewLeader,
    /// A leader of Go's etcd sends snapshots to replaced members. Later it is wiped itself.
    GoLeader,
    /// Random crashes, pauses, wipes, partitions and changes of the size and the seeds.
    Chaos,
}

impl Schedule {
    /// All schedules.
    pub const ALL: [Self; 20] = [
        Self::WipedFounder,
        Self::TwoWiped,
        Self::AllWiped,
        Self::WrongSeeds,
        Self::ForgottenWrites,
        Self::Forced,
        Self::Replacement,
        Self::TwoOfFive,
        Self::NewAddress,
        Self::Twins,
        Self::HiddenOriginal,
        Self::SlowLearner,
        Self::Spare,
        Self::LongOutage,
        Self::StaleCoordinator,
        Self::Resize,
        Self::MixedSizes,
        Self::NewLeader,
        Self::GoLeader,
        Self::Chaos,
    ];

    pub(super) fn play(self, world: &mut World) -> Outcome {
        match self {
            Self::WipedFounder => founding::wiped_founder(world),
            Self::TwoWiped => founding::two_wiped(world),
            Self::AllWiped => founding::all_wiped(world),
            Self::WrongSeeds => founding::wrong_seeds(world),
            Self::ForgottenWrites => founding::forgotten_writes(world),
            Self::Forced => founding::forced(world),
            Self::Replacement => replacing::replacement(world),
            Self::TwoOfFive => replacing::two_of_five(world),
            Self::NewAddress => replacing::new_address(world),
            Self::Twins => replacing::twins(world),
            Self::HiddenOriginal => replacing::hidden_original(world),
            Self::SlowLearner => replacing::slow_learner(world),
            Self::Spare => replacing::spare(world),
            Self::LongOutage => replacing::long_outage(world),
            Self::StaleCoordinator => replacing::stale_coordinator(world),
            Self::Resize => resizing::resize(world),
            Self::MixedSizes => resizing::mixed_sizes(world),
            Self::NewLeader => resizing::new_leader(world),
            Self::GoLeader => replacing::go_leader(world),
            Self::Chaos => chaos::chaos(world),
        }
    }
}
