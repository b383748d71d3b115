use std::collections::BTreeMap;

use etcd_membership::{Change, Member};

use super::*;
use crate::testing::{CLUSTER, TIMELINE, cluster, empty, id, profile, running, settings, size, voter};
use crate::{Cause, JoinResponse, Wait};

/// Member 1, which leads unless a test changes that. It has one round in each second.
struct Fixture {
    pilot: Pilot,
    settings: Settings,
    cluster: Cluster,
    now: Duration,
    term: u64,
    leader: Option<MemberId>,
    connected: Vec<MemberId>,
    replies: BTreeMap<MemberId, Reply>,
    passes_barriers: bool,
}

impl Fixture {
    fn new(voters: u64, size: u64) -> Self {
        let mut fixture = Self {
            pilot: Pilot::new(id(1), &Roster::default()),
            settings: settings(1, size),
            cluster: cluster(voters),
            now: Duration::ZERO,
            term: 2,
            leader: Some(id(1)),
            connected: Vec::new(),
            replies: BTreeMap::new(),
            passes_barriers: false,
        };
        (2..=voters).for_each(|number| fixture.run(number, size, |_| {}));
        fixture.pass(1);
        fixture
    }

    fn view(&self) -> View<'_> {
        let Self { now, term, leader, .. } = *self;
        let Self { settings, cluster, connected, .. } = self;
        View { now, settings, cluster, timeline: TIMELINE, term, leader, connected, progress: 0 }
    }

    fn pass(&mut self, seconds: u64) {
        for _ in 0..seconds {
            self.now += Duration::from_secs(1);
            let reply =
                |id| self.replies.get(&id).cloned().unwrap_or_else(|| Reply::Silent("timeout".to_owned()));
            let replies = self.cluster.members().map(|member| (member.id, reply(member.id))).collect();
            let mut pilot = self.pilot.clone();
            pilot.observe(&self.view(), Round { replies, passed_barrier: self.passes_barriers });
            self.pilot = pilot;
        }
    }

    /// Lets a member run with this size and a changed view.
    fn run(&mut self, number: u64, size: u64, change: impl FnOnce(&mut Running)) {
        let mut view = running(&self.cluster);
        change(&mut view);
        self.replies.insert(id(number), Reply::Profile(profile(number, size, Phase::Running(view))));
        self.connected.push(id(number));
    }

    fn stop(&mut self, number: u64) {
        self.replies.remove(&id(number));
        self.connected.retain(|other| *other != id(number));
    }

    /// Lets the newcomer 9 respond at the URL of a member.
    fn wipe(&mut self, number: u64) {
        self.stop(number);
        self.replies.insert(id(number), Reply::Profile(profile(9, 3, empty())));
    }

    fn add_learner(&mut self, member: Member) {
        self.cluster.apply(&Change::Add(Member { is_learner: true, ..member }));
    }

    /// Decides the request of the newcomer 9, which has the name and URL of the member `like`.
    fn admit(&self, like: u64, voters: u64) -> Admission {
        let Member { name, peer_urls, .. } = voter(like);
        let request = JoinRequest { cluster_id: CLUSTER, id: id(9), name, peer_urls, size: size(voters) };
        self.pilot.admit(&self.view(), &request, &Reply::Profile(profile(9, voters, empty())))
    }

    fn decision(&self) -> Option<(&'static str, MemberId)> {
        self.pilot.decide(&self.view()).map(|decision| (decision.label(), decision.member().id))
    }

    fn waits_for(&self) -> Option<String> {
        self.pilot.status(&self.view()).waits_for
    }
}

fn wait(wait: Wait) -> Admission {
    Admission::Respond(JoinResponse::Wait(wait))
}

fn peer(number: u64) -> crate::Peer {
    (&voter(number)).into()
}

#[test]
fn a_wiped_member_is_removed_added_and_promoted() {
    let mut leader = Fixture::new(3, 3);
    assert_eq!((leader.admit(3, 3), leader.waits_for()), (wait(Wait::Twin(peer(3))), None));
    leader.wipe(3);
    leader.pass(5);
    assert_eq!(leader.admit(3, 3), wait(Wait::FormerSelf(peer(3))));
    leader.pass(1);
    assert_eq!(leader.admit(3, 3), Admission::Propose(Decision::Remove(voter(3), Cause::Replaced)));
    leader.cluster.apply(&Change::Remove(id(3)));
    let Admission::Propose(admit @ Decision::Admit(_)) = leader.admit(3, 3) else { panic!("not admitted") };
    leader.cluster.apply(&admit.change());
    assert_eq!(leader.admit(3, 3), Admission::Respond(JoinResponse::Admitted));
    leader.run(9, 3, |_| {});
    leader.pass(60);
    assert_eq!((leader.decision(), leader.waits_for()), (None, Some(Wait::BelowSize.to_string())));
    leader.run(9, 3, |view| view.is_caught_up = true);
    leader.pass(1);
    assert_eq!(leader.decision(), Some(("promote", id(9))));
    leader.cluster.apply(&Change::Remove(id(9)));
    assert_eq!(leader.admit(3, 3), Admission::Respond(JoinResponse::IdRemoved));
}

#[test]
fn any_sign_of_life_keeps_a_member() {
    let signs: [fn(&mut Fixture); 4] = [
        |leader| leader.connected.push(id(3)),
        |leader| leader.run(2, 3, |view| view.hears.push(id(3))),
        |leader| _ = leader.replies.insert(id(3), Reply::WrongToken),
        |leader| _ = leader.replies.insert(id(3), Reply::Profile(profile(3, 3, empty()))),
    ];
    for sign in signs {
        let mut leader = Fixture::new(3, 3);
        leader.stop(3);
        sign(&mut leader);
        leader.pass(100);
        assert_eq!(leader.admit(3, 3), wait(Wait::Twin(peer(3))));
    }
}

#[test]
fn the_largest_size_decides_whether_there_is_a_place() {
    let mut leader = Fixture::new(3, 3);
    assert_eq!(leader.admit(4, 3), wait(Wait::Full(3)));
    assert!(matches!(leader.admit(4, 5), Admission::Propose(Decision::Admit(_))));
    leader.run(2, 5, |_| {});
    leader.pass(1);
    assert!(matches!(leader.admit(4, 3), Admission::Propose(Decision::Admit(_))));
    leader.add_learner(voter(5));
    assert_eq!(leader.admit(4, 5), wait(Wait::OtherLearner(peer(5))));
}

#[test]
fn a_learner_is_caught_up_after_ten_seconds_without_a_late_barrier() {
    let mut learner = Fixture::new(3, 3);
    let is_caught_up =
        |learner: &Fixture| learner.pilot.profile(&learner.view()).running().unwrap().is_caught_up;
    for (passes, seconds, expected) in
        [(true, 10, false), (false, 1, false), (true, 10, false), (true, 1, true)]
    {
        learner.passes_barriers = passes;
        learner.pass(seconds);
        assert_eq!(is_caught_up(&learner), expected, "at {:?}", learner.now);
    }
    learner.now += Duration::from_secs(3);
    assert!(!is_caught_up(&learner), "the last barrier is too old");
}

#[test]
fn only_a_learner_that_was_added_by_hand_needs_the_operator() {
    let advice = |id| Wait::OtherLearner(crate::Peer { id, name: String::new() }).advice();
    assert_eq!(advice(id(4)), None);
    assert!(advice(MemberId::new(4)).unwrap().contains("`etcdctl member remove 4`"));
}

#[test]
fn no_advice_stops_a_quorum() {
    for (voters, size, expected) in [
        (2, 1, Wait::BelowQuorum(2)),
        (3, 1, Wait::BelowQuorum(3)),
        (6, 3, Wait::BelowQuorum(6)),
        (7, 3, Wait::BelowQuorum(7)),
        (7, 5, Wait::AboveSize),
    ] {
        assert_eq!(Fixture::new(voters, size).waits_for(), Some(expected.to_string()));
    }
}

#[test]
fn surplus_voters_are_removed_after_a_minute_if_all_sizes_agree() {
    let mut leader = Fixture::new(5, 3);
    leader.pass(100);
    assert_eq!((leader.decision(), leader.waits_for()), (None, Some(Wait::AboveSize.to_string())));
    leader.stop(5);
    leader.pass(60);
    assert_eq!(leader.decision(), None);
    leader.pass(1);
    assert_eq!(leader.decision(), Some(("remove_surplus", id(5))));
    leader.run(2, 5, |_| {});
    leader.pass(1);
    assert_eq!(leader.decision(), None);
    leader.replies.insert(id(2), Reply::NoAutopilot);
    leader.pass(1);
    assert_eq!((leader.decision(), leader.waits_for()), (None, Some(Wait::UnknownSize(peer(2)).to_string())));
}

#[test]
fn a_shrink_does_not_guess_which_voters_are_surplus() {
    let mut leader = Fixture::new(7, 5);
    [2, 6, 7].into_iter().for_each(|number| leader.stop(number));
    leader.pass(100);
    assert_eq!(leader.decision(), None);
    leader.wipe(2);
    leader.pass(1);
    assert_eq!(leader.decision(), Some(("remove_surplus", id(6))));
}

#[test]
fn an_election_or_a_pause_restarts_the_timers() {
    let events: [fn(&mut Fixture); 2] =
        [|leader| leader.term += 1, |leader| leader.now += Duration::from_secs(3)];
    for event in events {
        let mut leader = Fixture::new(5, 3);
        leader.stop(5);
        leader.pass(100);
        event(&mut leader);
        assert_eq!(leader.decision(), None);
        leader.pass(60);
        assert_eq!(leader.decision(), None);
        leader.pass(1);
        assert_eq!(leader.decision(), Some(("remove_surplus", id(5))));
    }
}

#[test]
fn a_dead_voter_is_only_removed_for_a_learner_that_is_caught_up() {
    let mut leader = Fixture::new(3, 3);
    leader.settings.timings.remove_dead_after = Some(Duration::from_secs(100));
    leader.stop(3);
    leader.pass(100);
    assert_eq!(leader.admit(4, 3), wait(Wait::Full(3)));
    leader.pass(1);
    assert!(matches!(leader.admit(4, 3), Admission::Propose(Decision::Admit(_))));
    leader.add_learner(voter(4));
    assert_eq!(leader.decision(), None);
    leader.run(4, 3, |view| view.is_caught_up = true);
    leader.pass(1);
    assert_eq!(leader.decision(), Some(("remove_dead", id(3))));
}

#[test]
fn only_a_learner_of_the_autopilot_is_removed_for_lack_of_progress() {
    let mut leader = Fixture::new(3, 5);
    leader.add_learner(Member { id: MemberId::new(5), ..voter(5) });
    leader.add_learner(voter(4));
    leader.pass(200);
    leader.run(4, 5, |view| view.progress = 1);
    leader.pass(300);
    assert_eq!(leader.decision(), None);
    leader.pass(1);
    assert_eq!(leader.decision(), Some(("remove_stuck", id(4))));
}

#[test]
fn a_member_without_an_autopilot_is_not_replaced() {
    let mut leader = Fixture::new(3, 3);
    leader.replies.insert(id(3), Reply::NoAutopilot);
    leader.pass(1);
    leader.wipe(3);
    leader.pass(100);
    assert_eq!(leader.admit(3, 3), wait(Wait::Protected(peer(3))));
}

#[test]
fn a_restart_does_not_forget_a_member_without_an_autopilot() {
    let mut leader = Fixture::new(3, 3);
    leader.replies.insert(id(3), Reply::NoAutopilot);
    leader.pass(1);
    leader.wipe(3);
    leader.pilot = Pilot::new(id(1), &leader.pilot.roster());
    leader.pass(100);
    assert_eq!(leader.admit(3, 3), wait(Wait::Protected(peer(3))));
}

#[test]
fn a_silent_member_is_only_replaced_if_nobody_doubts_its_autopilot() {
    let derived = MemberId::new(4);
    for (silent, own, witness, is_replaced) in [
        (derived, None, None, false),
        (derived, Some(true), None, true),
        (derived, None, Some(true), true),
        (derived, Some(true), Some(false), false),
        (derived, Some(false), Some(true), false),
        (id(4), None, None, true),
        (id(4), None, Some(false), false),
    ] {
        let roster = |entry: Option<bool>| Roster(entry.map(|has| (silent, has)).into_iter().collect());
        let mut leader = Fixture::new(3, 5);
        leader.cluster.apply(&Change::Add(Member { id: silent, ..voter(4) }));
        leader.pilot = Pilot::new(id(1), &roster(own));
        leader.run(2, 5, |view| view.roster = roster(witness));
        leader.pass(100);
        let admission = leader.admit(4, 5);
        assert_eq!(
            matches!(admission, Admission::Propose(_)),
            is_replaced,
            "{own:?} {witness:?}: {admission:?}"
        );
    }
}

#[test]
fn a_voter_that_was_never_seen_is_only_surplus_with_a_drawn_id() {
    for (silent, expected) in [(id(4), Some(("remove_surplus", id(4)))), (MemberId::new(4), None)] {
        let mut leader = Fixture::new(3, 3);
        leader.cluster.apply(&Change::Add(Member { id: silent, ..voter(4) }));
        leader.pass(100);
        assert_eq!(leader.decision(), expected);
    }
}

#[test]
fn the_lowest_voter_coordinates_under_a_leader_without_an_autopilot() {
    let mut follower = Fixture::new(3, 5);
    let coordinator =
        |follower: &Fixture| follower.pilot.profile(&follower.view()).running().unwrap().coordinator;
    follower.leader = Some(id(3));
    follower.pass(1);
    assert_eq!(coordinator(&follower), Some(id(3)));
    assert!(matches!(follower.admit(4, 5), Admission::Respond(JoinResponse::Wait(Wait::Undecided(_)))));
    follower.replies.insert(id(3), Reply::NoAutopilot);
    follower.pass(1);
    assert_eq!(coordinator(&follower), Some(id(1)));
    assert!(matches!(follower.admit(4, 5), Admission::Propose(_)));
}
