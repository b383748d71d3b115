//! Starts the members in `deploy/`. The pods of Kubernetes and the containers of the compose file find each
//! other by name.

use std::collections::BTreeMap;

use etcd_it::is_go_3_4;
use serde_json::Value;

use super::ground::Ground;
use super::machines::{Machines, Running};
use super::network::Network;

const HOSTS: [&str; 3] = ["infra0", "infra1", "infra2"];

/// The data directory in a volume. In this test, it is replaced by a directory of the host.
const IN_VOLUME: &str = "/var/lib/etcd/data";

/// Also replaces a pod that has lost its volume, as described in `deploy/README.md`.
#[test]
fn pods_form_a_cluster() {
    let (manifest, settings) = (read("kubernetes/statefulset.yaml"), read("kubernetes/configmap.yaml"));
    let spec = &manifest["spec"]["template"]["spec"]["containers"][0];
    let command = |n: usize, state: &str| {
        let arguments: Vec<&str> = spec["args"].as_array().unwrap().iter().map(text).collect();
        format!("ETCD_INITIAL_CLUSTER_STATE={state} etcd {}", arguments.join(" "))
            .replace("$(POD_NAME)", &format!("etcd-{n}"))
            .replace("$(POD_NAMESPACE)", "default")
            .replace(IN_VOLUME, "data")
    };
    let names = |n: usize| vec![format!("etcd-{n}.etcd-peers"), format!("etcd-{n}.etcd-peers.default.svc")];
    let state = text(&settings["data"]["initial-cluster-state"]);
    let Some((mut machines, mut members)) = start(names, |n| command(n, state)) else { return };
    for host in HOSTS {
        machines.run(host, "etcdctl endpoint health --cluster");
        for probe in ["startupProbe", "livenessProbe", "readinessProbe"] {
            let path = text(&spec[probe]["httpGet"]["path"]);
            assert_eq!(
                machines.run(host, &format!("curl --fail --silent http://127.0.0.1:2381{path}")),
                "ok"
            );
        }
    }

    members.remove(1).stop();
    machines.run("infra1", "rm -r data");
    let mut refused = machines.start("infra1", &command(1, state));
    refused.wait_for_output("has already been bootstrapped");
    assert_eq!(refused.exit_code(), Some(1));
    machines.run("infra0", "etcdctl member remove $(etcdctl member list | grep etcd-1, | cut -d, -f1)");
    machines.run("infra0", "etcdctl member add etcd-1 --peer-urls=http://etcd-1.etcd-peers:2380");
    machines.run("infra1", "rm -rf data");
    members.push(machines.start("infra1", &command(1, "existing")));
    machines.run("infra1", "etcdctl endpoint health --cluster");
}

#[test]
fn containers_form_a_cluster() {
    let file = read("docker/compose.yaml");
    let machines = start(
        |n| vec![format!("infra{n}")],
        |n| {
            let environment = file["services"][format!("infra{n}")]["environment"].as_object().unwrap();
            let variables: BTreeMap<_, _> =
                environment.iter().map(|(name, value)| (name, text(value))).collect();
            assert!(variables.len() > 5, "{variables:?}");
            let variables: Vec<_> = variables.iter().map(|(name, value)| format!("{name}={value}")).collect();
            // In the image, the data directory is in a volume.
            format!("{} ETCD_DATA_DIR=data etcd ", variables.join(" "))
        },
    );
    let Some((machines, _members)) = machines else { return };
    let health = text(&file["services"]["infra0"]["healthcheck"]["test"][1]);
    assert_eq!(health, "etcdctl");
    HOSTS.iter().for_each(|host| drop(machines.run(host, "etcdctl endpoint health --cluster")));
}

/// Starts a member on each host. `names` returns the names by which the others find it.
fn start(
    names: impl Fn(usize) -> Vec<String>,
    command: impl Fn(usize) -> String,
) -> Option<(Machines, Vec<Running>)> {
    if is_go_3_4() {
        return None;
    }
    let Some(network) = Network::new() else {
        etcd_it::skip("network namespaces cannot be created");
        return None;
    };
    for (n, host) in HOSTS.iter().enumerate() {
        network.add_names(host, &names(n));
    }
    let mut machines = Machines::new(Ground::Namespaces(network));
    machines.use_own_tools();
    let members = HOSTS.iter().enumerate().map(|(n, host)| machines.start(host, &command(n))).collect();
    Some((machines, members))
}

fn read(path: &str) -> Value {
    let path = format!("{}/../../deploy/{path}", env!("CARGO_MANIFEST_DIR"));
    serde_saphyr::from_str(&std::fs::read_to_string(path).unwrap()).unwrap()
}

fn text(value: &Value) -> &str {
    value.as_str().expect("a text")
}
