//! Members that must not join a running cluster. Each says why, and nothing changes.

use etcd_it::{Ctl, Scratch, TestCluster, cluster};
use etcd_testkit::{Security, initial_cluster};

use super::setup::{Seeds, Setup, SizeIn, TOKEN};
use super::{
    RESPONSES, THREE, assert_members, destroy, has_log, hosts, hosts_with, output, voters, wait_for_reason,
};
use crate::linearizable::Load;
use crate::tls::material::Material;

/// The host of the member that is refused.
const STRANGER: usize = 3;

/// With this size, the cluster has a place for the stranger. So only the mistake keeps it out.
const ROOM: &str = "--cluster-size=5";

/// A part of the warning about a peer port without client certificates.
const OPEN_PORT: &str = "--peer-client-cert-auth";

#[test]
fn wrong_flags_change_nothing() {
    let Some(mut cluster) = hosts(4) else { return };
    let setup = Setup::new(&cluster, Seeds::Dns, SizeIn::Flag);
    let ids = setup.found(&mut cluster);
    let mut load = Load::start_gently(cluster, &THREE);

    for size in ["--cluster-size=0", "--cluster-size=4"] {
        let cluster = &mut load.cluster;
        setup.start_with(cluster, STRANGER, &[size]);
        assert_eq!(cluster.wait_for_end(STRANGER).unwrap().code(), Some(1));
        assert!(!cluster.member(STRANGER).spec().data_dir.exists());
    }
    let errors = output(&load.cluster, STRANGER);
    let errors =
        errors.lines().filter(|line| line.starts_with("etcd: ") && line.contains("must be an odd number"));
    assert_eq!(errors.count(), 2);

    for (flags, reason) in [
        (&[][..], "the cluster already has its 3 voters"),
        (&[ROOM, "--name=infra1"], "has the same name or peer URL, and still responds"),
        (&[ROOM, "--initial-cluster-token=another"], "has another cluster token"),
    ] {
        setup.start_with(&mut load.cluster, STRANGER, flags);
        wait_for_reason(&mut load.cluster, STRANGER, reason);
        load.wait_for_responses(RESPONSES);
        dismiss_stranger(&mut load.cluster, &ids);
    }

    let cluster = load.judge_members(&THREE);
    for index in THREE {
        let output = output(&cluster, index);
        assert!(output.contains(OPEN_PORT) && !output.contains(TOKEN), "{output}");
    }
}

#[test]
fn seeds_of_another_cluster_change_nothing() {
    let Some(mut cluster) = hosts(5) else { return };
    let setup = Setup::new(&cluster, Seeds::List, SizeIn::Flag);
    let ids = setup.found(&mut cluster);
    let list = |cluster: &TestCluster, indexes: &[usize]| {
        let specs: Vec<_> = indexes.iter().map(|index| cluster.member(*index).spec().clone()).collect();
        format!("--initial-cluster={}", initial_cluster(&specs))
    };
    let other = 4;
    let (only_other, all) = (list(&cluster, &[other]), list(&cluster, &[0, 1, 2, STRANGER, other]));
    setup.start_with(&mut cluster, other, &["--cluster-size=1", &only_other]);
    let other_id = voters(&mut cluster, &[other]);
    let ctl = Ctl::ours(&[cluster.member(other).spec().client_url()]);
    assert_eq!(ctl.ok(&["put", "owner", "other"]), "OK\n");

    // A member with data belongs to its cluster, whatever its seeds are.
    setup.restart_with(&mut cluster, other, &[ROOM, &all]);
    setup.start_with(&mut cluster, STRANGER, &[ROOM, &all]);
    wait_for_reason(&mut cluster, STRANGER, "belong to different clusters");
    dismiss_stranger(&mut cluster, &ids);
    assert_eq!(voters(&mut cluster, &[other]), other_id);
    assert_eq!(ctl.ok(&["get", "owner"]), "owner\nother\n");
}

#[test]
fn a_newcomer_needs_a_certificate_of_the_cluster() {
    let scratch = Scratch::new();
    let (ours, foreign) = (Material::new(&scratch), Material::in_directory(&scratch.join("foreign")));
    let mut files: Vec<_> = (0..=STRANGER).map(|index| ours.member(&format!("infra{index}"))).collect();
    // The stranger trusts the cluster, so it is the cluster that must refuse.
    files[STRANGER].peer = foreign.member("stranger").peer;
    let security = files.into_iter().map(Security::Files).collect();
    let Some(mut cluster) = hosts_with(cluster(4).security(security)) else { return };
    let mut setup = Setup::new(&cluster, Seeds::List, SizeIn::Flag);
    let ids = setup.found(&mut cluster);

    setup.set_size(4);
    setup.start_with(&mut cluster, STRANGER, &[ROOM]);
    wait_for_reason(&mut cluster, STRANGER, "certificate");
    dismiss_stranger(&mut cluster, &ids);

    setup.set_size(3);
    setup.replace(&mut cluster, 1);
    assert!(!output(&cluster, 0).contains(OPEN_PORT));
}

/// Checks that the stranger has not joined, and removes it.
fn dismiss_stranger(cluster: &mut TestCluster, ids: &[u64]) {
    assert!(!has_log(cluster, STRANGER));
    destroy(cluster, STRANGER);
    assert_members(cluster, ids);
}
