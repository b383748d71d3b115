//! Clusters of three members, with certificates of a CA and with automatic ones.

use etcd_it::{Ctl, TestCluster, cluster, start};
use etcd_testkit::Security;

use super::material::{Material, certificates, text};
use crate::load::{urls_without, wait_for_snapshot};

/// Runs `etcdctl` with all running members. Returns `None` if it is not installed.
fn ctl(cluster: &TestCluster, arguments: &[&str]) -> Option<String> {
    let running = cluster.members().iter().filter(|member| member.pid().is_some());
    let urls: Vec<_> = running.map(|member| member.spec().client_url()).collect();
    ctl_at(cluster, &urls, arguments)
}

fn ctl_at(cluster: &TestCluster, urls: &[String], arguments: &[&str]) -> Option<String> {
    let ctl = Ctl::new(urls)?;
    let security = match &cluster.member(0).spec().security {
        Security::Files(files) => vec![
            "--cacert".to_owned(),
            text(&files.client_ca),
            "--cert".to_owned(),
            text(&files.user.cert),
            "--key".to_owned(),
            text(&files.user.key),
        ],
        _ => vec!["--insecure-skip-tls-verify".to_owned(), "--insecure-transport=false".to_owned()],
    };
    let words: Vec<&str> = security.iter().map(String::as_str).chain(arguments.iter().copied()).collect();
    Some(ctl.ok(&words))
}

/// Renews a lease at every member. Two of them forward it to the leader over the peer port.
fn keep_alive_at_every_member(cluster: &TestCluster) {
    let Some(granted) = ctl(cluster, &["lease", "grant", "300"]) else { return };
    let id = granted.split(' ').nth(1).expect("lease <id> granted");
    for member in cluster.members() {
        let url = member.spec().client_url();
        let said = ctl_at(cluster, &[url], &["lease", "keep-alive", "--once", id]);
        assert_eq!(said, Some(format!("lease {id} keepalived with TTL(300)\n")));
    }
}

/// Restarts and kills members while keys are written. No key may be lost.
fn survive_restarts(mut cluster: TestCluster) {
    let expect = |cluster: &TestCluster, key: &str, value: &str| {
        if let Some(said) = ctl(cluster, &["get", key]) {
            assert_eq!(said, format!("{key}\n{value}\n"));
        }
    };
    ctl(&cluster, &["put", "first", "1"]);
    for index in 0..3 {
        cluster.stop(index).unwrap();
        // It may have been the leader, without a new one yet.
        cluster.wait_for_leader().unwrap();
        ctl(&cluster, &["put", &format!("without-{index}"), "1"]);
        cluster.start(index).unwrap();
        cluster.wait_for_health(index).unwrap();
    }
    cluster.wait_for_leader().unwrap();
    keep_alive_at_every_member(&cluster);
    let leader = cluster.wait_for_leader().unwrap();
    cluster.kill(leader).unwrap();
    cluster.wait_for_leader().unwrap();
    // So many writes that the log is compacted and the killed member needs a snapshot.
    let urls = urls_without(&cluster, leader);
    let write = |cluster: &TestCluster| {
        (0..40).all(|number| ctl_at(cluster, &urls, &["put", &format!("missed-{number}"), "1"]).is_some())
    };
    let is_written = write(&cluster);
    cluster.start(leader).unwrap();
    cluster.wait_for_health(leader).unwrap();
    if is_written {
        wait_for_snapshot(&mut cluster, leader, |cluster| _ = write(cluster));
    }
    for key in ["first", "without-0", "without-1", "without-2", "missed-39"] {
        expect(&cluster, key, "1");
    }
}

#[test]
fn with_certificates_of_a_ca() {
    let scratch = etcd_it::Scratch::new();
    let material = Material::new(&scratch);
    let security = (0..3).map(|index| Security::Files(material.member(&format!("infra{index}")))).collect();
    let builder = cluster(3)
        .security(security)
        .argument("--snapshot-count=10")
        .argument("--snapshot-catchup-entries=5")
        .argument("--peer-cert-allowed-cn=infra0,infra1,infra2");
    let cluster = start(builder);
    assert!(certificates(cluster.member(0).spec()).peer.cert.exists());
    survive_restarts(cluster);
}

#[test]
fn with_automatic_certificates() {
    let builder = cluster(3)
        .security(vec![Security::Auto])
        .argument("--snapshot-count=10")
        .argument("--snapshot-catchup-entries=5");
    survive_restarts(start(builder));
}

/// Two members of etcd 3.7.1 form a cluster with these flags.
#[test]
fn automatic_certificates_turn_off_the_verification_of_peers() {
    let builder = cluster(2).security(vec![Security::Auto]).argument("--peer-client-cert-auth");
    let cluster = start(builder.argument("--peer-cert-allowed-cn=peer"));
    let log = std::fs::read_to_string(cluster.member(0).log()).unwrap();
    let warning =
        "members are NOT verified: --peer-auto-tls turns off --peer-client-cert-auth, --peer-cert-allowed-cn";
    assert!(log.contains(warning) || etcd_it::is_go_3_4(), "{log}");
}
