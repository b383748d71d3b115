//! One damage of one member, from its preparation until the cluster is healthy again.

use std::fs::{self, File};
use std::io::{Read as _, Seek as _, SeekFrom};
use std::path::PathBuf;
use std::time::Instant;

use etcd_it::FOUND_CORRUPTION;
use etcd_testkit::Readiness;

use super::damage::{Damage, Earlier, Outcome};
use super::layout::{self, PAGE, REPAIRS};
use super::trial::{LEARNER, Trial};
use super::{REPAIRED, THREE, files, operator, sample};

/// The state of a member while its files are damaged.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum State {
    Running,
    /// It was killed, and is started afterwards.
    Stopped,
}

pub(super) struct Round {
    pub(super) victim: usize,
    /// The ids of the voters before the damage.
    pub(super) ids: Vec<u64>,
    /// The output file of each member, and its length before the damage.
    outputs: Vec<(PathBuf, u64)>,
    log_offset: u64,
    begun: Instant,
}

impl Round {
    /// Begins a round in a healthy cluster. The earlier repairs of the victim do not count for its limit.
    pub(super) fn begin(trial: &mut Trial, victim: usize) -> Self {
        let _there_or_not = fs::remove_file(trial.data_dir(victim).join(REPAIRS));
        Self::begin_within_limit(trial, victim)
    }

    /// Like [`begin`](Self::begin), but the earlier repairs count.
    pub(super) fn begin_within_limit(trial: &mut Trial, victim: usize) -> Self {
        let (begun, ids) = (Instant::now(), trial.voters());
        let logs = trial.load.cluster.members().iter().map(|member| member.log().to_owned());
        let outputs = logs.map(|log| (log.clone(), log.metadata().unwrap().len())).collect();
        Self { victim, ids, outputs, log_offset: 0, begun }
    }

    /// Prepares the damage, and applies it.
    pub(super) fn inflict(&mut self, trial: &mut Trial, damage: Damage, state: State) {
        eprintln!("{damage:?} of member {}, {state:?}", self.victim);
        self.prepare(trial, damage);
        trial.wait_for_commit(self.victim);
        self.in_state(trial, state, |trial| self.apply(trial, damage));
    }

    /// Runs `action` while the victim changes no file.
    pub(super) fn in_state(&self, trial: &mut Trial, state: State, action: impl FnOnce(&Trial)) {
        match state {
            State::Running => trial.while_paused(self.victim, || action(trial)),
            State::Stopped => {
                trial.kill(self.victim);
                action(trial);
                trial.launch(self.victim);
            }
        }
    }

    /// Makes the copy that the damage needs, and notes the end of the log. Returns when the victim has moved on.
    pub(super) fn prepare(&mut self, trial: &Trial, damage: Damage) {
        let (victim, data_dir) = (self.victim, trial.data_dir(self.victim));
        let copy =
            |of| trial.while_paused(of, || files::copy(&trial.data_dir(of), &trial.scratch.join("copy")));
        match damage {
            Damage::OlderDatabase => copy(victim),
            Damage::OlderDirectory => {
                copy(victim);
                self.others().for_each(|witness| trial.wait_for_floor(witness, victim, self.ids[victim]));
            }
            Damage::DirectoryOfPeer => copy((victim + 1) % 3),
            Damage::MissingLogSegment => {
                while layout::log_segments(&data_dir).len() < 2 {
                    sample::append_entry(&trial.runtime, &trial.url(victim), 1_400_000);
                }
            }
            Damage::FlippedLog | Damage::ZeroedLogSector | Damage::CutLog => {
                let segment = layout::log_segments(&data_dir).pop().unwrap();
                self.log_offset = layout::end_of_records(&segment);
                sample::append_entry(&trial.runtime, &trial.url(victim), PAGE);
                sample::append_entry(&trial.runtime, &trial.url(victim), 0);
            }
            _ => {}
        }
    }

    /// Applies a damage that is prepared.
    pub(super) fn apply(&self, trial: &Trial, damage: Damage) {
        let earlier = Earlier { log_offset: self.log_offset, copy: &trial.scratch.join("copy") };
        damage.apply(&trial.data_dir(self.victim), &earlier);
    }

    /// Returns the voters that are not damaged.
    pub(super) fn others(&self) -> impl Iterator<Item = usize> {
        THREE.into_iter().filter(|index| *index != self.victim)
    }

    /// Returns what a member has printed in this round.
    pub(super) fn output(&self, index: usize) -> String {
        let ((path, start), mut bytes) = (&self.outputs[index], Vec::new());
        let mut file = File::open(path).unwrap();
        file.seek(SeekFrom::Start(*start)).and_then(|_| file.read_to_end(&mut bytes)).unwrap();
        String::from_utf8_lossy(&bytes).into_owned()
    }

    pub(super) fn has_noticed(&self) -> bool {
        self.output(self.victim).contains(FOUND_CORRUPTION)
    }

    /// Waits until the victim prints `text`. Nothing reads the sample meanwhile.
    pub(super) fn wait_for_output(&self, trial: &Trial, text: &str) {
        trial.wait(&format!("member {} to print {text:?}", self.victim), |_| {
            let output = self.output(self.victim);
            if output.contains(text) { Ok(()) } else { Err(output) }
        });
    }

    /// Waits until the victim is not ready, with a reason that contains `text`. Checks that it is live.
    pub(super) fn wait_for_reason(&self, trial: &Trial, text: &str) {
        let probe = trial.load.cluster.member(self.victim).probe();
        trial.wait(&format!("member {} to report {text:?}", self.victim), |_| match probe.readiness() {
            Ok(Readiness::NotReady(reason)) if reason.contains(text) => Ok(()),
            other => Err(format!("{other:?}")),
        });
        assert!(probe.is_live().unwrap());
    }

    /// Waits until the cluster is healthy, and checks how it has become so. Reads the sample from the victim meanwhile.
    pub(super) fn heal(self, trial: &mut Trial, outcome: Outcome) {
        let victim = self.victim;
        let gets_new_id = matches!(outcome, Outcome::NewId | Outcome::Newcomer);
        let must_notice = matches!(outcome, Outcome::NewId | Outcome::NewDatabase);
        let needs_operator = gets_new_id && !trial.has_autopilot();
        if needs_operator {
            operator::replace(trial, &self, outcome);
        }
        trial.wait(&format!("member {victim} to heal: {outcome:?}"), |trial| {
            let (read, output) = (trial.read_sample(victim), self.output(victim));
            if must_notice && !needs_operator && !output.contains(REPAIRED) { Err(output) } else { read }
        });
        let ids = trial.voters();
        assert_eq!(
            THREE.map(|index| ids[index] != self.ids[index]),
            THREE.map(|index| index == victim && gets_new_id)
        );
        assert_eq!(self.has_noticed(), must_notice, "{}", self.output(victim));
        self.end(trial);
    }

    /// Checks that the damage has not spread, and that nothing is left of the repair.
    pub(super) fn end(self, trial: &Trial) {
        for other in self.others() {
            assert!(!self.output(other).contains(FOUND_CORRUPTION), "{}", self.output(other));
        }
        trial.wait("the kept files to be deleted", |trial| {
            let kept = layout::kept_files(&trial.data_dir(self.victim));
            if kept.is_empty() { Ok(()) } else { Err(format!("{kept:?}")) }
        });
        if self.victim == LEARNER {
            assert!(trial.load.cluster.member(LEARNER).probe().metrics().unwrap().is_learner());
        }
        trial.load.wait_for_responses(6);
        eprintln!("healthy after {} ms", self.begun.elapsed().as_millis());
    }
}
