//! Running clusters that get the flag, also with members of Go's etcd.

use etcd_it::{Ctl, DEADLINE, TestCluster, peer_etcd, server};
use etcd_testkit::wait_until;

use super::setup::{Seeds, Setup, SizeIn};
use super::{RESPONSES, THREE, assert_members, destroy, has_log, hosts, voters, wait_for_reason};
use crate::linearizable::Load;
use crate::load::make_leader;

const REMOVE_DEAD: &str = "--remove-dead-after=2s";

#[test]
fn a_static_cluster_keeps_its_ids_and_looks_after_its_members() {
    let Some(mut cluster) = hosts(4) else { return };
    let mut setup = Setup::new(&cluster, Seeds::List, SizeIn::Flag);
    THREE.into_iter().for_each(|index| setup.start_plain(&mut cluster, index));
    let ids = voters(&mut cluster, &THREE);
    let mut load = Load::start_gently(cluster, &THREE);
    for index in THREE {
        setup.restart_with(&mut load.cluster, index, &[REMOVE_DEAD]);
        load.wait_for_responses(RESPONSES);
    }
    let cluster = &mut load.cluster;
    assert_members(cluster, &ids);

    // The operator removes a member that runs. It returns, because the cluster needs it.
    remove(cluster, 0, ids[1]);
    assert_ne!(voters(cluster, &THREE)[1], ids[1]);

    // A spare host with another name takes the place of a dead member.
    cluster.kill(2).unwrap();
    setup.set_size(4);
    setup.start_with(cluster, 3, &["--cluster-size=3", REMOVE_DEAD]);
    voters(cluster, &[0, 1, 3]);

    // The dead member has no place any more, and keeps its data.
    setup.set_size(3);
    setup.start(cluster, 2);
    wait_for_reason(cluster, 2, "the cluster already has its 3 voters");
    assert!(has_log(cluster, 2));
    load.wait_for_responses(RESPONSES);
    load.judge_members(&[0, 1, 3]);
}

#[test]
fn a_member_of_go_etcd_is_never_removed() {
    const GO: usize = 2;
    let Some(go) = peer_etcd() else { return };
    let Some(mut cluster) = hosts(3) else { return };
    let setup = Setup::new(&cluster, Seeds::List, SizeIn::Flag);
    THREE.into_iter().for_each(|index| cluster.set_binary(index, &go));
    THREE.into_iter().for_each(|index| setup.start_plain(&mut cluster, index));
    let ids = voters(&mut cluster, &THREE);
    let mut load = Load::start_gently(cluster, &THREE);
    for index in [0, 1] {
        load.cluster.set_binary(index, &server());
        setup.restart_with(&mut load.cluster, index, &[REMOVE_DEAD]);
        load.wait_for_responses(RESPONSES);
    }
    let cluster = &mut load.cluster;
    assert_members(cluster, &ids);

    make_leader(cluster, GO, ids[GO]);
    setup.replace(cluster, 1);
    load.wait_for_responses(RESPONSES);

    // An empty member at its address does not replace it, also if no running process has seen it.
    let cluster = &mut load.cluster;
    let ids = voters(cluster, &THREE);
    cluster.stop(GO).unwrap();
    for index in [0, 1] {
        cluster.kill(index).unwrap();
        setup.start_with(cluster, index, &[REMOVE_DEAD]);
    }
    let data = cluster.member(GO).spec().data_dir.clone();
    let kept = data.with_extension("kept");
    std::fs::rename(&data, &kept).unwrap();
    cluster.set_binary(GO, &server());
    setup.start(cluster, GO);
    let reason = wait_for_reason(cluster, GO, "it may be Go's etcd");
    assert!(reason.contains(&format!("etcdctl member remove {:x}", ids[GO])), "{reason}");

    // With its data, it is converted and keeps its id.
    destroy(cluster, GO);
    std::fs::rename(&kept, &data).unwrap();
    setup.start(cluster, GO);
    assert_members(cluster, &ids);
    load.wait_for_responses(RESPONSES);
    load.judge_members(&THREE);
}

#[test]
fn a_seed_of_go_etcd_does_not_count_as_empty() {
    let Some(go) = peer_etcd() else { return };
    let Some(mut cluster) = hosts(3) else { return };
    let setup = Setup::new(&cluster, Seeds::List, SizeIn::Flag);
    cluster.set_binary(2, &go);
    setup.start_plain(&mut cluster, 2);
    for index in [0, 1] {
        setup.start(&mut cluster, index);
        wait_for_reason(&mut cluster, index, "is Go's etcd or runs without --cluster-size");
    }
    assert!(!has_log(&cluster, 0) && !has_log(&cluster, 1));
}

/// Removes the member `id` with a request to the member `at`.
fn remove(cluster: &TestCluster, at: usize, id: u64) {
    let ctl = Ctl::ours(&[cluster.member(at).spec().client_url()]);
    // It is refused until the members have been connected for a while. A request that times out may still succeed.
    let removed = wait_until("the member to be removed", DEADLINE, || {
        let reply = ctl.run(&["member", "remove", &format!("{id:x}")]);
        if reply.code == Some(0) || reply.stderr.contains("member not found") {
            Ok(())
        } else {
            Err(reply.stderr)
        }
    });
    removed.unwrap();
}
