use std::fs;

use etcd_membership::{MemberId, Timeline};
use etcd_recovery::{Damage, Fault, Part, State};

use super::{Stopped, member};
use crate::{HISTORY_FILE, Intent, Plan, Repair, RepairError, history, kept};

const URLS: [&str; 3] = ["http://a:2380", "http://b:2380", "http://c:2380"];

/// Returns the reason, and the commands in the hint.
fn refusal(repair: &Repair, intent: Intent) -> (String, Vec<String>) {
    let Err(RepairError::NeedsOperator { reason, hint }) = repair.plan(intent) else { panic!("no refusal") };
    (reason, hint.iter().filter_map(|line| line.strip_prefix("  ")).map(str::to_owned).collect())
}

#[test]
fn missing_files_are_damage() {
    let stopped = Stopped::new(&URLS);
    assert_eq!(stopped.start().plan(Intent::Resume).unwrap(), Plan::Start);
    fs::remove_file(&stopped.location().database).unwrap();
    assert_eq!(stopped.start().plan(Intent::Resume).unwrap(), Plan::Fetch);

    let mut stopped = Stopped::new(&URLS);
    fs::remove_dir_all(&stopped.location().wal).unwrap();
    stopped.options.initial_cluster = format!("m1={},m2={}", URLS[0], URLS[1]);
    stopped.options.has_autopilot = true;
    assert_eq!(stopped.start().plan(Intent::Resume).unwrap(), Plan::Replace);
}

#[test]
fn a_single_member_changes_no_file() {
    let mut stopped = Stopped::new(&URLS[..1]);
    // The log knows all members, so outdated flags do not count.
    stopped.options.initial_cluster = format!("m1={},m2={}", URLS[0], URLS[1]);
    let before = stopped.files();
    for damage in [Damage::database("a row"), Damage::log("a record")] {
        let (running, starting) = (stopped.start(), stopped.start());
        running.record(&damage.clone().into(), MemberId::new(1), &[member(1, URLS[0])]);
        starting.note(&damage.clone().into());
        for repair in [running, starting] {
            let (reason, commands) = refusal(&repair, Intent::Resume);
            assert_eq!(reason, format!("{damage}; no other member has a copy"));
            assert!(commands[1].starts_with("etcdutl salvage "), "{commands:?}");
        }
    }
    assert!(stopped.files() == before);
}

#[test]
fn a_retired_id_stays_retired_until_a_new_cluster_is_forced() {
    let stopped = Stopped::new(&URLS);
    stopped.start().record(&Damage::log("a record").into(), MemberId::new(1), &[member(2, URLS[1])]);
    let (reason, commands) = refusal(&stopped.start(), Intent::Resume);
    assert_eq!(reason, "the log is corrupt: a record");
    assert_eq!(commands[..2], ["etcdctl member remove 1", "etcdctl member add m1 --peer-urls=http://a:2380"]);
    assert!(commands[2].starts_with(&format!("mv {} ", stopped.location().member.display())), "{commands:?}");

    fs::write(stopped.location().member.join("retired"), [0xff, 0]).unwrap();
    assert_eq!(refusal(&stopped.start(), Intent::Resume).1.len(), 3, "the content does not matter");

    let repair = stopped.start();
    assert_eq!(repair.plan(Intent::Force).unwrap(), Plan::Start);
    repair.opened(Plan::Start, Intent::Force).unwrap();
    assert_eq!(stopped.start().plan(Intent::Resume).unwrap(), Plan::Start);
}

#[test]
fn no_cluster_is_forced_on_a_corrupt_database_until_its_marker_is_deleted() {
    let stopped = Stopped::new(&URLS);
    stopped.start().record(&Damage::database("outvoted").into(), MemberId::new(1), &[member(2, URLS[1])]);
    let (marker, before) = (stopped.location().member.join("corrupt"), stopped.files());
    assert_eq!(refusal(&stopped.start(), Intent::Force).1, [format!("rm {}", marker.display())]);
    assert!(stopped.files() == before);
    fs::remove_file(marker).unwrap();
    assert_eq!(stopped.start().plan(Intent::Force).unwrap(), Plan::Start);
}

#[test]
fn the_hint_names_the_database_of_an_interrupted_repair() {
    let stopped = Stopped::new(&URLS);
    kept::keep(stopped.location(), &[], Timeline::default()).unwrap();
    let Err(RepairError::NeedsOperator { hint, .. }) = stopped.start().plan(Intent::Force) else {
        panic!("no refusal")
    };
    assert!(hint.iter().any(|line| line.contains("member/snap/corrupt;")), "{hint:?}");
}

#[test]
fn a_copy_never_removes_its_original() {
    for (url, first) in [(URLS[1], "etcdctl member remove 2"), ("http://d:2380", "etcdctl member add")] {
        let mut stopped = Stopped::new(&URLS);
        stopped.options.peer_urls = vec![url.to_owned()];
        stopped.start().record(&Fault::Copy("it runs".to_owned()), MemberId::new(1), &[member(2, URLS[1])]);
        let (_, commands) = refusal(&stopped.start(), Intent::Resume);
        assert!(commands[0].starts_with(first), "{commands:?}");
    }
}

#[tokio::test]
async fn the_fourth_repair_of_a_day_waits_for_the_operator() {
    let stopped = Stopped::new(&URLS);
    fs::remove_file(&stopped.location().database).unwrap();
    for _ in 0..3 {
        assert_eq!(stopped.start().plan(Intent::Resume).unwrap(), Plan::Fetch);
        history::record(stopped.location()).unwrap();
    }
    let repair = stopped.start();
    assert_eq!(repair.plan(Intent::Resume).unwrap(), Plan::Pause);
    let status = repair.monitor().status();
    assert_eq!((status.corrupt, status.recent_repairs), (Some(Part::Database), 3));
    assert!(status.to_string().contains("3 times within a day"), "{status}");
    fs::remove_file(stopped.location().root.join(HISTORY_FILE)).unwrap();
    repair.pause().await;
    assert_eq!(repair.plan(Intent::Resume).unwrap(), Plan::Fetch);
}

#[tokio::test(start_paused = true)]
async fn a_full_disk_is_no_damage() {
    let stopped = Stopped::new(&URLS);
    let (repair, before) = (stopped.start(), stopped.files());
    repair.record(&Fault::DiskFull("a write".to_owned()), MemberId::new(1), &[member(2, URLS[1])]);
    assert_eq!(repair.plan(Intent::Resume).unwrap(), Plan::Pause);
    assert_eq!(repair.monitor().status().state, State::DiskFull);
    repair.pause().await;
    assert_eq!(repair.plan(Intent::Resume).unwrap(), Plan::Start);
    assert!(stopped.files() == before);
}

#[test]
fn turned_off_repairs_change_no_file() {
    let mut stopped = Stopped::new(&URLS);
    stopped.options.may_repair = false;
    let (repair, before) = (stopped.start(), stopped.files());
    repair.record(&Damage::database("a row").into(), MemberId::new(1), &[member(2, URLS[1])]);
    assert_eq!(refusal(&repair, Intent::Resume).0, "the database is corrupt: a row");
    assert!(stopped.files() == before);
}
