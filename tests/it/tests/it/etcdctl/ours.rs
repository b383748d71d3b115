//! This workspace's `etcdctl` alone.

use std::net::TcpListener;

use etcd_it::{Ctl, DEADLINE, is_go_3_4};
use etcd_testkit::{reserve_ports, wait_until};

use crate::single_member::SingleMember;
use crate::tls::material;

#[test]
fn both_kinds_of_etcdctl_compete_for_one_lock() {
    let lone = SingleMember::new();
    let _server = lone.start();
    let urls = [lone.spec.client_url()];
    let (ours, Some(theirs)) = (Ctl::ours(&urls), Ctl::new(&urls)) else { return };
    for (first, second) in [(&ours, &theirs), (&theirs, &ours)] {
        let mut holder = first.spawn(&["lock", "l"]);
        let _key = holder.output_until("\n");
        let mut waiter = second.spawn(&["lock", "l", "echo", "mine"]);
        super::going_on::wait_for_keys(&ours, "l/", 2);
        holder.interrupt();
        let _said = waiter.output_until("mine\n");
        super::going_on::wait_for_keys(&ours, "l/", 0);
    }
}

#[test]
fn endpoints_that_are_dead_or_silent_fail_no_command() {
    let lone = SingleMember::new();
    let _server = lone.start();
    let dead = reserve_ports(1).unwrap();
    // It accepts connections but never responds, like a frozen member.
    let silent = TcpListener::bind("127.0.0.1:0").unwrap();
    let dead = format!("127.0.0.1:{}", dead[0].get());
    let silent = silent.local_addr().map(|address| (silent, address.to_string())).unwrap();
    let ctl = Ctl::ours(&[dead.clone(), silent.1.clone(), lone.spec.client_url()]);
    for round in 0..9 {
        // Each run begins with another endpoint.
        assert_eq!(ctl.ok(&["put", "k", &round.to_string()]), "OK\n");
    }
    assert_eq!(ctl.ok(&["get", "k"]), "k\n8\n");

    let alone = Ctl::ours(&[&dead]);
    let response = alone.run(&["get", "k", "--command-timeout=5s"]);
    let reason = format!("cannot connect to {dead}: connection refused\n");
    assert_eq!(
        (response.code, response.stderr),
        (Some(1), format!("{reason}Error: context deadline exceeded\n"))
    );

    let findings: serde_json::Value =
        serde_json::from_str(&ctl.run(&["explain", "--command-timeout=3s", "--write-out=json"]).stdout)
            .unwrap();
    let found =
        |subject: &str| findings.as_array().unwrap().iter().any(|finding| finding["subject"] == *subject);
    assert!(found(&dead) && found(&silent.1), "{findings}");
}

#[test]
fn our_etcdctl_speaks_tls() {
    let (lone, material) = material::secure_member();
    let files = material::certificates(&lone.spec).clone();
    let _server = material::start(&lone, &[]);
    let ctl = Ctl::ours(&[lone.spec.client_url()]);
    let [ca, other, cert, key] = [&files.client_ca, &files.peer_ca, &files.user.cert, &files.user.key]
        .map(|path| path.to_str().unwrap().to_owned());
    let own = [format!("--cert={cert}"), format!("--key={key}")];
    let run = |trusted: &str, own: &[String]| {
        let mut words = vec!["put", "k", "v", trusted];
        words.extend(own.iter().map(String::as_str));
        ctl.run(&words)
    };
    assert_eq!(run(&format!("--cacert={ca}"), &own).stdout, "OK\n");
    assert_eq!(run("--insecure-skip-tls-verify", &own).stdout, "OK\n");
    // It prints the reason when its time is up. On a busy machine, it may have none by then.
    let hasty = [&own[..], &["--command-timeout=1s".to_owned()]].concat();
    material::until("the reason", || {
        let refused = run(&format!("--cacert={other}"), &hasty);
        assert_eq!(refused.code, Some(1), "{refused:?}");
        let has_reason = refused.stderr.contains("x509: certificate signed by unknown authority");
        if has_reason { Ok(()) } else { Err(refused.stderr) }
    });
    let half = run(&format!("--cacert={ca}"), &own[..1]);
    let text = format!("Error: KeyFile and CertFile must both be present[key: , cert: {cert}]\n");
    assert_eq!((half.code, half.stderr), (Some(128), text));
    drop(material);
}

#[test]
fn commands_that_came_after_3_4() {
    if is_go_3_4() {
        eprintln!("NOT TESTED: it does not know these calls");
        return;
    }
    let lone = SingleMember::new();
    let _server = lone.start();
    let ctl = Ctl::ours(&[lone.spec.client_url()]);
    for (line, code, said) in [
        ("put a 1", 0, "OK\n"),
        ("put b 2", 0, "OK\n"),
        ("get a z --stream", 0, "a\n1\nb\n2\n"),
        ("get a z --stream --count-only --write-out=fields", 0, "\"ClusterID\" : "),
        ("get a z --min-mod-rev=3", 0, "b\n2\n"),
        ("get a z --max-create-rev=2 --order=DESCEND", 0, "a\n1\n"),
        ("lock l printenv ETCD_LOCK_KEY", 0, "l/"),
        ("del a z --range", 0, "2\n"),
        ("auth status", 0, "Authentication Status: false\nAuthRevision: 1\n"),
        ("downgrade validate 3.6", 0, "Downgrade validate success, cluster version 3.7\n"),
        ("downgrade validate 3.4", 1, "Error: etcdserver: invalid downgrade target version\n"),
        ("downgrade cancel", 0, "Downgrade cancel success, cluster version 3.7\n"),
        ("completion bash", 0, "_etcdctl() {"),
        ("completion zsh", 0, "#compdef etcdctl"),
        ("completion fish", 0, "# Print an optspec"),
        ("version", 0, "etcdctl version: 3.7."),
    ] {
        let response = ctl.run(&line.split(' ').collect::<Vec<_>>());
        let text = response.stdout + &response.stderr;
        assert!(
            response.code == Some(code) && text.starts_with(said),
            "etcdctl {line}: {:?} {text}",
            response.code
        );
    }
}

#[test]
fn old_scripts_can_check_and_restore_backups() {
    let lone = SingleMember::new();
    let _server = lone.start();
    let ctl = Ctl::ours(&[lone.spec.client_url()]);
    assert_eq!(ctl.ok(&["put", "k", "v"]), "OK\n");
    let (file, restored) = (lone.scratch.join("backup.db"), SingleMember::new());
    let (file, directory) = (file.to_str().unwrap(), restored.spec.data_dir.to_str().unwrap());
    let _said = ctl.ok(&["snapshot", "save", file]);
    assert_eq!(ctl.json(&["snapshot", "status", file])["revision"], 2);
    let restore =
        ["snapshot", "restore", file, "--data-dir", directory, "--bump-revision=100", "--mark-compacted"];
    let _said = ctl.ok(&restore);
    assert_eq!(ctl.run(&restore).code, Some(1), "the directory is not empty");
    let _said = ctl.ok(&["defrag", "--data-dir", directory]);
    let _server = restored.start();
    let read = Ctl::ours(&[restored.spec.client_url()]).json(&["get", "k"]);
    assert!(read["count"] == 1 && read["header"]["revision"] == 102, "{read}");
}

/// Observed with etcd and etcdctl 3.7.1.
#[test]
fn versions_sizes_and_limits_are_those_of_etcd_3_7() {
    if is_go_3_4() {
        return;
    }
    let lone = SingleMember::new();
    let _server = lone.start();
    let ctl = Ctl::ours(&[lone.spec.client_url()]);
    let status = wait_until("the cluster version", DEADLINE, || {
        let status = ctl.json(&["endpoint", "status"])[0]["Status"].take();
        if status["storageVersion"] == "3.7.0" { Ok(status) } else { Err(status.to_string()) }
    });
    let status = status.unwrap();
    assert_eq!(status["version"], "3.7.1");
    let size = |name: &str| status[name].as_u64().unwrap();
    assert!((size("dbSize") * 4 / 5..=size("dbSize")).contains(&size("dbSizeInUse")), "{status}");
    let mut peer = ureq::get(format!("{}/version", lone.spec.peer_url())).call().unwrap();
    let told = peer.body_mut().read_to_string().unwrap();
    assert!(told.starts_with(r#"{"etcdserver":"3.7.0","#), "peers get the cluster version: {told}");

    let file = lone.scratch.text("backup.db");
    assert_eq!(
        ctl.ok(&["snapshot", "save", &file]),
        format!("Snapshot saved at {file}\nServer version 3.7.0\n")
    );
    let saved = ctl.json(&["snapshot", "status", &file]);
    assert_eq!(saved["version"].as_str().unwrap_or_default(), "", "etcd 3.5 starts from the file");

    assert_eq!(ctl.ok(&["--max-recv-bytes=100", "put", "k", &"v".repeat(200)]), "OK\n");
    let large = ctl.run(&["--max-recv-bytes=100", "get", "k"]);
    let text = "Error: rpc error: code = ResourceExhausted desc = grpc: received message larger than max (";
    assert!(large.stderr.starts_with(text) && large.stderr.ends_with(" vs. 100)\n"), "{large:?}");
    assert_eq!(large.code, Some(1));
    let both = ctl.run(&["--max-recv-bytes=100", "--max-request-bytes=101", "get", "k"]);
    assert!(both.code == Some(2) && both.stderr.contains("must be greater than send limit"), "{both:?}");
}
