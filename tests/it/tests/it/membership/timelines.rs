//! Members with the same ids, but different histories, refuse each other. All other members have one timeline.

use std::fs;
use std::process::Command;

use etcd_it::{Ctl, DEADLINE, Server, etcdutl, peer_etcd, server};
use etcd_testkit::{Probe, initial_cluster, wait_until};

use super::{Cluster, join};
use crate::discovery::Hosts;
use crate::mixed::Mixed;

const FILE: &str = "member/snap/timeline";

/// Waits until a member has stored the id of its timeline, and returns it.
fn timeline(spec: &etcd_testkit::MemberSpec) -> String {
    let id = wait_until("a timeline", DEADLINE, || {
        let text = fs::read_to_string(spec.data_dir.join(FILE)).map_err(|error| error.to_string())?;
        match text.lines().next().unwrap_or_default().split_once('/') {
            Some((_, id)) if !id.is_empty() => Ok(id.to_owned()),
            _ => Err(text),
        }
    });
    id.unwrap()
}

/// Starts these members with the flags of a new cluster of all hosts.
fn start(hosts: &Hosts, indexes: &[usize]) -> Vec<Server> {
    let initial = format!("--initial-cluster={}", initial_cluster(&hosts.specs));
    indexes.iter().map(|index| hosts.start(*index, &[&initial])).collect()
}

/// Like [`start`], and waits until they are healthy and have one timeline.
fn form(hosts: &Hosts, indexes: &[usize]) -> Vec<Server> {
    let mut servers = start(hosts, indexes);
    for (index, server) in indexes.iter().zip(&mut servers) {
        hosts.wait_for_health(*index, server);
    }
    for index in indexes {
        assert_eq!(timeline(&hosts.specs[*index]), timeline(&hosts.specs[indexes[0]]));
    }
    servers
}

fn wipe(hosts: &Hosts, indexes: &[usize]) {
    indexes.iter().for_each(|index| fs::remove_dir_all(&hosts.specs[*index].data_dir).unwrap());
}

fn restore(hosts: &Hosts, index: usize, backup: &str) {
    let (spec, members) = (&hosts.specs[index], initial_cluster(&hosts.specs));
    let mut tool = Command::new(etcdutl());
    tool.args(["snapshot", "restore", backup, "--name", &spec.name, "--initial-cluster", &members]);
    tool.args(["--initial-advertise-peer-urls", &spec.peer_url()]).arg("--data-dir").arg(&spec.data_dir);
    let output = tool.output().unwrap();
    assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
}

/// Starts the first member beside the two others, and checks that both sides refuse each other.
fn assert_first_is_refused(hosts: &Hosts) {
    let mut refused = start(hosts, &[0]).remove(0);
    refused.wait_for_output("timeline mismatch");
    let seen = wait_until("the others to refuse it", DEADLINE, || {
        let metrics = Probe::of(&hosts.specs[1]).metrics().map_err(|error| error.to_string())?;
        let refused = metrics.sum("etcd_network_peer_timeline_mismatch");
        if refused == 1.0 { Ok(()) } else { Err(refused.to_string()) }
    });
    seen.unwrap();
    let explained = Ctl::ours(&[hosts.specs[1].client_url()]).output(&["explain"], "");
    let text = String::from_utf8_lossy(&explained.stdout);
    assert!(explained.status.code() == Some(2) && text.contains("has another history"), "{text}");
    assert!(refused.is_running() && !refused.output().contains("ready to serve"), "{}", refused.output());
}

#[test]
fn members_with_different_histories_refuse_each_other() {
    let hosts = Hosts::new(3);
    let (older, newer) = (hosts.scratch.text("older.db"), hosts.scratch.text("newer.db"));
    let servers = form(&hosts, &[0, 1, 2]);
    let ctl = Ctl::ours(&[hosts.specs[0].client_url()]);
    for backup in [&older, &newer] {
        assert_eq!(ctl.ok(&["put", "key", backup]), "OK\n");
        let _saved = ctl.ok(&["snapshot", "save", backup]);
    }
    drop(servers);

    // Two members lose their disks while the third is down.
    wipe(&hosts, &[1, 2]);
    let servers = form(&hosts, &[1, 2]);
    assert_first_is_refused(&hosts);
    drop(servers);

    // One member is restored from another backup than the others.
    wipe(&hosts, &[0, 1, 2]);
    for (index, backup) in [&older, &newer, &newer].into_iter().enumerate() {
        restore(&hosts, index, backup);
    }
    let servers = form(&hosts, &[1, 2]);
    assert_first_is_refused(&hosts);
    wipe(&hosts, &[0]);
    restore(&hosts, 0, &newer);
    drop((form(&hosts, &[0]), servers));

    // One member misses a second restore of the same backup.
    wipe(&hosts, &[1, 2]);
    (1..3).for_each(|index| restore(&hosts, index, &newer));
    let servers = form(&hosts, &[1, 2]);
    assert_first_is_refused(&hosts);
    drop(servers);

    // Only one member is restored.
    wipe(&hosts, &[0, 1, 2]);
    restore(&hosts, 0, &newer);
    let _servers = form(&hosts, &[1, 2]);
    assert_first_is_refused(&hosts);
}

#[test]
fn an_older_cluster_gets_a_timeline_and_a_forced_one_gets_another() {
    let hosts = Hosts::new(3);
    let mut servers = form(&hosts, &[0, 1, 2]);
    let founded = timeline(&hosts.specs[0]);
    // A member that has stopped normally does not apply the first request again.
    let stop_and_forget = |server: Server, index: usize| {
        server.signal(etcd_testkit::Signal::TERM);
        let _ended = server.wait();
        fs::remove_file(hosts.specs[index].data_dir.join(FILE)).unwrap();
    };
    stop_and_forget(servers.remove(2), 2);
    servers.extend(form(&hosts, &[2]));
    assert_eq!(timeline(&hosts.specs[2]), founded);

    servers.into_iter().zip(0..).for_each(|(server, index)| stop_and_forget(server, index));
    drop(form(&hosts, &[0, 1, 2]));
    let upgraded = timeline(&hosts.specs[0]);

    let mut forced = hosts.start(0, &["--force-new-cluster"]);
    hosts.wait_for_health(0, &mut forced);
    let new = timeline(&hosts.specs[0]);
    assert!(new != founded && new != upgraded);
    let ended = start(&hosts, &[2]).remove(0).wait();
    assert!(ended.stderr.contains("permanently removed"), "{ended:?}");

    // The new member gets the whole log, with the first request of the old timeline.
    wipe(&hosts, &[1]);
    Cluster::at(hosts.specs[0].client_url()).add(&hosts.specs[1], false);
    let mut added = join(&hosts, 1, &[0]);
    hosts.wait_for_health(1, &mut added);
    assert_eq!(timeline(&hosts.specs[1]), new);
}

#[test]
fn a_converted_member_gets_the_timeline_of_a_mixed_cluster() {
    let Some(go) = peer_etcd() else { return };
    let mut cluster = Mixed::bootstrap(&[&go, &go, &server()], &[]);
    let founded = timeline(cluster.spec(2));
    cluster.stop(0);
    cluster.start(0, &server(), "existing");
    cluster.wait_for_health(0);
    assert_eq!(timeline(cluster.spec(0)), founded);

    cluster.stop(0);
    crate::mixed::convert(&cluster, 0, "go");
    assert!(!cluster.spec(0).data_dir.join(FILE).exists());
}
