//! Members whose directory has files that they cannot use any more.

use etcd_it::{Ctl, TestCluster};

use super::setup::{Seeds, Setup, SizeIn};
use super::{THREE, hosts, output, voters, wait_for_reason};

#[test]
fn a_removed_member_and_one_without_its_log_return_with_new_ids() {
    let Some(mut cluster) = hosts(3) else { return };
    let setup = Setup::new(&cluster, Seeds::List, SizeIn::Flag);
    setup.start(&mut cluster, 0);
    wait_for_reason(&mut cluster, 0, "do not respond");
    let stored = std::fs::read_to_string(cluster.member(0).spec().data_dir.join("member/new-id")).unwrap();
    assert_eq!(cluster.stop(0).unwrap().code(), Some(0), "a signal must end the wait");
    let founders = setup.found(&mut cluster);
    assert_eq!(format!("{:x}\n", founders[0]), stored);

    // The process of the removed member keeps running.
    let ctl = Ctl::ours(&[cluster.member(0).spec().client_url()]);
    let removed = format!("{:x}", founders[1]);
    let removal = cluster.wait("the removal", |_| {
        // The members refuse it until they have been connected for some seconds.
        let response = ctl.run(&["member", "remove", &removed]);
        let is_gone = response.stdout.contains("removed") || response.stderr.contains("not found");
        if is_gone { Ok(()) } else { Err(format!("{response:?}")) }
    });
    removal.unwrap_or_else(|error| panic!("{error}"));
    wait_for_return(&mut cluster, 1);

    cluster.expect_corruption();
    cluster.kill(2).unwrap();
    std::fs::remove_dir_all(cluster.member(2).spec().data_dir.join("member/wal")).unwrap();
    setup.start(&mut cluster, 2);
    wait_for_return(&mut cluster, 2);

    let ids = voters(&mut cluster, &THREE);
    assert_eq!(THREE.map(|index| ids[index] == founders[index]), [true, false, false]);
}

/// Waits until a member has deleted its old files, which it must have kept until it had a vote.
fn wait_for_return(cluster: &mut TestCluster, index: usize) {
    const DELETED: &str = "autopilot has deleted the files of the former member";
    let deleted = cluster.wait(DELETED, |members| {
        let output = std::fs::read_to_string(members[index].log()).unwrap();
        if output.contains(DELETED) { Ok(()) } else { Err("the line is missing".to_owned()) }
    });
    deleted.unwrap_or_else(|error| panic!("{error}"));
    voters(cluster, &THREE);
    let output = output(cluster, index);
    let (_, after_move) = output.split_once("autopilot has moved the files").unwrap();
    let (while_kept, _) = after_move.split_once(DELETED).unwrap();
    assert!(
        while_kept.contains("autopilot joins the cluster") && while_kept.contains("promote member"),
        "{output}"
    );
    assert!(!cluster.member(index).spec().data_dir.join("member.removed").exists());
}
