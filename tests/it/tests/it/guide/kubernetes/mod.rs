//! Runs the Kubernetes commands of `deploy/README.md`, with real members in the pods that the chart renders.

mod cluster;
mod commands;
mod pods;

use cluster::Cluster;

use crate::deploy::helm::{Helm, Objects};

const INSTALL: &str = "helm install etcd deploy/chart --set image=registry.example.com/etcd-rs:1";

#[test]
fn a_release_forms_heals_grows_and_shrinks() {
    let Some(mut cluster) = Helm::find().and_then(|helm| Cluster::new(Some(helm))) else { return };
    cluster.run_documented(INSTALL);
    cluster.run_documented("kubectl exec etcd-0 -- etcdctl put greeting hello");
    lose_a_volume(&mut cluster);
    let three = voters(&cluster, 3);

    cluster.run_documented("helm upgrade etcd deploy/chart --reuse-values --set size=5");
    let five = voters(&cluster, 5);
    cluster.run_documented("helm upgrade etcd deploy/chart --reuse-values --set size=3");
    assert_eq!(voters(&cluster, 3), three);

    // The rollout waits for the new pods, which have the volumes of removed members. The others still have size 3.
    cluster.run("helm upgrade etcd deploy/chart --reuse-values --set size=5,image=other");
    let again = voters(&cluster, 5);
    assert_eq!(again[..3], three);
    assert!(again[3..].iter().all(|id| !five.contains(id)), "{five:?} {again:?}");

    cluster.lose_all_volumes();
    assert_no_founding(&cluster, 5);
}

#[test]
fn a_release_with_certificates_forms_and_heals() {
    let Some(mut cluster) = Helm::find().and_then(|helm| Cluster::new(Some(helm))) else { return };
    cluster.run_documented(&format!(
        "{INSTALL} --set tls.client.issuerRef.name=etcd-client-ca --set tls.peer.issuerRef.name=etcd-peer-ca"
    ));
    cluster.run("kubectl exec etcd-0 -- etcdctl put greeting hello");
    lose_a_volume(&mut cluster);
    let health = cluster.run("kubectl exec etcd-0 -- etcdctl endpoint health --cluster");
    assert!(health.contains("https://etcd-1.etcd-peers.default.svc:2379 is healthy"), "{health}");
    cluster.run_documented(
        "helm upgrade etcd deploy/chart --reuse-values --set image=registry.example.com/etcd-rs:2",
    );
    voters(&cluster, 3);
}

#[test]
fn a_statefulset_with_fixed_members_takes_the_chart_and_keeps_its_volumes() {
    let Some(mut cluster) = Helm::find().and_then(|helm| Cluster::new(Some(helm))) else { return };
    cluster.apply(&Objects::parse(include_str!("fixed_members.yaml")));
    cluster.run("kubectl exec etcd-0 -- etcdctl put greeting hello");
    let before = voters(&cluster, 3);
    cluster.run_documented(&format!("{INSTALL} --take-ownership --server-side=false"));
    assert_eq!(voters(&cluster, 3), before);
    lose_a_volume(&mut cluster);
}

#[test]
fn the_manifests_form_one_cluster() {
    let Some(mut cluster) = Cluster::new(None) else { return };
    cluster.run_documented("kubectl apply --filename deploy/kubernetes/");
    cluster.run_documented("kubectl exec etcd-0 -- etcdctl endpoint wait --voters=3");
    cluster.run_documented(
        "kubectl create configmap etcd-founded --from-literal=initial-cluster-state=existing",
    );
    cluster.lose_all_volumes();
    assert_no_founding(&cluster, 3);
}

/// Checks that etcd-1 returns as a new member, and that the others stay.
fn lose_a_volume(cluster: &mut Cluster) {
    let before = voters(cluster, 3);
    cluster.run_documented("kubectl delete pvc data-etcd-1 --wait=false");
    cluster.run_documented("kubectl delete pod etcd-1");
    let after = voters(cluster, 3);
    assert!(after[0] == before[0] && after[1] != before[1] && after[2] == before[2], "{before:?} {after:?}");
}

/// Returns the member id of each pod. Checks that the cluster has no other members and no learner, and that all have
/// the test's key.
fn voters(cluster: &Cluster, size: usize) -> Vec<String> {
    // This does not wait, so the command before it must have waited for the cluster.
    let list = cluster.exec(0, "etcdctl member list");
    let members: Vec<Vec<&str>> = list.lines().map(|line| line.split(", ").collect()).collect();
    assert!(members.len() == size && members.iter().all(|member| member[5] == "false"), "{list}");
    let id = |ordinal| {
        assert_eq!(cluster.exec(ordinal, "etcdctl get greeting"), "greeting\nhello");
        let member = members.iter().find(|member| member[3].contains(&format!("//etcd-{ordinal}.")));
        member.unwrap_or_else(|| panic!("etcd-{ordinal} is missing: {list}"))[0].to_owned()
    };
    (0..size).map(id).collect()
}

/// Checks that each pod is live, and says that the bar keeps it from founding a cluster.
fn assert_no_founding(cluster: &Cluster, size: usize) {
    for ordinal in 0..size {
        cluster.pods().wait_for_reason(ordinal, "--initial-cluster-state=existing");
    }
}
