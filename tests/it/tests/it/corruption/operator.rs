//! Without `--cluster-size`, a member that cannot keep its id stops, and an operator replaces it.

use std::process::Command;

use etcd_it::{Reply, etcdctl};

use super::damage::Outcome;
use super::round::Round;
use super::trial::Trial;

/// Waits until the victim has stopped, and runs the commands that it has printed. Starts it as a new member.
pub(super) fn replace(trial: &mut Trial, round: &Round, outcome: Outcome) {
    let victim = round.victim;
    // The flags of a new cluster give an empty member its very first id. It ends normally if that one is removed.
    let code = trial.load.cluster.wait_for_end(victim).unwrap().code();
    assert!(code == Some(1) || (code == Some(0) && outcome == Outcome::Newcomer), "{}", round.output(victim));
    if code == Some(0) {
        trial.load.cluster.wipe(victim).unwrap();
    }
    // Another start does not help, not even as a member that was added.
    let first = round.output(victim).len();
    trial.join(victim);
    assert_eq!(trial.load.cluster.wait_for_end(victim).unwrap().code(), Some(1));
    let output = round.output(victim).split_off(first);
    assert!(!output.contains("ready to serve"), "{output}");

    let spec = trial.load.cluster.member(victim).spec();
    let remove = format!("etcdctl member remove {:x}", round.ids[victim]);
    let commands = if outcome == Outcome::Newcomer {
        assert!(output.contains("has already been bootstrapped"), "{output}");
        vec![remove, format!("etcdctl member add {} --peer-urls={}", spec.name, spec.peer_url())]
    } else {
        let is_command = |line: &&str| line.starts_with("  etcdctl ") || line.starts_with("  mv ");
        let printed: Vec<_> = output.lines().filter(is_command).map(|line| line.trim().to_owned()).collect();
        assert!(
            printed.first() == Some(&remove) && output.contains("--initial-cluster-state=existing"),
            "{output}"
        );
        printed
    };
    let endpoints: Vec<_> = round.others().map(|other| trial.url(other)).collect();
    commands.iter().for_each(|command| run(trial, command, &endpoints.join(",")));
    trial.join(victim);
}

/// Runs a command until it has had its effect. Members refuse changes until they have been connected for some seconds,
/// and a change that times out may still be made.
fn run(trial: &Trial, command: &str, endpoints: &str) {
    let path = format!("{}:{}", etcdctl().parent().unwrap().display(), std::env::var("PATH").unwrap());
    trial.wait(command, |_| {
        let mut shell = Command::new("sh");
        shell.args(["-c", command]).env("PATH", &path).env("ETCDCTL_ENDPOINTS", endpoints);
        let reply = Reply::from(shell.output().unwrap());
        let was_made =
            ["member not found", "Peer URLs already exists"].iter().any(|text| reply.stderr.contains(text));
        if reply.code == Some(0) || was_made { Ok(()) } else { Err(reply.stderr) }
    });
}
