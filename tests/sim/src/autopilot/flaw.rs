//! Ways to take one rule out.
//!
//! The deciders have no switches for this. A flaw is a driver that lies to them, so that the rule never applies.

use etcd_autopilot::{
    Bar, JoinRequest, Newcomer, Phase, Profile, Reply, Round, Running, Seed, Settings, View, draw_id,
};
use etcd_membership::{Change, Cluster, Member, MemberId, TimelineId};

use super::site::{site_of, size};

/// The timeline that all members seem to have with [`Flaw::IgnoredTimeline`].
pub(super) const ANY_TIMELINE: Option<TimelineId> = Some(TimelineId::new(1));

/// The id of the learner that always seems to wait with [`Flaw::NoReadyLearner`].
const PHANTOM: MemberId = MemberId::new(1);

/// A rule that is taken out.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Flaw {
    /// A wiped member keeps its id.
    ReusedId,
    /// A silent seed counts as empty.
    SilenceIsEmpty,
    /// A member founds after one round.
    OneRound,
    /// A member founds after two equal rounds of its own, whatever the others have found.
    NoConfirmation,
    /// Any odd number of seeds may found a cluster.
    AnySeedCount,
    /// A bar has no effect.
    IgnoredBar,
    /// A removed member does not compare timelines.
    IgnoredTimeline,
    /// A member without a quorum forces a new cluster by itself.
    ForcedByItself,
    /// A newcomer asks the cluster of its last seed, although the other seeds have another one.
    LastClusterWins,
    /// The coordinator does not try the URLs of a newcomer.
    NoCallback,
    /// A former self is replaced although it responds.
    IgnoredResponses,
    /// The coordinator does not ask the others which members they hear.
    NoWitnesses,
    /// A former self is removed although too few voters remain.
    NoQuorumCheck,
    /// The coordinator decides without a read barrier.
    NoBarrier,
    /// A successor is added and promoted before its former self is removed.
    AddedFirst,
    /// A newcomer is added as a voter.
    AddedAsVoter,
    /// A dead voter is removed although no learner is ready to take its place.
    NoReadyLearner,
    /// A learner is promoted after the stabilization time, whether it keeps up or not.
    AlwaysCaughtUp,
    /// A learner without progress stays.
    NeverStuck,
    /// A member that restarts before it has got any entry keeps its id.
    KeptEmptyLog,
    /// The coordinator only knows its own size.
    IgnoredSizes,
    /// Silence also counts while a member has no leader, and across elections.
    KeptTimers,
    /// Members of Go's etcd are treated like the others.
    UnprotectedGo,
    /// A removed member returns although the cluster has all its voters.
    ReturnsAnyway,
}

/// Changes the inputs of a newcomer's step.
pub(super) fn distort_seeds(
    flaw: Flaw,
    newcomer: &Newcomer,
    settings: &mut Settings,
    bar: &mut Option<Bar>,
    seeds: &mut Vec<Seed>,
) {
    let own = newcomer.profile(settings);
    match flaw {
        Flaw::SilenceIsEmpty => {
            for seed in seeds.iter_mut().filter(|seed| matches!(seed.reply, Reply::Silent(_))) {
                let peer_urls = vec![seed.url.clone()];
                let id = draw_id(site_of(&peer_urls) as u64);
                seed.reply = Reply::Profile(Profile { id, name: format!("{id}"), peer_urls, ..own.clone() });
            }
        }
        Flaw::OneRound => {
            let mut founders: Vec<Member> = profiles(seeds).map(|profile| founder(profile)).collect();
            founders.sort_by_key(|founder| founder.id);
            overwrite_empty(seeds, &Phase::Empty { founders, bar: None });
        }
        Flaw::NoConfirmation => overwrite_empty(seeds, &own.phase),
        Flaw::AnySeedCount if seeds.len() % 2 == 1 => {
            settings.size = size(seeds.len());
            profiles(seeds).for_each(|profile| profile.size = settings.size);
        }
        Flaw::IgnoredBar => *bar = None,
        Flaw::IgnoredTimeline if own.phase == Phase::Retired => {
            profiles(seeds).filter_map(running).for_each(|view| view.timeline = ANY_TIMELINE);
        }
        Flaw::LastClusterWins if seeds.len() > settings.size.get() => {
            *seeds = seeds.split_off(seeds.len() - 1)
        }
        _ => {}
    }
}

/// Changes the inputs of a pilot's round. `own` is its profile.
pub(super) fn distort_round(flaw: Flaw, own: &Profile, view: &mut View<'_>, round: &mut Round) {
    round.passed_barrier |= flaw == Flaw::AlwaysCaughtUp;
    match flaw {
        Flaw::KeptTimers => (view.term, view.leader) = (0, Some(own.id)),
        Flaw::IgnoredResponses => view.connected = &[],
        Flaw::NoReadyLearner => {
            let mut phantom = Profile { id: PHANTOM, ..own.clone() };
            running(&mut phantom).into_iter().for_each(|it| it.is_caught_up = true);
            round.replies.push((PHANTOM, Reply::Profile(phantom)));
        }
        _ => {}
    }
    for (id, reply) in &mut round.replies {
        match (flaw, &mut *reply) {
            (Flaw::IgnoredResponses, _) => *reply = Reply::Silent("ignored".to_owned()),
            (Flaw::UnprotectedGo, Reply::NoAutopilot) if view.leader != Some(*id) => {
                *reply = Reply::Profile(Profile { id: *id, ..own.clone() })
            }
            (Flaw::IgnoredSizes, Reply::Profile(profile)) => profile.size = own.size,
            (Flaw::AddedFirst, Reply::Profile(profile))
                if view.cluster.member(*id).is_some_and(|member| member.is_learner) =>
            {
                profile.size = size(own.size.get() + 2);
            }
            (Flaw::NoWitnesses, Reply::Profile(profile)) => {
                running(profile).into_iter().for_each(|it| it.hears.clear())
            }
            (Flaw::NeverStuck, Reply::Profile(profile)) => {
                running(profile).into_iter().for_each(|it| it.progress = super::world::ticks(view.now));
            }
            _ => {}
        }
    }
}

/// Returns the members that a pilot sees when it decides, if the flaw changes them.
pub(super) fn distort_members(flaw: Flaw, view: &View<'_>) -> Option<Cluster> {
    // The phantom would be promoted if the cluster had a place for it.
    let is_full = view.cluster.voters().count() >= view.settings.size.get();
    (flaw == Flaw::NoReadyLearner && is_full).then(|| {
        let (name, peer_urls, client_urls) = Default::default();
        let mut cluster = view.cluster.clone();
        cluster.apply(&Change::Add(Member { id: PHANTOM, peer_urls, is_learner: true, name, client_urls }));
        cluster
    })
}

/// Changes the inputs of an admission.
pub(super) fn distort_join(
    flaw: Flaw,
    view: &View<'_>,
    connected: &mut Vec<MemberId>,
    request: &mut JoinRequest,
    callback: &mut Reply,
) {
    match flaw {
        Flaw::IgnoredSizes => request.size = view.settings.size,
        // The successor seems to be a further member of a larger cluster. Later its former self is a surplus voter.
        Flaw::AddedFirst => {
            request.name.push_str("-new");
            request.size = size(request.size.get() + 2);
        }
        Flaw::NoCallback => *callback = Reply::Profile(Newcomer::new(request.id).profile(view.settings)),
        Flaw::IgnoredResponses | Flaw::NoQuorumCheck => {
            let others = view.cluster.members().filter(|member| member.name != request.name);
            *connected = others.map(|member| member.id).collect();
        }
        _ => {}
    }
}

fn profiles(seeds: &mut [Seed]) -> impl Iterator<Item = &mut Profile> {
    seeds.iter_mut().filter_map(|seed| match &mut seed.reply {
        Reply::Profile(profile) => Some(profile),
        _ => None,
    })
}

fn running(profile: &mut Profile) -> Option<&mut Running> {
    match &mut profile.phase {
        Phase::Running(running) => Some(running),
        _ => None,
    }
}

fn overwrite_empty(seeds: &mut [Seed], phase: &Phase) {
    for profile in profiles(seeds).filter(|profile| matches!(profile.phase, Phase::Empty { .. })) {
        profile.phase = phase.clone();
    }
}

fn founder(profile: &Profile) -> Member {
    let Profile { id, name, peer_urls, .. } = profile.clone();
    Member { id, peer_urls, is_learner: false, name, client_urls: Vec::new() }
}
