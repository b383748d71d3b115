//! Flags, environment variables and configuration files.

use std::net::TcpListener;

use etcd_it::{Ended, Server, is_go_3_4};

use super::flag_cases::{CASES, Case};
use crate::single_member::SingleMember;

fn fill(text: &str, lone: &SingleMember) -> String {
    text.replace("{peer}", &lone.spec.peer_url()).replace("{client}", &lone.spec.client_url())
}

fn run(lone: &SingleMember, extra: &[&str]) -> Ended {
    Server::start(&lone.scratch, lone.with(extra)).wait()
}

/// Checks the exit code and the text on standard error, which must have a line for users.
fn assert_refused(what: &str, ended: &Ended, code: i32, message: &str) {
    assert_eq!(ended.code, Some(code), "{what}: {ended:?}");
    assert!(ended.stderr.contains(message), "{what}: {message:?} is not in:\n{}", ended.stderr);
    if !is_go_3_4() {
        let lines = ended.human_lines();
        assert!(!lines.is_empty(), "{what}: no line begins with \"etcd: \":\n{}", ended.stderr);
        assert!(lines.iter().all(|line| line.len() > "etcd: ".len()), "{what}: {lines:?}");
    }
}

#[test]
fn invalid_flags() {
    let lone = SingleMember::new();
    for Case { id, extra, code, message } in CASES {
        let extra = fill(extra, &lone);
        let words: Vec<_> = extra.split(' ').collect();
        assert_refused(id, &run(&lone, &words), *code, message);
    }
    let wal = lone.spec.data_dir.join("member/wal");
    assert!(!wal.exists(), "a member that did not start has no log");
    lone.start();
}

/// `etcd config check` reports the same errors as a start, but starts no member.
#[test]
fn a_check_refuses_what_a_start_refuses() {
    if is_go_3_4() {
        eprintln!("NOT TESTED: etcd config check: only this server has it");
        return;
    }
    let lone = SingleMember::new();
    let check = |extra: &str| {
        let extra = fill(extra, &lone);
        let words = extra.split(' ').filter(|word| !word.is_empty()).map(str::to_owned);
        let command = ["config", "check"].map(str::to_owned).into_iter();
        Server::start(&lone.scratch, command.chain(lone.arguments()).chain(words)).wait()
    };
    for case in CASES {
        assert_refused(case.id, &check(case.extra), case.code, case.message);
    }
    assert_eq!(check("").code, Some(0));
    assert!(!lone.spec.data_dir.exists(), "nothing was started");
}

#[test]
fn usage_is_shown_for_flags_that_cannot_be_parsed() {
    let lone = SingleMember::new();
    for extra in ["--no-such-flag", "--initial-cluster-state=foo", "--snapshot-count=-1"] {
        let ended = run(&lone, &[extra]);
        assert_eq!(ended.code, Some(2), "{extra}: {ended:?}");
        assert!(ended.stderr.contains("Usage:"), "{extra}: {}", ended.stderr);
    }
}

#[test]
fn client_urls_must_be_advertised() {
    let lone = SingleMember::new();
    let client = lone.spec.client_url();
    let ended = Server::start(&lone.scratch, ["--listen-client-urls", &client]).wait();
    let message = "--advertise-client-urls is required when --listen-client-urls is set explicitly";
    assert_refused("no advertised URL", &ended, 1, message);
}

#[test]
fn only_one_kind_of_bootstrap_is_allowed() {
    let lone = SingleMember::new();
    let ended = run(&lone, &["--discovery", "http://127.0.0.1:9/v2/keys/discovery/token"]);
    assert_refused("static and discovery", &ended, 1, "multiple discovery or bootstrap flags are set");

    let mut arguments = lone.arguments();
    arguments.truncate(arguments.len() - 6);
    assert!(arguments.iter().all(|word| word != "--initial-cluster"), "{arguments:?}");
    let discovery = ["--initial-cluster-state", "existing", "--discovery", "http://127.0.0.1:9/token"];
    arguments.extend(discovery.map(str::to_owned));
    let message = "discovery URL should not be set when joining existing initial cluster";
    let ended = Server::start(&lone.scratch, arguments).wait();
    assert_refused("discovery of an existing cluster", &ended, 1, message);
}

#[test]
fn a_flag_and_its_variable() {
    let lone = SingleMember::new();
    let ended = Server::start_with(&lone.scratch, lone.arguments(), &[("ETCD_NAME", "other")]).wait();
    let message =
        r#"conflicting environment variable "ETCD_NAME" is shadowed by corresponding command-line flag"#;
    // The Go zap logger escapes the quotes.
    let ended = Ended { stderr: ended.stderr.replace("\\\"", "\""), ..ended };
    assert_refused("flag and variable", &ended, 1, message);
}

#[test]
fn an_unknown_variable() {
    let lone = SingleMember::new();
    let mut server = Server::start_with(&lone.scratch, lone.arguments(), &[("ETCD_FOO", "x")]);
    lone.wait_for_health(&mut server);
    server.wait_for_output("unrecognized environment variable ETCD_FOO=x");
}

#[test]
fn a_port_in_use() {
    let lone = SingleMember::new();
    for port in [lone.spec.peer_port, lone.spec.client_port] {
        let _taken = TcpListener::bind(("127.0.0.1", port)).unwrap();
        let ended = run(&lone, &[]);
        assert_refused("a port in use", &ended, 1, &format!("127.0.0.1:{port}"));
        assert!(ended.stderr.to_lowercase().contains("address already in use"), "{}", ended.stderr);
    }
    lone.start();
}

#[test]
fn configuration_files() {
    let lone = SingleMember::new();
    let start = |path: &str| Server::start(&lone.scratch, ["--config-file", path]);
    assert_refused("no file", &start("/no/such/etcd.yml").wait(), 1, "/no/such/etcd.yml");
    assert_refused("a directory", &start("/proc").wait(), 1, if is_go_3_4() { "directory" } else { "/proc" });

    let write = |name: &str, text: &str| {
        let path = lone.scratch.join(name);
        std::fs::write(&path, text).unwrap();
        path.display().to_string()
    };
    for (what, text) in [
        ("torn.yml", "name: [infra0\nlisten"),
        ("list.yml", "- name\n- infra0\n"),
        ("type.yml", "snapshot-count: many\n"),
        ("binary.yml", "\u{1}\u{2}name: \u{0}"),
    ] {
        let ended = start(&write(what, text)).wait();
        assert_refused(what, &ended, 1, "");
        if !is_go_3_4() {
            let human = ended.human_lines().join("\n");
            let named = human.contains(what) || human.contains("snapshot-count");
            assert!(named, "{what}: the error contains neither the file nor the key: {human}");
        }
    }
}

#[test]
fn unknown_keys_of_a_file_are_reported() {
    if is_go_3_4() {
        eprintln!("NOT TESTED: unknown keys: 3.4 ignores them");
        return;
    }
    let lone = SingleMember::new();
    let spec = &lone.spec;
    let text = format!(
        "name: infra0\ndata-dir: {}\nlisten-peer-urls: {p}\ninitial-advertise-peer-urls: {p}\n\
         listen-client-urls: {c}\nadvertise-client-urls: {c}\ninitial-cluster: infra0={p}\nno-such-key: 1\n",
        spec.data_dir.display(),
        p = spec.peer_url(),
        c = spec.client_url(),
    );
    let path = lone.scratch.join("etcd.yml");
    std::fs::write(&path, text).unwrap();
    let mut server = Server::start(&lone.scratch, ["--config-file".into(), path]);
    server.wait_for_output("no-such-key");
}

#[test]
fn flags_of_missing_features_are_refused() {
    if is_go_3_4() {
        eprintln!("NOT TESTED: flags of missing features: 3.4 has these features");
        return;
    }
    let lone = SingleMember::new();
    for (flag, value) in [("proxy", "on"), ("experimental-enable-v2v3", "/v2")] {
        let set = format!("--{flag}={value}");
        let ended = run(&lone, &[&set]);
        assert_eq!(ended.code, Some(1), "{set}: {ended:?}");
        let named = ended.human_lines().iter().any(|line| line.contains(flag));
        assert!(named, "{set}: {}", ended.stderr);
    }
}
