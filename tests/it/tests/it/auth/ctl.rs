//! Compares the commands of `etcdctl` for users and roles with those of Go's etcd: the output must be the
//! same.

use etcd_it::{Ctl, DEADLINE, Reply, TestCluster, cluster, foreign, is_go_3_4, start};
use etcd_testkit::{Cluster, wait_until};

/// One command for each line. The text after `<` is the standard input.
const SCRIPT: &[&str] = &[
    "auth disable",
    "user list",
    "role list",
    "user get ann",
    "role get letters",
    "auth enable",
    "user add root:r00t-s3cret",
    "user add root:again",
    "user add ann:ann-s3cret",
    "user add bob --interactive=false < bob-s3cret\n",
    "user add eve --no-password",
    "user add :x",
    "user grant-role root root",
    "user grant-role ann letters",
    "role add letters",
    "role add letters",
    "role add numbers",
    "role add root",
    "role grant-permission letters readwrite a",
    "role grant-permission letters read b d",
    "role grant-permission letters write pre/ --prefix",
    "role grant-permission letters read z --from-key",
    "role grant-permission letters readwrite b d",
    "role grant-permission none read b",
    "role grant-permission numbers readwrite 1 2",
    "role get letters",
    "role get root",
    "role list",
    "user grant-role ann letters",
    "user grant-role ann letters",
    "user grant-role ann numbers",
    "user grant-role nobody letters",
    "user grant-role ann none",
    "user get ann",
    "user get ann --detail",
    "user get nobody",
    "user list",
    "user revoke-role ann root",
    "user revoke-role nobody letters",
    "put a 1",
    "put b 1",
    "put pre/1 1",
    "put y 1",
    "auth enable",
    // Without a user.
    "get a",
    "put a 2",
    "del a",
    "user list",
    "auth disable",
    "member list",
    "compact 3",
    "endpoint status --write-out=fields",
    // Wrong credentials.
    "--user=root:wrong get a",
    "--user=nobody:x get a",
    "--user=eve:x get a",
    "--user=root:r00t-s3cret get a",
    "--user=root --password=r00t-s3cret get a",
    // As ann.
    "--user=ann:ann-s3cret get a",
    "--user=ann:ann-s3cret put a 3",
    "--user=ann:ann-s3cret put a 4 --prev-kv",
    "--user=ann:ann-s3cret get b",
    "--user=ann:ann-s3cret put b 3",
    "--user=ann:ann-s3cret get b d",
    "--user=ann:ann-s3cret get b e",
    "--user=ann:ann-s3cret get c --from-key",
    "--user=ann:ann-s3cret get z --from-key",
    "--user=ann:ann-s3cret get pre/1",
    "--user=ann:ann-s3cret put pre/1 2",
    "--user=ann:ann-s3cret put pre/1 2 --prev-kv",
    "--user=ann:ann-s3cret del pre/1 --prev-kv",
    "--user=ann:ann-s3cret del pre/1",
    "--user=ann:ann-s3cret del pre/ --prefix",
    "--user=ann:ann-s3cret del y",
    "--user=ann:ann-s3cret get --prefix ''",
    "--user=ann:ann-s3cret txn < value(\"a\") = \"4\"\n\nget a\n\nget b\n\n",
    "--user=ann:ann-s3cret txn < value(\"y\") = \"4\"\n\nget a\n\nget b\n\n",
    "--user=ann:ann-s3cret txn < value(\"a\") = \"4\"\n\nget a\n\nput y 1\n\n",
    "--user=ann:ann-s3cret txn < value(\"a\") = \"4\"\n\nput a 5\n\ndel y\n\n",
    "--user=ann:ann-s3cret user list",
    "--user=ann:ann-s3cret user get ann",
    "--user=ann:ann-s3cret user get root",
    "--user=ann:ann-s3cret role get letters",
    "--user=ann:ann-s3cret role get root",
    "--user=ann:ann-s3cret role list",
    "--user=ann:ann-s3cret role add mine",
    "--user=ann:ann-s3cret user delete bob",
    "--user=ann:ann-s3cret auth disable",
    "--user=bob:bob-s3cret get a",
    // As root.
    "--user=root:r00t-s3cret put y 2",
    "--user=root:r00t-s3cret get --prefix ''",
    "--user=root:r00t-s3cret user list",
    "--user=root:r00t-s3cret user get ann",
    "--user=root:r00t-s3cret role list",
    "--user=root:r00t-s3cret role get letters",
    "--user=root:r00t-s3cret role get root",
    "--user=root:r00t-s3cret role revoke-permission letters b d",
    "--user=root:r00t-s3cret role revoke-permission letters b d",
    "--user=root:r00t-s3cret role revoke-permission letters z --from-key",
    "--user=root:r00t-s3cret role revoke-permission letters pre/ --prefix",
    "--user=root:r00t-s3cret role get letters",
    "--user=ann:ann-s3cret get b",
    "--user=root:r00t-s3cret user passwd ann --interactive=false < new-s3cret\n",
    "--user=ann:ann-s3cret get a",
    "--user=ann:new-s3cret get a",
    "--user=root:r00t-s3cret user passwd nobody --interactive=false < new-s3cret\n",
    "--user=root:r00t-s3cret user revoke-role ann letters",
    "--user=ann:new-s3cret get a",
    "--user=root:r00t-s3cret user revoke-role root root",
    "--user=root:r00t-s3cret user delete root",
    "--user=root:r00t-s3cret role delete root",
    "--user=root:r00t-s3cret role delete letters",
    "--user=root:r00t-s3cret role delete letters",
    "--user=root:r00t-s3cret user delete bob",
    "--user=root:r00t-s3cret user delete bob",
    "--user=bob:bob-s3cret get a",
    "--user=root:r00t-s3cret auth enable",
    "--user=root:r00t-s3cret auth disable",
    "get a",
    "user delete root",
    "role delete root",
    "user list",
];

/// Returns the output of each line of the script.
fn run_script(ctl: &Ctl, urls: &[String]) -> Vec<(String, Reply)> {
    SCRIPT
        .iter()
        .map(|line| {
            let (command, input) = line.split_once(" < ").unwrap_or((line, ""));
            let words: Vec<&str> =
                command.split(' ').map(|word| if word == "''" { "" } else { word }).collect();
            let response = ctl.run_with_input(&words, input);
            match (&words[..], response.code) {
                ([.., "auth", "enable"], Some(0)) => {
                    read_everywhere(urls, &["--user=root:r00t-s3cret", "get", "a"])
                }
                ([.., "auth", "disable"], Some(0)) => read_everywhere(urls, &["get", "a"]),
                _ => {}
            }
            ((*line).to_owned(), response)
        })
        .collect()
}

/// A member checks some commands without the others. So wait until each member knows whether authentication is on.
fn read_everywhere(urls: &[String], read: &[&str]) {
    for url in urls {
        let ctl = Ctl::new(&[url]).expect("etcdctl is installed");
        let applied = wait_until("a member to apply the change", DEADLINE, || match ctl.run(read) {
            Reply { code: Some(0), .. } => Ok(()),
            refused => Err(refused.stderr),
        });
        applied.unwrap();
    }
}

fn one_of_go() -> Option<Cluster> {
    let binary = foreign("etcd")?;
    Some(Cluster::builder(binary).members(1).start().unwrap_or_else(|error| panic!("{error}")))
}

/// A login of a user without a password. etcd returns this reason, and so reveals that the user exists.
const NO_PASSWORD: &str = "--user=eve:x get a";

/// Returns whether the output of 3.4 and this server is the same.
fn is_comparable(line: &str) -> bool {
    // 3.4 allows all users to list members, to compact and to read the status. It shows no permissions of the
    // role root.
    const NEWER: &[&str] = &["member list", "compact 3", "endpoint status --write-out=fields"];
    !NEWER.contains(&line) && line != NO_PASSWORD && !line.ends_with("role get root")
}

#[test]
fn every_command_has_the_output_of_go_etcd() {
    if is_go_3_4() {
        eprintln!("NOT TESTED: the binary is a Go etcd");
        return;
    }
    let ours: TestCluster = start(cluster(3));
    let (Some(ctl), Some(theirs)) = (Ctl::new(&ours.client_urls()), one_of_go()) else { return };
    let other = Ctl::new(&theirs.client_urls()).expect("etcdctl is installed");
    let (ours, theirs) = (run_script(&ctl, &ours.client_urls()), run_script(&other, &theirs.client_urls()));
    let pairs =
        ours.iter().zip(&theirs).filter(|((line, our), (_, their))| is_comparable(line) && our != their);
    let differences: Vec<String> = pairs
        .map(|((line, our), (_, their))| format!("etcdctl {line}\n  ours:   {our:?}\n  theirs: {their:?}"))
        .collect();
    assert!(differences.is_empty(), "{}", differences.join("\n"));
    let said = |line: &str| {
        let found = ours.iter().find(|(played, _)| played == line);
        found.map(|(_, response)| response.stderr.clone()).unwrap_or_default()
    };
    assert!(said("member list").contains("etcdserver: user name is empty"));
    assert!(said("compact 3").contains("etcdserver: user name is empty"));
    assert!(!said(NO_PASSWORD).is_empty());
    assert_eq!(
        said(NO_PASSWORD),
        said("--user=nobody:x get a"),
        "the error must not reveal that the user exists"
    );
}

#[test]
fn no_secret_is_logged() {
    let ours = start(cluster(1).argument("--log-level=debug"));
    let Some(ctl) = Ctl::new(&ours.client_urls()) else { return };
    let _responses = run_script(&ctl, &ours.client_urls());
    let log = std::fs::read_to_string(ours.member(0).log()).unwrap();
    for secret in ["s3cret", "$2a$"] {
        assert!(!log.contains(secret), "the log shows {secret:?}");
    }
}
