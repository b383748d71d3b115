//! Damages random places of random files, of one member at a time.
//!
//! `ETCD_IT_SEED=n` repeats the choices. The content of the files still depends on the scheduling of processes.

use std::path::Path;

use etcd_it::{FOUND_CORRUPTION, seeded};
use rand::rngs::StdRng;
use rand::seq::IndexedRandom as _;
use rand::{Rng as _, RngCore as _, SeedableRng as _};

use super::layout::{self, PAGE};
use super::round::{Round, State};
use super::trial::{AUTOPILOT, SCRUB, Trial};
use super::{REPAIRED, THREE, files};

/// The number of damages in the suite.
const DAMAGES: usize = 4;
/// The number of damages after which the responses are judged, and a new cluster begins. The search for a linear order
/// needs a short history.
const PER_CLUSTER: usize = 20;

#[derive(Debug, Clone, Copy)]
enum Kind {
    FlippedBit,
    Zeros,
    Noise,
    Cut,
    Removed,
}

const KINDS: [(Kind, u32); 5] =
    [(Kind::FlippedBit, 4), (Kind::Zeros, 2), (Kind::Noise, 2), (Kind::Cut, 1), (Kind::Removed, 1)];

#[test]
fn random_damage_heals() {
    let named = std::env::var("ETCD_IT_DAMAGES");
    let count = named.map_or(DAMAGES, |count| count.parse().expect("ETCD_IT_DAMAGES is a number"));
    let mut random = seeded();
    for first in (0..count).step_by(PER_CLUSTER) {
        let Some(mut trial) = Trial::start(&[AUTOPILOT, SCRUB, "--snapshot-count=300"]) else { return };
        for number in first..count.min(first + PER_CLUSTER) {
            eprintln!("damage {} of {count}", number + 1);
            // With its own generator, a round cannot change the choices of the later ones.
            run(&mut trial, &mut StdRng::seed_from_u64(random.random()));
        }
        trial.judge();
    }
}

fn run(trial: &mut Trial, random: &mut StdRng) {
    let victim = random.random_range(0..3);
    let state = if random.random() { State::Running } else { State::Stopped };
    let round = Round::begin(trial, victim);
    trial.wait_for_commit(victim);
    let mut is_log = false;
    round.in_state(trial, state, |trial| {
        let path = choose_file(&trial.data_dir(victim), random);
        is_log = layout::is_log_segment(&path);
        eprint!("{state:?}: ");
        damage(&path, random);
    });
    wait_until_scrubbed(trial, &round);
    if state == State::Running {
        // Only a start reads the small files.
        round.in_state(trial, State::Stopped, |_| {});
        trial.wait_for_sample(victim);
    }
    let ids = trial.voters();
    for index in THREE.into_iter().filter(|index| *index != victim || !is_log) {
        assert_eq!(ids[index], round.ids[index], "member {index} had a whole log");
    }
    eprintln!("noticed: {}, new id: {}", round.has_noticed(), ids != round.ids);
    round.end(trial);
}

/// Chooses the database, a value segment, a segment of the log, or any file.
fn choose_file(data_dir: &Path, random: &mut StdRng) -> std::path::PathBuf {
    let candidates = match random.random_range(0..4) {
        0 => vec![data_dir.join(layout::DATABASE)],
        1 => files::below(&data_dir.join(layout::VALUES)),
        2 => layout::log_segments(data_dir),
        _ => files::below(data_dir),
    };
    candidates.choose(random).unwrap().clone()
}

fn damage(path: &Path, random: &mut StdRng) {
    let kind = KINDS.choose_weighted(random, |(_, weight)| *weight).unwrap().0;
    let is_log = layout::is_log_segment(path);
    let length = if is_log { layout::end_of_records(path) } else { path.metadata().unwrap().len() };
    let offset = (random.random::<f64>() * length as f64) as u64;
    let size = *[512, PAGE as u64].choose(random).unwrap();
    let start = offset / size * size;
    let mut block = vec![0; size.min(length - start) as usize];
    eprintln!("{kind:?} at byte {offset} of {length} in {}", path.display());
    match kind {
        Kind::Removed => std::fs::remove_file(path).unwrap(),
        _ if length == 0 => {}
        Kind::FlippedBit => files::flip(path, offset, random.random_range(0..8)),
        Kind::Zeros => files::overwrite(path, start, &block),
        Kind::Noise => {
            random.fill_bytes(&mut block);
            files::overwrite(path, start, &block);
        }
        Kind::Cut => files::truncate(path, offset),
    }
}

/// Waits until the victim has read all its data after the damage, or has repaired it. Reads the sample meanwhile.
fn wait_until_scrubbed(trial: &Trial, round: &Round) {
    let mut scrubs_before = None;
    trial.wait("a scrub or a repair", |trial| {
        let (read, output) = (trial.read_sample(round.victim), round.output(round.victim));
        let scrubs = output.matches("completed a scrub").count();
        let is_done = match output.rsplit_once(FOUND_CORRUPTION) {
            Some((_, later)) => later.contains(REPAIRED),
            // The first one may have begun before the damage.
            None => scrubs >= *scrubs_before.get_or_insert(scrubs) + 2,
        };
        if is_done { read } else { Err(output) }
    });
}
