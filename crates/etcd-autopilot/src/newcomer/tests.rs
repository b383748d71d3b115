use super::*;
use crate::testing::{CLUSTER, TIMELINE, cluster, empty, id, profile, running, settings, size, voter};
use crate::{Peer, Reply};

fn seed(profile: Profile) -> Seed {
    Seed { url: profile.peer_urls[0].clone(), reply: Reply::Profile(profile) }
}

fn empty_seed(number: u64) -> Seed {
    seed(profile(number, 3, empty()))
}

fn running_seed(number: u64, view: Running) -> Seed {
    seed(profile(number, 3, Phase::Running(view)))
}

fn other_seed(reply: Reply) -> Seed {
    Seed { url: "http://other:2380".to_owned(), reply }
}

/// Returns the first step of the member with this number.
fn step(number: u64, seeds: &[Seed]) -> Step {
    Newcomer::new(id(number)).step(&settings(number, 3), None, Ok(seeds))
}

/// Plays one round in which all members see the same profiles.
fn round(members: &mut [(Newcomer, Settings)]) -> Vec<Step> {
    let seeds: Vec<Seed> =
        members.iter().map(|(newcomer, settings)| seed(newcomer.profile(settings))).collect();
    members.iter_mut().map(|(newcomer, settings)| newcomer.step(settings, None, Ok(&seeds))).collect()
}

fn three() -> [(Newcomer, Settings); 3] {
    [1, 2, 3].map(|number| (Newcomer::new(id(number)), settings(number, 3)))
}

#[test]
fn empty_members_found_the_same_cluster_in_their_second_round() {
    let mut members = three();
    assert_eq!(round(&mut members), vec![Step::Wait(Wait::Confirmation("m1".to_owned())); 3]);
    let founders = [1, 2, 3].map(|number| Member { client_urls: Vec::new(), ..voter(number) });
    let cluster = Cluster::new(ClusterId::derive([1, 2, 3].map(id)), founders);
    assert_eq!(round(&mut members), vec![Step::Found(cluster); 3]);
}

#[test]
fn a_wipe_between_two_rounds_starts_the_founding_again() {
    let mut members = three();
    round(&mut members);
    members[2].0 = Newcomer::new(id(9));
    assert!(round(&mut members).iter().all(|step| matches!(step, Step::Wait(Wait::Confirmation(_)))));
    let has_successor = |step: &Step| matches!(step, Step::Found(cluster) if cluster.member(id(9)).is_some());
    assert!(round(&mut members).iter().all(has_successor));
}

#[test]
fn a_member_withdraws_its_founders_when_it_cannot_found() {
    let mut members = three();
    round(&mut members);
    let (newcomer, settings) = &mut members[0];
    assert_eq!(
        newcomer.step(settings, None, Err("no DNS")),
        Step::Wait(Wait::UnknownSeeds("no DNS".to_owned()))
    );
    assert_eq!(newcomer.profile(settings).phase, empty());
}

#[test]
fn one_doubtful_seed_prevents_founding() {
    let (url, name) = (|| "http://other:2380".to_owned(), || "m3".to_owned());
    let barred = Phase::Empty { founders: Vec::new(), bar: Some(Bar::UsedToken) };
    let cases = [
        (other_seed(Reply::Silent("timeout".to_owned())), Wait::SilentSeeds(vec![url() + " (timeout)"])),
        (other_seed(Reply::NoAutopilot), Wait::SeedWithoutAutopilot(url())),
        (other_seed(Reply::WrongToken), Wait::WrongToken(url())),
        (seed(profile(3, 3, Phase::Retired)), Wait::Barred(name(), Bar::OldData)),
        (seed(profile(3, 3, barred)), Wait::Barred(name(), Bar::UsedToken)),
        (seed(profile(3, 5, empty())), Wait::OtherSize(name(), size(5))),
        (seed(Profile { name: "m2".to_owned(), ..profile(3, 3, empty()) }), Wait::Duplicate("m2".to_owned())),
        (empty_seed(2), Wait::SeedCount(2, size(3))),
    ];
    for (third, wait) in cases {
        assert_eq!(step(1, &[empty_seed(1), empty_seed(2), third]), Step::Wait(wait));
    }
    assert_eq!(step(4, &[1, 2, 3].map(empty_seed)), Step::Wait(Wait::NotASeed));
    assert_eq!(step(1, &[1, 2, 3, 4].map(empty_seed)), Step::Wait(Wait::SeedCount(4, size(3))));
}

#[test]
fn a_late_founder_writes_the_same_first_entries() {
    let mut members = three();
    round(&mut members);
    let Step::Found(founded) = round(&mut members).remove(0) else { panic!("no founding") };
    let alone = Running { has_leader: false, coordinator: None, ..running(&founded) };
    assert_eq!(step(3, &[running_seed(1, alone)]), Step::Found(founded.clone()));
    // The names and URLs may have changed since a member has published itself.
    let used = Cluster::new(founded.id(), [1, 2, 3].map(voter));
    assert_eq!(step(3, &[running_seed(1, running(&used))]), Step::Start(used, TIMELINE));
}

#[test]
fn a_newcomer_asks_the_coordinator_despite_a_bar_and_silent_seeds() {
    let seeds = [
        other_seed(Reply::Silent(String::new())),
        other_seed(Reply::NoAutopilot),
        running_seed(2, running(&cluster(3))),
    ];
    let mut newcomer = Newcomer::new(id(4));
    let Step::Join(urls, request) = newcomer.step(&settings(4, 5), Some(Bar::Existing), Ok(&seeds)) else {
        panic!("no request")
    };
    assert_eq!(
        (urls, request.cluster_id, request.id, request.size),
        (voter(1).peer_urls, CLUSTER, id(4), size(5))
    );
    assert!(newcomer.joined(Ok(JoinResponse::Wait(Wait::Full(3)))));
    assert_eq!(
        newcomer.status(&settings(4, 5)).to_string(),
        "empty, 3 of 5 voters: the cluster already has its 3 voters; raise --cluster-size, or stop this member"
    );
    assert!(!newcomer.joined(Ok(JoinResponse::IdRemoved)));
}

#[test]
fn seeds_of_two_clusters_or_timelines_prevent_joining() {
    let ours = running(&cluster(3));
    let with = |other: Running| step(4, &[running_seed(1, ours.clone()), running_seed(2, other)]);
    let conflict = Step::Wait(Wait::TwoClusters("http://m1:2380".to_owned(), "http://m2:2380".to_owned()));
    assert_eq!(with(Running { cluster_id: ClusterId::new(1), ..ours.clone() }), conflict);
    assert_eq!(with(Running { timeline: Some(TimelineId::new(1)), ..ours.clone() }), conflict);
    assert!(matches!(with(Running { timeline: None, ..ours.clone() }), Step::Join(..)));
}

#[test]
fn a_newcomer_names_the_voters_that_a_quorum_needs() {
    let lost = || Running { has_leader: false, coordinator: None, ..running(&cluster(3)) };
    let missing = [2, 3].map(|number| Peer::from(&voter(number))).to_vec();
    assert_eq!(step(4, &[running_seed(1, lost())]), Step::Wait(Wait::NoQuorum(missing)));
    assert_eq!(step(4, &[running_seed(1, lost()), running_seed(2, lost())]), Step::Wait(Wait::NoLeader));
}

#[test]
fn old_data_is_only_set_aside_for_a_place_in_the_same_history() {
    let other = Some(TimelineId::new(1));
    for (ours, theirs, is_removed, voters, expected) in [
        (TIMELINE, TIMELINE, true, 2, Step::SetAside),
        (TIMELINE, TIMELINE, false, 3, Step::SetAside),
        (TIMELINE, TIMELINE, true, 3, Step::Wait(Wait::Full(3))),
        (TIMELINE, other, true, 2, Step::Wait(Wait::OtherTimeline)),
        (TIMELINE, None, true, 2, Step::Wait(Wait::OtherTimeline)),
        (None, None, true, 2, Step::Wait(Wait::OtherTimeline)),
    ] {
        let seeds = [running_seed(1, Running { timeline: theirs, ..running(&cluster(voters)) })];
        let mut retired = Newcomer::retired(id(4), OldData { timeline: ours, is_removed });
        assert_eq!(retired.step(&settings(4, 3), None, Ok(&seeds)), expected, "{ours:?} {theirs:?} {voters}");
    }
}

#[test]
fn blank_data_needs_no_timeline() {
    let seeds = [running_seed(1, running(&cluster(3)))];
    let mut retired = Newcomer::retired(id(4), OldData { timeline: None, is_removed: false });
    assert_eq!(retired.step(&settings(4, 3), None, Ok(&seeds)), Step::Wait(Wait::OtherTimeline));
    assert_eq!(retired.with_blank_data().step(&settings(4, 3), None, Ok(&seeds)), Step::SetAside);
}

/// Members of different versions exchange these texts.
#[test]
fn the_json_of_a_profile_is_stable() {
    let profile = Profile {
        id: MemberId::new(1),
        ..profile(1, 3, Phase::Empty { founders: Vec::new(), bar: Some(Bar::Existing) })
    };
    let json = r#"{"id":1,"name":"m1","peer_urls":["http://m1:2380"],"size":3,"phase":{"empty":{"founders":[],"bar":"existing"}}}"#;
    assert_eq!(serde_json::to_string(&profile).unwrap(), json);
    assert_eq!(serde_json::from_str::<Profile>(json).unwrap(), profile);
}
