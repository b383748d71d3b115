//! The floors of the members 1 to 3.

use std::cmp::Ordering;

use etcd_membership::{Change, Cluster, ClusterId, Member, MemberId, Timeline};
use etcd_proto::raftpb::{Entry, Message, MessageType};

use super::*;

const TIMELINE: &str = "0/a";

const fn id(number: u64) -> MemberId {
    MemberId::new(number)
}

const fn at(term: u64, index: u64) -> Floor {
    Floor { term, index, log_term: 0 }
}

fn timeline(text: &str) -> Timeline {
    text.parse().unwrap()
}

fn cluster() -> Cluster {
    let member = |number| Member {
        id: id(number),
        peer_urls: vec![format!("http://m{number}:2380")],
        is_learner: false,
        name: format!("m{number}"),
        client_urls: Vec::new(),
    };
    Cluster::new(ClusterId::new(7), (1..=3).map(member))
}

fn start(number: u64, history: &str, log: Floor) -> Floors {
    Floors::new(&cluster(), id(number), timeline(history), log, None)
}

fn message(kind: MessageType, from: u64, to: u64, position: Floor) -> Message {
    let Floor { term, index, .. } = position;
    Message { r#type: kind.into(), from, to, term, index, commit: index, ..Message::default() }
}

/// Returns a leader that has seen member 2 acknowledge this committed position.
fn leader(history: &str, position: Floor) -> Floors {
    let mut leader = start(1, history, position);
    assert_eq!(tell(&start(2, history, position), &mut leader), Verdict::Pass);
    assert!(leader.receive(&message(MessageType::MsgAppResp, 2, 1, position)));
    assert!(leader.send(&message(MessageType::MsgHeartbeat, 1, 2, position)));
    leader
}

fn tell(from: &Floors, to: &mut Floors) -> Verdict {
    to.judge(&from.report_for(to.record().local))
}

#[test]
fn only_synced_promises_and_committed_indexes_are_floors() {
    use MessageType::*;
    let (position, term, nothing) = (at(5, 90), at(5, 0), Floor::default());
    // The kind, whether it is a rejection, and the floors of the sender and of the receiver.
    for (kind, reject, sender, receiver) in [
        (MsgVote, false, term, nothing),
        (MsgVoteResp, false, term, nothing),
        (MsgAppResp, false, term, nothing),
        (MsgHeartbeatResp, false, term, nothing),
        (MsgHeartbeat, false, nothing, at(0, 90)),
        (MsgVoteResp, true, nothing, nothing),
        (MsgAppResp, true, nothing, nothing),
        (MsgPreVote, false, nothing, nothing),
        (MsgPreVoteResp, false, nothing, nothing),
        (MsgApp, false, nothing, nothing),
        (MsgSnap, false, nothing, nothing),
        (MsgTransferLeader, false, nothing, nothing),
    ] {
        let message = Message { reject, ..message(kind, 1, 2, position) };
        let (mut first, mut second) = (start(1, TIMELINE, nothing), start(2, TIMELINE, nothing));
        assert_eq!([tell(&second, &mut first), tell(&first, &mut second)], [Verdict::Pass; 2]);
        assert!(first.send(&message) && second.receive(&message));
        assert_eq!([1, 2].map(|member| first.record().floor_of(id(member))), [sender, receiver], "{kind:?}");
        assert_eq!([1, 2].map(|member| second.record().floor_of(id(member))), [sender, nothing], "{kind:?}");
    }
}

#[test]
fn a_member_below_a_floor_is_behind_only_in_the_same_history() {
    for (ours, theirs, log, expected) in [
        ("0/a", "0/a", at(5, 90), "pass"),
        ("0/a", "0/a", at(6, 95), "pass"),
        ("0/a", "0/a", at(5, 89), "it ends at index 89, but member 1 remembers index 90"),
        ("0/a", "/a", at(4, 95), "it has term 4, but member 1 remembers term 5"),
        // An empty founder, and an empty member that joins.
        ("0/", "0/a", at(1, 3), "it is empty, but member 1 remembers that this id has run before"),
        ("/", "/", at(0, 0), "it is empty, but member 1 remembers that this id has run before"),
        // Restored by us or by Go's etcdutl, converted, and founded again beside a member without a timeline.
        ("b/", "/a", at(1, 3), "unproven"),
        ("b/", "b/a", at(1, 3), "unproven"),
        ("/", "/", at(1, 3), "unproven"),
        ("/", "0/a", at(5, 89), "unproven"),
        ("0/b", "/", at(1, 3), "unproven"),
        ("b/", "0/a", at(1, 3), "foreign"),
        ("/b", "0/a", at(5, 89), "foreign"),
    ] {
        let mut member = start(2, ours, log);
        let got = match tell(&leader(theirs, at(5, 90)), &mut member) {
            Verdict::Behind(behind) => behind.to_string().replace("the log is behind: ", ""),
            verdict => format!("{verdict:?}").to_lowercase(),
        };
        assert_eq!(got, expected, "{ours} {theirs} {log:?}");
        assert_eq!(member.behind().is_some(), expected.starts_with("it "));
        assert_eq!(member.send(&message(MessageType::MsgVote, 2, 1, log)), expected == "pass");
    }
}

#[test]
fn a_longer_log_with_replaced_entries_is_behind() {
    // The first entry of term 5 has the index 91.
    for (commit, applied, log_terms) in [(90, 90, [0, 0]), (91, 90, [0, 5]), (91, 91, [5, 5])] {
        let mut leader = leader(TIMELINE, at(5, 90));
        let entries = vec![Entry { term: 5, index: 91, ..Entry::default() }];
        assert!(leader.send(&Message {
            log_term: 3,
            entries,
            ..message(MessageType::MsgApp, 1, 2, at(5, 90))
        }));
        assert!(leader.send(&message(MessageType::MsgHeartbeat, 1, 2, at(5, commit))));
        leader.observe(&cluster(), timeline(TIMELINE), applied);
        assert_eq!([1, 2].map(|member| leader.record().floor_of(id(member)).log_term), log_terms);
        let mut stale = start(2, TIMELINE, Floor { log_term: 3, ..at(5, 95) });
        assert_eq!(tell(&leader, &mut stale) == Verdict::Pass, commit == 90);
    }
}

#[test]
fn a_restored_member_passes_when_its_peer_is_restored_too() {
    let mut restored = start(2, "b/", at(1, 3));
    assert_eq!(tell(&leader("/a", at(5, 90)), &mut restored), Verdict::Unproven);
    assert_eq!(restored.unproven().len(), 1);
    assert_eq!(tell(&start(1, "b/", at(1, 3)), &mut restored), Verdict::Pass);
    assert!(restored.unproven().is_empty() && restored.has_passed(id(1)));
}

#[test]
fn an_old_member_leaves_no_floor_for_its_restored_successor() {
    // `None` is a member of Go's etcd. It may also take the place of one that has sent a report.
    for (ours, theirs, is_witnessed) in [
        ("b/a", None, false),
        ("b/a", Some("/"), false),
        ("b/", Some("/"), false),
        ("b/a", Some("/a"), true),
        ("/", Some("/"), true),
    ] {
        let mut member = start(1, ours, at(2, 5));
        assert_eq!(tell(&start(3, ours, at(1, 3)), &mut member), Verdict::Pass);
        match theirs {
            Some(theirs) => assert_eq!(tell(&start(3, theirs, at(57, 90)), &mut member), Verdict::Pass),
            None => member.pass(id(3)),
        }
        assert!(member.receive(&message(MessageType::MsgAppResp, 3, 1, at(57, 90))));
        assert!(member.send(&message(MessageType::MsgHeartbeat, 1, 3, at(58, 5))));
        let verdict = tell(&member, &mut start(3, "b/", at(1, 3)));
        assert_eq!(verdict == Verdict::Unproven, is_witnessed, "{ours} {theirs:?}");
    }
}

#[test]
fn a_member_that_has_gone_back_without_a_timeline_id_elects_nobody() {
    use MessageType::*;
    for (ours, theirs, log, votes) in [
        ("/", "/", at(5, 89), false),
        // Restored by Go's etcdutl, restored by us, and forced; each before or after it has run.
        ("/", "/", at(1, 3), true),
        ("/b", "/", at(2, 5), true),
        ("b/", "/", at(2, 4), true),
        ("b/", "b/a", at(2, 4), true),
        ("/b", "/", at(5, 89), true),
    ] {
        let mut member = start(2, ours, log);
        member.pass(id(3));
        assert_eq!(tell(&leader(theirs, at(5, 90)), &mut member), Verdict::Unproven);
        for kind in [MsgPreVote, MsgPreVoteResp, MsgVote, MsgVoteResp] {
            assert_eq!(
                member.send(&message(kind, 2, 3, at(6, 0))),
                votes,
                "{ours} {theirs} {log:?} {kind:?}"
            );
        }
        assert!(member.send(&message(MsgHeartbeatResp, 2, 3, at(6, 0))));
        assert_eq!(tell(&start(1, ours, log), &mut member), Verdict::Pass);
        assert!(member.send(&message(MsgVote, 2, 3, at(6, 0))));
    }
}

#[test]
fn only_an_empty_member_believes_a_stranger() {
    let report = |history, to| Report { from: id(9), ..leader(history, at(5, 90)).report_for(id(to)) };
    for history in [TIMELINE, "/"] {
        let mut member = start(2, history, at(5, 89));
        member.pass(id(3));
        assert_eq!(member.judge(&report(history, 2)), Verdict::Unproven);
        assert!(member.send(&message(MessageType::MsgVote, 2, 3, at(6, 0))));
    }
    let mut third = start(3, TIMELINE, at(5, 90));
    assert_eq!(third.judge(&report(TIMELINE, 3)), Verdict::Pass);
    assert_eq!(third.record().floor_of(id(2)), Floor::default());
    assert!(matches!(start(2, "/", at(0, 0)).judge(&report(TIMELINE, 2)), Verdict::Behind(_)));
}

#[test]
fn a_member_that_is_behind_talks_to_nobody() {
    let mut member = start(2, TIMELINE, at(5, 89));
    member.pass(id(3));
    assert!(matches!(tell(&leader(TIMELINE, at(5, 90)), &mut member), Verdict::Behind(_)));
    assert!(!member.send(&message(MessageType::MsgVote, 2, 3, at(6, 0))));
    assert!(!member.receive(&message(MessageType::MsgVote, 3, 2, at(6, 0))));
}

#[test]
fn floors_are_shared_until_nothing_changes() {
    let older = leader("/a", at(5, 90));
    let (mut leader, mut third) = (leader(TIMELINE, at(5, 90)), start(3, TIMELINE, at(5, 20)));
    leader.observe(&cluster(), timeline(TIMELINE), 88);
    assert_eq!(tell(&leader, &mut third), Verdict::Pass);
    assert_eq!([1, 2].map(|member| third.record().floor_of(id(member))), [at(0, 88), at(5, 90)]);
    assert!(matches!(tell(&third, &mut start(2, TIMELINE, at(5, 89))), Verdict::Behind(_)));

    let versions = (leader.version(), third.version());
    leader.observe(&cluster(), timeline(TIMELINE), 88);
    assert_eq!([tell(&third, &mut leader), tell(&leader, &mut third)], [Verdict::Pass; 2]);
    assert_eq!((leader.version(), third.version()), versions);

    let mut restored = start(3, "b/", at(1, 3));
    assert_eq!(tell(&older, &mut restored), Verdict::Pass);
    assert_eq!(restored.record().floor_of(id(2)), Floor::default(), "it may be of another history");
}

#[test]
fn a_late_peer_knows_the_start_only_from_its_own_messages() {
    for (log, is_behind) in [(at(5, 90), false), (at(5, 89), true)] {
        // Member 2 goes on with member 3, which tells member 1 about it.
        let (mut late, mut member) = (leader(TIMELINE, at(5, 90)), start(2, TIMELINE, log));
        let mut third = start(3, TIMELINE, at(6, 200));
        assert_eq!([tell(&third, &mut member), tell(&member, &mut third)], [Verdict::Pass; 2]);
        let acknowledgement = message(MessageType::MsgAppResp, 2, 3, at(6, 200));
        assert!(member.send(&acknowledgement) && third.receive(&acknowledgement));
        assert!(third.send(&message(MessageType::MsgHeartbeat, 3, 2, at(6, 200))));
        assert_eq!([tell(&third, &mut late), tell(&member, &mut late)], [Verdict::Pass; 2]);
        assert_eq!(late.record().floor_of(id(2)), at(6, 200));
        assert_eq!(tell(&late, &mut member) != Verdict::Pass, is_behind);

        // From now on, it also witnesses what came after the start.
        assert!(late.receive(&message(MessageType::MsgVote, 2, 1, at(6, 0))));
        assert_eq!(tell(&late, &mut member) != Verdict::Pass, is_behind);
    }
}

#[test]
fn a_published_member_has_run_and_a_removed_one_is_forgotten() {
    let (mut cluster, mut third) = (cluster(), start(3, TIMELINE, at(2, 5)));
    let mut empty = start(2, "0/", at(1, 3));
    assert_eq!(tell(&third, &mut empty), Verdict::Pass);
    assert!(!empty.may_publish());
    assert!(empty.send(&message(MessageType::MsgHeartbeatResp, 2, 3, at(2, 0))) && empty.may_publish());

    cluster.set_attributes(id(2), "m2", &["http://m2:2379".to_owned()]);
    third.observe(&cluster, timeline(TIMELINE), 0);
    assert_eq!(tell(&third, &mut empty), Verdict::Pass);
    assert!(matches!(tell(&third, &mut start(2, "0/", at(1, 3))), Verdict::Behind(_)));

    let mut single_voter = start(2, "0/", at(1, 3));
    single_voter.lead(2);
    assert_eq!(tell(&third, &mut single_voter), Verdict::Pass);

    third.observe(&Cluster::new(cluster.id(), []), timeline(TIMELINE), 0);
    assert_eq!(third.record().members.len(), 3, "a member that replays its log knows fewer members");
    cluster.apply(&Change::Remove(id(2)));
    third.observe(&cluster, timeline(TIMELINE), 0);
    assert_eq!(tell(&leader(TIMELINE, at(5, 90)), &mut third), Verdict::Pass);
    assert!(third.receive(&message(MessageType::MsgVote, 9, 3, at(6, 0))));
    assert_eq!((third.record().members.len(), third.report_for(id(1)).floors.len()), (2, 0));
}

#[test]
fn the_last_report_of_a_removed_peer_is_not_compared_with_the_start() {
    let (mut cluster, mut follower) = (cluster(), start(2, TIMELINE, at(2, 5)));
    follower.pass(id(1));
    assert!(follower.send(&message(MessageType::MsgAppResp, 2, 1, at(5, 90))));
    cluster.apply(&Change::Remove(id(1)));
    follower.observe(&cluster, timeline(TIMELINE), 0);
    assert_eq!(tell(&leader(TIMELINE, at(5, 90)), &mut follower), Verdict::Pass);
}

#[test]
fn reports_for_others_are_ignored() {
    let report = leader(TIMELINE, at(5, 90)).report_for(id(2));
    for report in [
        Report { cluster: ClusterId::new(8), ..report.clone() },
        Report { to: id(3), ..report.clone() },
        Report { from: id(2), ..report },
    ] {
        assert_eq!(start(2, TIMELINE, at(5, 89)).judge(&report), Verdict::Foreign);
    }
}

#[test]
fn stored_floors_belong_to_one_member_and_history() {
    let mut leader = leader(TIMELINE, at(5, 90));
    leader.observe(&cluster(), timeline(TIMELINE), 90);
    let other_cluster = Cluster::new(ClusterId::new(8), cluster().members().cloned());
    for (cluster, member, history, keeps_others, is_behind) in [
        (cluster(), 1, TIMELINE, true, true),
        (cluster(), 1, "/", true, false),
        (cluster(), 1, "/b", false, false),
        (cluster(), 3, TIMELINE, false, false),
        (other_cluster, 1, TIMELINE, false, false),
    ] {
        let again = Floors::new(&cluster, id(member), timeline(history), at(5, 89), Some(leader.record()));
        let got = (again.record().floor_of(id(2)) == at(5, 90), again.behind().is_some());
        assert_eq!(got, (keeps_others, is_behind), "{member} {history}");
    }
}

#[test]
fn a_damaged_file_never_gives_other_floors() {
    let [synced, later, elected] =
        [at(5, 90), at(5, 91), at(6, 91)].map(|position| leader(TIMELINE, position).record());
    assert!(later.is_same_milestone(&synced) && !elected.is_same_milestone(&synced));
    let file = [synced.encode(), later.encode()].concat();
    assert_eq!(Record::decode(&file), Some(later.clone()));
    let first_line = synced.encode().len();
    for offset in 0..file.len() - 1 {
        let mut damaged = file.clone();
        damaged[offset] ^= 1;
        let expected = match offset.cmp(&(first_line - 1)) {
            Ordering::Less => Some(&later),
            Ordering::Equal => None,
            Ordering::Greater => Some(&synced),
        };
        assert_eq!(Record::decode(&damaged).as_ref(), expected, "byte {offset}");
        assert_eq!(Record::decode(&file[..offset]).as_ref(), (offset >= first_line - 1).then_some(&synced));
    }
}

#[test]
fn the_process_at_the_registered_url_is_the_original() {
    let process = |member, run, history| Process { member: id(member), run, timeline: timeline(history) };
    let (own, twin) = (process(1, 10, TIMELINE), process(1, 11, TIMELINE));
    let seen = |owner, process| Sighting { owner: id(owner), url: "url".to_owned(), process };
    let url = || "url".to_owned();
    let misplaced = || Place::Misplaced { owner: id(2), url: url() };
    // Whether the member is renamed, and the sightings and results of its rounds.
    for (is_renamed, rounds) in [
        (true, vec![(vec![seen(2, own), seen(1, twin), seen(1, own)], Place::Home)]),
        (false, vec![(vec![], Place::Unknown), (vec![seen(1, twin)], Place::Copy { url: url() })]),
        (
            false,
            vec![(vec![seen(1, process(1, 11, "/b")), seen(1, process(3, 11, TIMELINE))], Place::Unknown)],
        ),
        (
            false,
            vec![(vec![seen(1, process(1, 11, "/"))], Place::Taken { url: url() }), (vec![], Place::Unknown)],
        ),
        (false, vec![(vec![seen(2, own)], Place::Unknown)]),
        (true, vec![(vec![seen(2, twin)], Place::Unknown), (vec![seen(2, own)], Place::Unknown)]),
        (
            true,
            vec![(vec![seen(2, own)], misplaced()), (vec![], misplaced()), (vec![seen(1, own)], Place::Home)],
        ),
        (true, vec![(vec![seen(2, own)], misplaced()), (vec![seen(1, twin)], Place::Copy { url: url() })]),
    ] {
        let mut locator = Locator::new(is_renamed);
        for (sightings, expected) in rounds {
            assert_eq!(locator.conclude(&own, &sightings), expected, "{sightings:?}");
        }
    }
}
