//! Data directories of other members, and paths that are not directories.

use etcd_it::{Server, cluster, is_go_3_4, prepare};
use etcd_testkit::Signal;

use crate::single_member::SingleMember;

#[test]
fn unusable_data_directories() {
    let lone = SingleMember::new();
    let file = lone.scratch.join("a-file");
    std::fs::write(&file, "not a directory").unwrap();
    let file = file.display().to_string();
    for path in [&*file, "/proc/no-such-directory", "/dev/null/data"] {
        let ended = Server::start(&lone.scratch, lone.with(&["--data-dir", path])).wait();
        assert_eq!(ended.code, Some(1), "{path}: {ended:?}");
        assert!(ended.stderr.contains(path), "{path} is not in the error:\n{}", ended.stderr);
        assert!(is_go_3_4() || !ended.human_lines().is_empty(), "{path}: {}", ended.stderr);
    }
}

#[test]
fn a_data_directory_that_another_process_uses() {
    if is_go_3_4() {
        eprintln!("NOT TESTED: a locked directory: 3.4 waits for ever");
        return;
    }
    let (first, second) = (SingleMember::new(), SingleMember::new());
    let mut holder = first.start();
    let directory = first.spec.data_dir.display().to_string();
    let ended = Server::start(&second.scratch, second.with(&["--data-dir", &directory])).wait();
    assert_eq!(ended.code, Some(1), "{ended:?}");
    let human = ended.human_lines().join("\n");
    assert!(human.contains(&directory), "the directory is not in the error: {human}");
    first.wait_for_health(&mut holder);
}

#[test]
fn an_incomplete_log_is_repaired_and_an_unknown_file_is_reported() {
    let lone = SingleMember::new();
    let server = lone.start();
    server.signal(Signal::KILL);
    assert_eq!(server.wait().signal, Some(9));
    std::fs::write(lone.spec.data_dir.join("what is this"), "x").unwrap();
    let mut server = lone.start();
    if !is_go_3_4() {
        server.wait_for_output("what is this");
    }
    lone.wait_for_health(&mut server);
}

/// One member has the data of an earlier cluster with the same names, URLs and flags.
#[test]
fn a_data_directory_of_another_cluster() {
    let mut cluster = prepare(cluster(3));
    let specs: Vec<_> = cluster.members().iter().map(|member| member.spec().clone()).collect();
    let former = SingleMember::new();
    // The earlier cluster has the same URLs but another token, so its ids are different. The data of one
    // member are kept.
    let servers: Vec<_> = specs
        .iter()
        .map(|spec| {
            let mut spec = spec.clone();
            spec.data_dir = former.scratch.join(&spec.name);
            Server::start(&former.scratch, spec.arguments(&specs, "the former token"))
        })
        .collect();
    for (index, mut server) in servers.into_iter().enumerate().rev() {
        // The others run until the last member has its data.
        if index == 2 {
            server.wait_for_output("ready to serve client requests");
        }
        server.signal(Signal::TERM);
        drop(server.wait());
    }

    for index in 0..3 {
        cluster.start(index).unwrap();
    }
    cluster.wait_for_leader().unwrap();
    cluster.stop(2).unwrap();
    let mut spec = specs[2].clone();
    spec.data_dir = former.scratch.join(&spec.name);
    let mut foreign = Server::start(&former.scratch, spec.arguments(&specs, "etcd-testkit"));
    foreign.wait_for_output("cluster ID mismatch");
    assert!(foreign.is_running(), "a member that once had a leader keeps running");
    drop(foreign);
    cluster.start(2).unwrap();
    for index in 0..3 {
        cluster.wait_for_health(index).unwrap();
    }
}
