//! Failures that are no damage. They must start no repair, and cost no id.

use std::fs::File;
use std::io::{self, ErrorKind, Read as _};
use std::path::Path;
use std::process::Command;

use etcd_it::{FOUND_CORRUPTION, Server, foreign, seeded, server};
use rand::Rng as _;
use rand::seq::SliceRandom as _;

use super::damage::Outcome;
use super::round::Round;
use super::trial::{AUTOPILOT, SCRUB, SHORT_LOG, Trial};
use super::{THREE, sample};

#[test]
fn a_kill_of_all_members_is_no_damage() {
    let Some(mut trial) = Trial::start(&[AUTOPILOT, SCRUB, SHORT_LOG[0], SHORT_LOG[1]]) else { return };
    let (mut random, mut order) = (seeded(), THREE);
    let round = Round::begin(&mut trial, 0);
    for _ in 0..4 {
        trial.load.wait_for_responses(random.random_range(1..40));
        order.shuffle(&mut random);
        order.into_iter().for_each(|index| trial.kill(index));
        order.shuffle(&mut random);
        order.into_iter().for_each(|index| trial.launch(index));
    }
    round.heal(&mut trial, Outcome::Harmless);
    trial.judge();
}

#[test]
fn a_member_with_a_full_disk_returns_when_there_is_room() {
    const VICTIM: usize = 2;
    let Some(unshare) = foreign("unshare") else { return };
    if !Command::new(&unshare).args(["--mount", "true"]).status().unwrap().success() {
        etcd_it::skip("mount namespaces cannot be created");
        return;
    }
    let Some(mut trial) = Trial::start(&[AUTOPILOT, SCRUB]) else { return };
    let round = Round::begin(&mut trial, VICTIM);
    trial.kill(VICTIM);
    let mut member = start_on_a_small_disk(&trial, VICTIM, &unshare);
    trial.wait_for_sample(VICTIM);

    let filler = format!("/proc/{}/root{}/filler", member.id().pid, trial.data_dir(VICTIM).display());
    let filled = io::copy(&mut io::repeat(1).take(1 << 30), &mut File::create(&filler).unwrap());
    assert_eq!(filled.unwrap_err().kind(), ErrorKind::StorageFull);
    // The small writes of the clients may fit into the space that the files already have.
    trial.wait("the member to need more space", |trial| {
        sample::append_entry(&trial.runtime, &trial.url(0), 1_400_000);
        if member.output().contains("the disk is full") { Ok(()) } else { Err("it has enough".to_owned()) }
    });
    round.wait_for_reason(&trial, "the disk is full");
    trial.load.wait_for_responses(20);
    std::fs::remove_file(filler).unwrap();
    member.wait_for_output("the disk has room again");
    round.heal(&mut trial, Outcome::Harmless);
    assert!(!member.output().contains(FOUND_CORRUPTION), "{}", member.output());
    trial.judge();
}

/// Starts a stopped member with its data on a file system that only its process has.
fn start_on_a_small_disk(trial: &Trial, index: usize, unshare: &Path) -> Server {
    let spec = trial.load.cluster.member(index).spec();
    std::fs::rename(spec.data_dir.join("member"), trial.scratch.join("member")).unwrap();
    let script = format!(
        r#"mount -t tmpfs -o size=200M,mode=700 tmpfs {0}; cp -a --sparse=always member {0}; exec "$0" "$@""#,
        spec.data_dir.display()
    );
    let words = ["--mount".into(), "sh".into(), "-ec".into(), script.into(), server().into_os_string()];
    let flags = trial.flags_of(index).into_iter().map(Into::into);
    Server::start_program(
        unshare,
        &trial.scratch,
        words.into_iter().chain(spec.own_arguments()).chain(flags),
        &[],
    )
}
