//! Runs every command of `docs/clustering.md`, `docs/operations.md` and `docs/migration.md`.

use etcd_it::{foreign, is_go_3_4, peer_etcd};

use super::document::{Section, Step, read, sections};
use super::ground::Ground;
use super::machines::{Machines, Running, is_server};

#[test]
fn every_command_of_the_document() {
    run_document(Ground::best);
}

/// Runs the document on loopback too, because some machines have no network namespaces.
#[test]
fn every_command_of_the_document_on_loopback() {
    run_document(Ground::loopback);
}

fn run_document(ground: fn() -> Ground) {
    if is_go_3_4() {
        eprintln!("NOT TESTED: the document: it describes this server, not Go's etcd");
        return;
    }
    if ["etcdctl", "curl", "openssl"].into_iter().any(|program| foreign(program).is_none()) {
        return;
    }
    let mut machines = Machines::new(ground());
    for section in sections(&read("clustering.md")).iter().filter(|section| !is_about_autopilot(section)) {
        run(&mut machines, section);
    }
}

/// These sections need the `etcdctl` of this workspace. The members get shorter times than in the document.
#[test]
fn the_commands_for_the_autopilot() {
    if is_go_3_4() {
        eprintln!("NOT TESTED: the document: it describes this server, not Go's etcd");
        return;
    }
    let mut machines = Machines::new(Ground::best());
    machines.use_own_tools();
    machines.variables.push(("ETCD_STABILIZATION_TIME".to_owned(), "1s".to_owned()));
    let sections: Vec<_> = sections(&read("clustering.md")).into_iter().filter(is_about_autopilot).collect();
    assert_eq!(sections.len(), 2);
    for section in &sections {
        assert!(section.steps.iter().all(|step| !step.script.contains(" member ")), "{section:?}");
        run(&mut machines, section);
    }
}

fn is_about_autopilot(section: &Section) -> bool {
    section.steps.iter().any(|step| step.script.contains("--cluster-size"))
}

/// Runs the document with the tools of this workspace. `systemctl stop etcd` stops the server that was
/// started on that host.
#[test]
fn the_life_of_a_cluster() {
    if is_go_3_4() {
        eprintln!("NOT TESTED: the document: it describes this server, not Go's etcd");
        return;
    }
    run_with_own_tools("operations.md", 30);
}

/// Runs the document with a Go etcd of version 3.5 or later as `etcd-go`.
#[test]
fn a_cluster_of_go_etcd_can_be_migrated_in_both_directions() {
    if peer_etcd().is_some() && foreign("curl").is_some() {
        run_with_own_tools("migration.md", 50);
    }
}

/// Runs a document that has more than `least` steps.
fn run_with_own_tools(document: &str, least: usize) {
    let mut machines = Machines::new(Ground::best());
    machines.use_own_tools();
    let document = read(document);
    let endpoints = document.lines().find_map(|line| line.strip_prefix("export ETCDCTL_ENDPOINTS="));
    let endpoints = machines.ground.here("infra0", endpoints.expect("the document names the endpoints"));
    machines.variables.push(("ETCDCTL_ENDPOINTS".to_owned(), endpoints));
    let sections = sections(&document);
    assert!(sections.iter().map(|section| section.steps.len()).sum::<usize>() > least);
    for section in sections {
        run(&mut machines, &section);
    }
}

/// Runs all steps of a section. Its servers stop at the end, and each section begins with empty hosts.
fn run(machines: &mut Machines, section: &Section) {
    let mut running: Vec<(String, Running)> = Vec::new();
    // A token in the document, and the real token that replaces it.
    let mut token: Option<(String, String)> = None;
    for step in &section.steps {
        let mut step = step.clone();
        if let Some((theirs, ours)) = &token {
            step.script = step.script.replace(theirs, ours);
        }
        let what = format!("{}: {} on {}", section.title, step.script, step.host);
        let expected = step.expected.as_deref().map(|text| machines.ground.here(&step.host, text));
        if step.script == "systemctl stop etcd" {
            let at = running.iter().position(|(host, _)| *host == step.host);
            running.remove(at.unwrap_or_else(|| panic!("{what}: no server runs there"))).1.stop();
        } else if !is_server(&step.script) {
            match (expected.as_deref(), expected.as_deref().and_then(token_in)) {
                (Some(expected), Some(theirs)) => {
                    let said = machines.run(&step.host, &step.script);
                    let ours = token_in(&said).unwrap_or_else(|| panic!("{what}: {said}"));
                    assert_eq!(said.replace(&ours, ""), expected.replace(&theirs, ""), "{what}");
                    token = Some((theirs, ours));
                }
                (Some(expected), None) => machines.run_until(&step.host, &step.script, expected),
                (None, _) => drop(machines.run(&step.host, &step.script)),
            }
        } else if let Some(expected) = expected {
            refused(machines.start(&step.host, &step.script), &step, &expected, &what);
        } else {
            running.push((step.host.clone(), machines.start(&step.host, &step.script)));
        }
    }
    drop(running);
    machines.empty();
}

/// Returns the token in a discovery URL: its last part.
fn token_in(text: &str) -> Option<String> {
    let (_, token) = text.trim_end().rsplit_once('/')?;
    let is_hex = token.bytes().all(|byte| byte.is_ascii_hexdigit());
    (is_hex && [32, 40].contains(&token.len()) && text.starts_with("http")).then(|| token.to_owned())
}

/// Checks that the server ends with exit code 1 and prints the expected error. If the expected text is a
/// warning, the server must print it and keep running.
fn refused(mut running: Running, step: &Step, expected: &str, what: &str) {
    if !expected.starts_with("etcd: ") {
        return running.wait_for_output(expected.lines().next().unwrap_or_default());
    }
    let code = running.exit_code();
    let output = running.log();
    assert_eq!(code, Some(1), "{what}: {output}");
    let human: Vec<&str> = output.lines().filter(|line| !line.starts_with('{')).collect();
    let expected: Vec<&str> = expected.lines().collect();
    assert_eq!(human.get(..expected.len()), Some(&expected[..]), "{what} on {}", step.host);
}
