//! Starts the members in `deploy/` with the files that belong together: the image with the compose file and with
//! kubeadm's pod, and the units with their environment file. The chart and its manifests are in `kubernetes`.

use etcd_it::{is_go_3_4, peer_etcd};
use etcd_testkit::{Authority, Leaf};
use serde_json::{Value, json};

use super::container::{Container, text, words};
use super::ground::Ground;
use super::machines::{Machines, Running};
use super::network::Network;
use crate::deploy::read;

const HOSTS: [&str; 3] = ["infra0", "infra1", "infra2"];

const HEALTH: [&str; 4] = ["etcdctl", "endpoint", "health", "--cluster"];

/// Only succeeds if the members have a cluster size.
const WAIT: [&str; 5] = ["etcdctl", "endpoint", "wait", "--voters=3", "--command-timeout=30s"];

/// The static pod has the flags and mounts that kubeadm writes. Go's etcd has run in its directory before.
#[test]
fn the_image_replaces_that_of_kubeadm() {
    let (Some(_), Some(mut machines)) = (peer_etcd(), hosts(|n| vec![format!("node{n}")])) else { return };
    let pki = machines.directory("infra0").join("pki");
    std::fs::create_dir(&pki).unwrap();
    let authority = Authority::open_or_create(&pki, "ca", 1).unwrap();
    let hosts = ["10.0.1.10", "127.0.0.1"].map(str::to_owned);
    for name in ["server", "peer"] {
        authority
            .issue(&pki, name, &Leaf { common_name: "node0", hosts: &hosts, ..Leaf::default() })
            .unwrap();
    }
    let flags = "--advertise-client-urls=https://10.0.1.10:2379 --cert-file=PKI/server.crt --client-cert-auth=true \
        --data-dir=DATA --initial-advertise-peer-urls=https://10.0.1.10:2380 \
        --initial-cluster=node0=https://10.0.1.10:2380 --key-file=PKI/server.key \
        --listen-client-urls=https://127.0.0.1:2379,https://10.0.1.10:2379 --listen-metrics-urls=http://127.0.0.1:2381 \
        --listen-peer-urls=https://10.0.1.10:2380 --name=node0 --peer-cert-file=PKI/peer.crt \
        --peer-client-cert-auth=true --peer-key-file=PKI/peer.key --peer-trusted-ca-file=PKI/ca.crt \
        --snapshot-count=10000 --trusted-ca-file=PKI/ca.crt";
    let ctl = "etcdctl --endpoints=https://127.0.0.1:2379 --cacert=PKI/ca.crt --cert=PKI/peer.crt --key=PKI/peer.key";
    let on_host = |words: String| words.replace("PKI", "pki").replace("DATA", "data");
    let in_pod = |words: String| -> Vec<String> {
        let words = words.replace("PKI", "/etc/kubernetes/pki/etcd").replace("DATA", "/var/lib/etcd");
        words.split(' ').map(str::to_owned).collect()
    };
    let old = machines.start("infra0", &on_host(format!("etcd-go {flags}")));
    machines.run("infra0", &on_host(format!("{ctl} put greeting hello")));
    old.stop();

    // kubeadm's flags for etcd 3.5, and for later versions.
    for more in [
        "--experimental-initial-corrupt-check=true --experimental-watch-progress-notify-interval=5s",
        "--feature-gates=InitialCorruptCheck=true --watch-progress-notify-interval=5s",
    ] {
        let mounts = json!([
            { "name": "data", "mountPath": "/var/lib/etcd" },
            { "name": "pki", "mountPath": "/etc/kubernetes/pki/etcd" },
        ]);
        let container = json!({ "command": in_pod(format!("etcd {flags} {more}")), "volumeMounts": mounts });
        let pod = Container::of_pod(&json!({ "containers": [container] }), |source| panic!("{source}"));
        let member = machines.start("infra0", &pod.start());
        member.wait_for_output("ready to serve client requests");
        for path in ["/livez", "/readyz"] {
            check_probe(&machines, "infra0", path);
        }
        assert_eq!(
            machines.run("infra0", &pod.exec(&in_pod(format!("{ctl} get greeting")))),
            "greeting\nhello"
        );
        member.stop();
    }
}

#[test]
fn containers_form_a_cluster() {
    let file = yaml("docker/compose.yaml");
    let service = |n: usize| &file["services"][format!("infra{n}")];
    let container = |n: usize| {
        let mut container = Container::of_image();
        let environment = service(n)["environment"].as_object().unwrap();
        container
            .environment
            .extend(environment.iter().map(|(name, value)| (name.clone(), text(value).into())));
        for volume in words(&service(n)["volumes"]).unwrap() {
            let (name, path) = volume.split_once(':').unwrap();
            container.mounts.insert(path.to_owned(), name.to_owned());
        }
        container.command = words(&service(n)["command"]).unwrap_or(container.command);
        container
    };
    let Some(mut machines) = hosts(|n| vec![format!("infra{n}")]) else { return };
    let _members = start(&mut machines, |n| container(n).start());
    machines.run("infra0", &container(0).exec(&WAIT));
    for (n, host) in HOSTS.into_iter().enumerate() {
        let check = words(&service(n)["healthcheck"]["test"]).unwrap();
        assert_eq!(check[0], "CMD");
        machines.run(host, &container(n).exec(&check[1..]));
        machines.run(host, &container(n).exec(&HEALTH));
        machines.run(host, &format!("test -f {host}/data/member/snap/db"));
    }
}

#[test]
fn the_image_alone_keeps_its_data_in_the_volume() {
    let Some(mut machines) = hosts(|n| vec![format!("infra{n}")]) else { return };
    let _member = machines.start("infra0", &Container::of_image().start());
    machines.run("infra0", &Container::of_image().exec(&HEALTH));
    machines.run("infra0", "test -f volume/default.etcd/member/snap/db");
}

/// As under systemd, a service can only write to its state directory.
#[test]
fn the_units_form_a_cluster_and_save_a_backup() {
    let unit = read("systemd/etcd.service");
    let service = |n: usize| {
        let mut service = Container::of_image();
        let own = read("systemd/etcd.env");
        let own = own.lines().filter(|line| !line.starts_with('#')).map(|line| {
            if line.starts_with("ETCD_INITIAL_CLUSTER=") {
                return line.to_owned();
            }
            line.replace("infra0", HOSTS[n]).replace("10.0.1.10", &format!("10.0.1.1{n}"))
        });
        assert!(values(&unit, "EnvironmentFile").any(|file| file.ends_with("/etc/etcd/etcd.env")));
        for pair in values(&unit, "Environment").map(str::to_owned).chain(own) {
            let (name, value) = pair.split_once('=').unwrap();
            service.environment.insert(name.to_owned(), value.to_owned());
        }
        let state =
            values(&unit, "StateDirectory").map(|name| (format!("/var/lib/{name}"), "state".to_owned()));
        (service.mounts, service.user) = (state.collect(), 2379);
        let command = values(&unit, "ExecStart").next().unwrap().split(' ');
        let command = command.flat_map(|word| match word.strip_prefix('$') {
            Some(name) => service.environment[name].split_whitespace().collect(),
            None => vec![word],
        });
        service.exec(&command.collect::<Vec<_>>())
    };
    let Some(mut machines) = hosts(|n| vec![format!("infra{n}")]) else { return };
    let _members = start(&mut machines, service);
    machines.run("infra0", &WAIT.join(" "));
    machines.run("infra0", "etcdctl endpoint health --cluster");

    let backup = read("systemd/etcd-backup.service");
    let command = values(&backup, "ExecStart").next().unwrap().replace("$$", "$").replace("%%", "%");
    machines.run("infra0", &format!("STATE_DIRECTORY=backup {command}"));
    machines.run("infra0", "for file in backup/*.db; do etcdutl snapshot status $file; done");
}

fn check_probe(machines: &Machines, host: &str, path: &str) {
    assert_eq!(machines.run(host, &format!("curl --fail --silent http://127.0.0.1:2381{path}")), "ok");
}

/// Creates the hosts. `names` returns the names by which the others find one.
fn hosts(names: impl Fn(usize) -> Vec<String>) -> Option<Machines> {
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
    let machines = Machines::new(Ground::Namespaces(network));
    machines.use_own_tools();
    Some(machines)
}

/// Starts a member on each host.
fn start(machines: &mut Machines, script: impl Fn(usize) -> String) -> Vec<Running> {
    HOSTS.iter().enumerate().map(|(n, host)| machines.start(host, &script(n))).collect()
}

/// Returns the values of a key in a unit.
fn values<'a>(unit: &'a str, key: &'a str) -> impl Iterator<Item = &'a str> {
    unit.lines().filter_map(move |line| line.strip_prefix(key)?.strip_prefix('='))
}

fn yaml(path: &str) -> Value {
    serde_saphyr::from_str(&read(path)).unwrap()
}
