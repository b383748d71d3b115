//! Checks the objects that the chart renders, and the changes that it refuses. `guide::kubernetes` runs its pods.

use etcd_it::Scratch;
use serde_json::Value;

use super::helm::{Helm, Objects};
use super::manifests::check_schema;
use super::{check, read};

/// Turns on all optional parts.
const EVERYTHING: &str = "--set tls.client.issuerRef.name=clients,tls.peer.secretName=members,storage.className=fast \
    --set monitoring.podMonitor=true,monitoring.labels.team=a --set-file monitoring.rules=deploy/monitoring/alerts.yaml \
    --set nodeSelector.disk=ssd,tolerations[0].operator=Exists,imagePullSecrets[0].name=registry \
    --set affinity.nodeAffinity.preferredDuringSchedulingIgnoredDuringExecution[0].weight=1 \
    --set affinity.nodeAffinity.preferredDuringSchedulingIgnoredDuringExecution[0].preference.matchFields[0].key=a \
    --set affinity.nodeAffinity.preferredDuringSchedulingIgnoredDuringExecution[0].preference.matchFields[0].operator=In";

#[test]
fn the_chart_passes_lint_and_its_objects_have_the_schema_of_kubernetes() {
    let Some(helm) = Helm::find() else { return };
    for options in ["", EVERYTHING] {
        check(helm.command().args(["lint", "--strict", "deploy/chart"]).args(options.split_whitespace()));
    }
    let objects = helm.upgrade(&Objects::default(), EVERYTHING).unwrap();
    let rules: Value = serde_saphyr::from_str(&read("monitoring/alerts.yaml")).unwrap();
    assert_eq!(objects.get("PrometheusRule", "etcd")["spec"], rules);
    assert_eq!(objects.get("PodMonitor", "etcd")["metadata"]["labels"]["team"], "a");
    assert!(objects.get("Certificate", "etcd-peer").is_null(), "the user provides this Secret");

    let custom = ["Certificate", "PodMonitor", "PrometheusRule"];
    let built_in = objects.iter().filter(|object| !custom.iter().any(|kind| object["kind"] == *kind));
    let scratch = Scratch::new();
    let file = scratch.join("objects.yaml");
    std::fs::write(&file, built_in.map(Value::to_string).collect::<Vec<_>>().join("\n---\n")).unwrap();
    check_schema(&[file]);
}

#[test]
fn wrong_values_are_refused() {
    let Some(helm) = Helm::find() else { return };
    for (value, name) in [("size=0", "size"), ("size=4", "size"), ("replicas=5", "replicas")] {
        assert_refused(helm.template(&format!("--set {value}")), name);
    }
    assert_refused(helm.upgrade(&Objects::default(), "--set runningSize=3"), "runningSize is only for tools");
}

#[test]
fn a_new_size_restarts_no_pod_and_must_keep_the_quorum() {
    let Some(helm) = Helm::find() else { return };
    let template = |objects: &Objects| objects.get("StatefulSet", "etcd")["spec"]["template"].clone();
    for from in [1, 3, 5, 7] {
        let cluster = running(&helm, from);
        for to in [1, 3, 5, 7] {
            let rendered = helm.template(&format!("--set runningSize={from},size={to}"));
            for outcome in [helm.upgrade(&cluster, &format!("--set size={to}")), rendered] {
                if [(3, 1), (5, 1), (7, 1), (7, 3)].contains(&(from, to)) {
                    assert_refused(outcome, &format!("cannot shrink from {from} to {to} members"));
                } else {
                    assert_eq!(template(&outcome.unwrap()), template(&cluster), "from {from} to {to}");
                }
            }
        }
    }
}

#[test]
fn a_shrink_needs_all_remaining_pods_until_it_is_complete() {
    let Some(helm) = Helm::find() else { return };
    let mut cluster = running(&helm, 7);
    assert_refused(helm.upgrade(&cluster, "--set size=5,image=new"), "change only the size first");
    cluster.set_pods(&[false, false, true, true, true, true, true]);
    assert_refused(helm.upgrade(&cluster, "--set size=5"), "3 of the remaining pods are ready");
    cluster.set_pods(&[true; 7]);
    cluster.set("StatefulSet", "etcd", &["status", "updatedReplicas"], 6.into());
    assert_refused(helm.upgrade(&cluster, "--set size=5"), "while pods are being restarted");
    cluster.set_pods(&[true, true, true, true, true, false, false]);

    // An upgrade that changes nothing must not hide the shrink.
    for _ in 0..2 {
        cluster.extend(helm.upgrade(&cluster, "--set size=5").unwrap().iter().cloned());
        cluster.set_pods(&[true; 5]);
        assert_refused(helm.upgrade(&cluster, "--set size=3"), "still shrinking from 7 to 5");
        assert_refused(helm.upgrade(&cluster, "--set size=5,image=new"), "while the cluster shrinks");
    }
    complete_job(&mut cluster);
    for options in ["--set size=3", "--set size=5,image=new"] {
        helm.upgrade(&cluster, options).unwrap();
    }
    // Helm was interrupted before it has replaced the Job of an earlier revision.
    cluster.set("StatefulSet", "etcd", &["metadata", "annotations", "etcd-rs/revision"], "2".into());
    assert_refused(helm.upgrade(&cluster, "--set size=3"), "still shrinking from 7 to 5");
}

#[test]
fn a_rollout_must_not_reach_a_pod_that_the_quorum_needs() {
    let Some(helm) = Helm::find() else { return };
    // The pods in their order, `+` if ready, and the first one that must not be stopped.
    for (pods, needed) in [
        ("+", None),
        ("+++", None),
        ("++-", None),
        ("---", None),
        ("-++", Some(1)),
        ("+-+", Some(2)),
        ("-++++", None),
        ("+++--", None),
        ("-+-++", Some(3)),
    ] {
        let mut cluster = running(&helm, pods.len());
        cluster.set_pods(&pods.chars().map(|pod| pod == '+').collect::<Vec<_>>());
        let options = format!("--set size={},image=new", pods.len());
        let outcome = helm.upgrade(&cluster, &options);
        if let Some(needed) = needed {
            assert_refused(outcome, &format!("the quorum needs etcd-{needed},"));
            helm.upgrade(&cluster, &format!("{options},allowUnsafeChange=true")).unwrap();
        } else {
            outcome.unwrap_or_else(|error| panic!("{pods}: {error}"));
        }
    }
    assert_refused(
        helm.upgrade(&running(&helm, 3), "--set tls.peer.secretName=a"),
        "cannot turn tls.peer on",
    );
}

#[test]
fn the_bar_against_founding_is_never_deleted() {
    let Some(helm) = Helm::find() else { return };
    let cluster = running(&helm, 3);
    assert!(cluster.get("ConfigMap", "etcd-founded")["metadata"]["annotations"]["helm.sh/hook"].is_string());
    // Helm deletes a hook that is rendered again.
    assert!(helm.upgrade(&cluster, "").unwrap().get("ConfigMap", "etcd-founded").is_null());
}

#[test]
fn tools_that_only_render_get_no_hooks_and_no_rollout_during_a_shrink() {
    let Some(helm) = Helm::find() else { return };
    for (values, is_barred, partition) in
        [("size=3", false, 0), ("size=5,runningSize=3", true, 0), ("size=3,runningSize=5", true, 3)]
    {
        let objects = helm.template(&format!("--set {values}")).unwrap();
        assert!(objects.iter().all(|object| object["metadata"]["annotations"].is_null()), "{values}");
        assert_eq!(objects.get("ConfigMap", "etcd-founded").is_object(), is_barred, "{values}");
        let strategy = &objects.get("StatefulSet", "etcd")["spec"]["updateStrategy"];
        assert_eq!(strategy["rollingUpdate"]["partition"], partition, "{values}");
    }
}

/// Returns the objects of a healthy cluster after its installation.
fn running(helm: &Helm, size: usize) -> Objects {
    let mut cluster = helm.upgrade(&Objects::default(), &format!("--set size={size}")).unwrap();
    cluster.set_pods(&vec![true; size]);
    complete_job(&mut cluster);
    cluster
}

fn complete_job(cluster: &mut Objects) {
    cluster.set("Job", "etcd-wait", &["status", "succeeded"], 1.into());
}

#[track_caller]
fn assert_refused(outcome: Result<Objects, String>, reason: &str) {
    let Err(error) = outcome else { panic!("not refused: {reason}") };
    assert!(error.contains(reason), "{error}");
}
