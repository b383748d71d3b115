use std::time::Duration;

use etcd_autopilot::{State, Status, Wait};
use etcd_proto::etcdserverpb::{AlarmMember, HashKvResponse, Member, ResponseHeader, StatusResponse};

use super::disk::{Disk, Speed};
use super::facts::{Asked, Facts};
use super::*;

fn header(cluster_id: u64, member_id: u64) -> Option<ResponseHeader> {
    Some(ResponseHeader { cluster_id, member_id, revision: 9, raft_term: 2 })
}

/// Returns the state of a cluster of three members without problems.
fn healthy() -> Facts {
    let member = |id: u64| Member {
        id,
        name: format!("infra{id}"),
        client_ur_ls: vec![format!("http://host{id}:2379")],
        ..Member::default()
    };
    let asked = |id: u64| Asked {
        endpoint: format!("host{id}:2379"),
        advertised_by: None,
        status: Ok(StatusResponse {
            header: header(7, id),
            version: "3.7.0".into(),
            db_size: 60,
            db_size_in_use: 50,
            db_size_quota: 100,
            leader: 1,
            raft_index: 10_000,
            raft_applied_index: 10_000,
            ..StatusResponse::default()
        }),
        is_refused: false,
        hash: Some(HashKvResponse { header: header(7, id), hash: 5, compact_revision: 1, hash_revision: 9 }),
        // The disk is fast, but the machine has also done something else.
        disk: Disk {
            log: Speed { median: 0.002, slowest: 0.064 },
            database: Speed { median: 0.032, slowest: 0.256 },
        },
        read: Some(Duration::from_millis(1)),
        metrics: Ok(String::new()),
        autopilot: None,
        recovery: Some(etcd_recovery::Status::default()),
        certificate: Some(Duration::from_secs(90 * 86_400)),
    };
    Facts {
        endpoints: [1, 2, 3].map(asked).into(),
        members: [1, 2, 3].map(member).into(),
        alarms: Vec::new(),
        no_quorum: None,
    }
}

fn status(facts: &mut Facts, at: usize) -> &mut StatusResponse {
    facts.endpoints[at].status.as_mut().unwrap()
}

/// Checks that a change of the healthy cluster leads to one problem with this text.
fn check(change: impl FnOnce(&mut Facts), severity: Severity, words: &str) {
    let mut facts = healthy();
    change(&mut facts);
    let findings = find_problems(&facts);
    let [finding] = findings.as_slice() else { panic!("{words}: {findings:#?}") };
    let text = format!("{} {}", finding.subject, finding.problem);
    assert!(finding.severity == severity && text.contains(words), "{words}: {finding:#?}");
    assert!(!finding.fix.is_empty());
}

#[test]
fn a_healthy_cluster_has_no_problem() {
    assert_eq!(find_problems(&healthy()), []);
    assert_eq!(healthy().responding(), 3);
}

#[test]
fn only_members_that_keep_free_space_need_a_defragmentation() {
    let mut facts = healthy();
    facts.alarms.push(AlarmMember { member_id: 2, alarm: 1 });
    status(&mut facts, 1).db_size = 100;
    let advised = |facts: &Facts| -> Vec<bool> {
        find_problems(facts).iter().map(|finding| finding.fix.contains("defrag")).collect()
    };
    assert_eq!(advised(&facts), [true, true]);
    for asked in &mut facts.endpoints {
        asked.metrics = Ok(format!("{} 40\n", crate::metrics::DISK_SIZE));
    }
    assert_eq!(advised(&facts), [false, false]);
}

#[test]
fn all_problems_are_found() {
    use Severity::{Critical, Warning};

    check(|f| f.no_quorum = Some("no leader".into()), Critical, "the cluster accepts no writes (no leader)");
    check(
        |f| {
            status(f, 1).header = header(8, 2);
            // Members of different clusters are not compared.
            status(f, 1).version = "3.5.1".into();
        },
        Critical,
        "different clusters: 7 (host1:2379, host3:2379), 8",
    );
    check(
        |f| f.endpoints[2].status = Err("connection refused".into()),
        Warning,
        "host3:2379 does not respond",
    );
    check(
        |f| {
            let advertised = Asked {
                endpoint: "http://10.0.0.3:2379".into(),
                advertised_by: Some(3),
                status: Err("i/o timeout".into()),
                ..f.endpoints[2].clone()
            };
            f.endpoints.push(advertised);
        },
        Warning,
        "infra3 advertises http://10.0.0.3:2379, which cannot be reached",
    );
    check(
        |f| {
            f.endpoints[2].status = Err("connection refused".into());
            f.endpoints[2].advertised_by = Some(3);
        },
        Warning,
        "infra3 does not respond at host3:2379 (connection refused)",
    );
    check(|f| f.members.push(Member { id: 0xf, ..Member::default() }), Warning, "member f was added");
    check(|f| f.alarms.push(AlarmMember { member_id: 2, alarm: 1 }), Critical, "infra2 is full");
    check(|f| f.alarms.push(AlarmMember { member_id: 2, alarm: 2 }), Critical, "infra2 has different data");
    check(|f| f.endpoints[0].hash.as_mut().unwrap().hash = 6, Critical, "infra1 6, infra2 5, infra3 5");
    check(|f| status(f, 0).version = "3.6.1".into(), Warning, "infra1 3.6.1, infra3 3.7.0");
    check(|f| status(f, 0).version = "3.5.1".into(), Warning, "infra1 3.5.1, infra3 3.7.0");
    check(|f| status(f, 0).version = "3.4.1".into(), Critical, "infra1 3.4.1, infra3 3.7.0");
    check(|f| status(f, 1).raft_applied_index = 1, Warning, "infra2 is 9999 entries behind");
    check(|f| status(f, 1).db_size = 85, Warning, "infra2 has used 85% of its 100 B");
    check(|f| f.endpoints[0].certificate = Some(Duration::ZERO), Critical, "has an expired certificate");
    check(|f| f.endpoints[0].certificate = Some(Duration::from_secs(864_000)), Warning, "expires in 10 days");
    check(
        |f| f.endpoints[0].disk.log.median = 0.03,
        Warning,
        "infra1 has a slow disk: most writes to the log",
    );
    check(
        |f| f.endpoints[0].disk.database.median = 0.1,
        Warning,
        "infra1 has a slow disk: most writes to the data",
    );
    check(|f| f.endpoints[0].disk.log.slowest = 0.2, Warning, "infra1 was sometimes slow");
}

#[test]
fn autopilots_say_what_they_wait_for() {
    fn autopilot(state: State, wait: Option<&Wait>) -> Option<Status> {
        Some(Status::new(state, "5".parse().unwrap(), 3, wait))
    }
    check(
        |f| {
            f.endpoints
                .iter_mut()
                .for_each(|asked| asked.autopilot = autopilot(State::Voter, Some(&Wait::BelowSize)))
        },
        Severity::Warning,
        "the autopilot counts 3 of 5 voters, and waits: the cluster has fewer voters",
    );
    check(
        |f| f.endpoints[1].autopilot = autopilot(State::Learner, Some(&Wait::CatchingUp)),
        Severity::Warning,
        "infra2 has no vote yet",
    );
    // It serves no gRPC, but it must not be reported as stopped.
    check(
        |f| {
            f.endpoints[2].status = Err("connection closed".into());
            f.endpoints[2].autopilot = autopilot(State::Empty, Some(&Wait::NoLeader));
        },
        Severity::Warning,
        "host3:2379 has no data yet, and waits: the cluster has no leader",
    );
    check(
        |f| {
            f.endpoints[2].status = Err("connection closed".into());
            f.endpoints[2].autopilot = autopilot(State::Voter, Some(&Wait::NoLeader));
        },
        Severity::Warning,
        "host3:2379 has data, but serves no clients",
    );
    // A member that cannot join is no reason to restore its cluster.
    check(
        |f| {
            f.endpoints.truncate(1);
            f.members.clear();
            f.no_quorum = Some("connection closed".into());
            f.endpoints[0].status = Err("connection closed".into());
            f.endpoints[0].autopilot = autopilot(State::Empty, Some(&Wait::Full(3)));
        },
        Severity::Warning,
        "already has its 3 voters",
    );

    let mut facts = healthy();
    assert_eq!(autopilot::summary(&facts), "");
    facts.endpoints[1].autopilot = autopilot(State::Voter, None);
    assert_eq!(find_problems(&facts), []);
    assert_eq!(autopilot::summary(&facts), "Autopilot: 3 of 5 voters\n");
}

#[test]
fn a_repair_is_one_problem_and_keeps_the_files() {
    use etcd_recovery::State::{CatchingUp, DiskFull, Fetching, Replacing};
    use etcd_recovery::{Part, Status, Wait};

    let no_donor = Wait::NoDonor(vec!["infra1: down".into()]);
    for (state, part, wait, words) in [
        (Fetching, Some(Part::Database), None, "has a corrupt database, and needs a copy"),
        (Fetching, Some(Part::Database), Some(no_donor), "no peer sends a database (infra1: down)"),
        (Replacing, Some(Part::Log), None, "has a corrupt log, and joins again"),
        (CatchingUp, None, None, "is catching up"),
        (DiskFull, None, Some(Wait::DiskFull), "has stopped writing: the disk is full"),
    ] {
        let (waits_for, advice) = wait.map(|wait| (wait.to_string(), wait.advice().to_owned())).unzip();
        let severity = if waits_for.is_some() { Severity::Critical } else { Severity::Warning };
        let mut facts = healthy();
        facts.endpoints[2].status = Err("connection closed".into());
        facts.endpoints[2].recovery =
            Some(Status { state, corrupt: part, waits_for, advice, recent_repairs: 1 });
        assert!(find_problems(&facts)[0].fix.starts_with("keep its files"));
        check(|f| *f = facts.clone(), severity, words);

        // Its cluster may be healthy, so a restore must not be advised.
        facts.endpoints.drain(..2);
        facts.no_quorum = Some("connection closed".into());
        check(|f| *f = facts, severity, words);
    }
    let repaired = Status { recent_repairs: 2, ..Status::default() };
    check(|f| f.endpoints[0].recovery = Some(repaired), Severity::Warning, "repairs within a day: 2");
}

#[test]
fn metrics_show_late_scrubs_and_copies() {
    for (name, words) in [
        ("etcd_scrub_overdue_seconds", "infra2 is late with its scrub"),
        ("etcd_server_duplicate_id_checks_total", "infra2 has met another process with its id"),
        ("etcd_server_floors_refused_peers", "infra2 has a shorter log"),
    ] {
        let change = |facts: &mut Facts| {
            facts.endpoints[0].metrics = Ok(format!("{name} 0\n"));
            facts.endpoints[1].metrics = Ok(format!("{name} 1\n"));
        };
        check(change, Severity::Warning, words);
    }
}

#[test]
fn no_member_with_different_data_is_given_up() {
    let changes: [fn(&mut Facts); 3] = [
        |f| status(f, 1).header = header(8, 2),
        |f| f.endpoints[0].hash.as_mut().unwrap().hash = 6,
        |f| f.alarms.push(AlarmMember { member_id: 2, alarm: 2 }),
    ];
    for change in changes {
        let mut facts = healthy();
        change(&mut facts);
        let fix = find_problems(&facts).remove(0).fix;
        assert!(fix.contains("keep all data directories"), "{fix}");
        assert!(!["empty", "remove", "delete"].iter().any(|word| fix.contains(word)), "{fix}");
    }
}

#[test]
fn a_member_with_another_history_is_one_problem() {
    let change = |facts: &mut Facts| {
        let name = "etcd_network_peer_timeline_mismatch";
        for (asked, other) in facts.endpoints.iter_mut().zip([2, 1]) {
            asked.metrics = Ok(format!("{name}{{To=\"{other}\"}} 0\n{name}{{To=\"3\"}} 1\n"));
        }
        facts.endpoints[2].status = Err("timed out".to_owned());
        facts.endpoints[2].advertised_by = Some(3);
    };
    check(change, Severity::Critical, "infra3 has another history than infra1, infra2");
}

#[test]
fn hashes_after_different_compactions_are_not_compared() {
    let mut facts = healthy();
    facts.endpoints[0].hash =
        Some(HashKvResponse { hash: 6, compact_revision: 2, ..HashKvResponse::default() });
    assert_eq!(find_problems(&facts), []);
}

#[test]
fn a_problem_is_printed() {
    let finding = Finding {
        severity: Severity::Warning,
        subject: "infra1".into(),
        problem: "is slow".into(),
        fix: "wait".into(),
    };
    assert_eq!(finding.words(), "warning: infra1 is slow\n    wait\n");
    let json = r#"{"severity":"warning","subject":"infra1","problem":"is slow","fix":"wait"}"#;
    assert_eq!(finding.json().to_string(), json);
}

#[test]
fn localhost_is_named_even_if_the_member_cannot_be_reached() {
    for url in ["http://localhost:2379", "https://127.0.0.1:2379", "http://[::1]:2379", "http://0.0.0.0:2379"]
    {
        let change = |facts: &mut Facts| {
            facts.members[1].client_ur_ls = vec![url.into()];
            facts.members[1].peer_ur_ls = vec!["http://host2:2380".into()];
            facts.endpoints[1].advertised_by = Some(2);
            facts.endpoints[1].status = Err("connection refused".into());
        };
        check(
            change,
            Severity::Warning,
            &format!("infra2 advertises {url}, which cannot be reached from other"),
        );
    }
}
