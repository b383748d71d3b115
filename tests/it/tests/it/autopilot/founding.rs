//! Empty members that must not found a cluster.

use etcd_it::{Ctl, TestCluster};

use super::setup::{Seeds, Setup, SizeIn};
use super::{THREE, destroy, has_log, hosts, voters, wait_for_reason};

#[test]
fn founders_need_different_names_and_the_same_size() {
    let Some(mut cluster) = hosts(3) else { return };
    let setup = Setup::new(&cluster, Seeds::Dns, SizeIn::Flag);
    setup.start(&mut cluster, 0);
    setup.start(&mut cluster, 1);
    for (flag, reason) in [
        ("--name=infra0", "two members have the same name or peer URL: infra0"),
        ("--cluster-size=5", "infra2 has the cluster size 5"),
        ("--initial-cluster-token=another", "has another cluster token"),
    ] {
        setup.start_with(&mut cluster, 2, &[flag]);
        wait_for_reason(&mut cluster, 1, reason);
        assert_eq!(cluster.stop(2).unwrap().code(), Some(0));
        assert_no_log(&cluster);
    }
    setup.start(&mut cluster, 2);
    voters(&mut cluster, &THREE);
}

#[test]
fn the_state_existing_bars_a_new_cluster_after_all_data_is_lost() {
    let Some(mut cluster) = hosts(3) else { return };
    let setup = Setup::new(&cluster, Seeds::List, SizeIn::Flag);
    setup.found(&mut cluster);
    let first = cluster_id(&cluster);
    assert_barred(&mut cluster, &setup, &["--initial-cluster-state=existing"], "--initial-cluster-state=new");

    // Without the bar, this is a first start. Clients can tell the clusters apart.
    for index in THREE {
        cluster.stop(index).unwrap();
    }
    setup.found(&mut cluster);
    assert_ne!(cluster_id(&cluster), first);
}

#[test]
fn a_used_token_bars_a_new_cluster_after_all_data_is_lost() {
    for seeds in [Seeds::TokenV2, Seeds::TokenV3] {
        let Some(mut cluster) = hosts(3) else { return };
        let setup = Setup::new(&cluster, seeds, SizeIn::Flag);
        setup.found(&mut cluster);
        assert_barred(&mut cluster, &setup, &[], "use a new discovery token");
    }
}

/// Wipes all members, and starts them with `more` flags. They must wait, and give the advice.
fn assert_barred(cluster: &mut TestCluster, setup: &Setup, more: &[&str], advice: &str) {
    THREE.into_iter().for_each(|index| destroy(cluster, index));
    THREE.into_iter().for_each(|index| setup.start_with(cluster, index, more));
    for index in THREE {
        let reason = wait_for_reason(cluster, index, "none is founded");
        assert!(reason.contains(advice) && reason.contains("etcdutl snapshot restore"), "{reason}");
    }
    assert_no_log(cluster);
}

fn assert_no_log(cluster: &TestCluster) {
    assert_eq!(THREE.map(|index| has_log(cluster, index)), [false; 3]);
}

fn cluster_id(cluster: &TestCluster) -> u64 {
    let status = Ctl::ours(&cluster.client_urls()[..1]).json(&["endpoint", "status"]);
    status[0]["Status"]["header"]["cluster_id"].as_u64().unwrap()
}
