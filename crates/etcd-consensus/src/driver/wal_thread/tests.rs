use std::sync::mpsc::{Receiver, channel};
use std::sync::{Arc, Mutex};

use etcd_proto::raftpb;
use etcd_wal::{AppendError, ReleaseError};

use super::{Job, WalThread};
use crate::driver::apply_thread;
use crate::driver::log::{Appended, Log, Round};
use crate::driver::outbox::Outbox;
use crate::driver::shared::Shared;
use crate::{Leadership, Persist};

struct NoOutbox;

impl Outbox<()> for NoOutbox {
    fn send(&self, _: Vec<raftpb::Message>) {}

    fn send_snapshot(&self, _: raftpb::Message, (): ()) {}
}

/// A log that records its calls, and the installations that were passed on before each.
struct RecordingLog {
    passed_on: Receiver<apply_thread::Job>,
    seen: Arc<Mutex<Vec<String>>>,
}

impl RecordingLog {
    fn record(&self, call: String) {
        let installs = self.passed_on.try_iter().map(|job| match job {
            apply_thread::Job::Install(snapshot) => format!("install {}", snapshot.index),
            other => panic!("{other:?}"),
        });
        self.seen.lock().unwrap().extend(installs.chain([call]));
    }
}

impl Log for RecordingLog {
    fn append(&mut self, rounds: &[Round<'_>], _: bool) -> Result<Appended, AppendError> {
        self.record(format!("append {}", rounds.len()));
        Ok(Appended::default())
    }

    fn save_mark(&mut self, mark: &raftpb::SnapshotMetadata) -> Result<Appended, AppendError> {
        self.record(format!("mark {}", mark.index));
        Ok(Appended::default())
    }

    fn release_to(&mut self, index: u64) -> Result<(), ReleaseError> {
        self.record(format!("release {index}"));
        Ok(())
    }
}

#[test]
fn a_snapshot_is_installed_after_all_earlier_rounds_and_its_mark_are_durable() {
    let (jobs, jobs_end) = channel();
    let (apply, passed_on) = channel();
    let round = |round| Job::Round(Persist { round, must_sync: true, ..Persist::default() });
    let snapshot = raftpb::SnapshotMetadata { index: 9, term: 1, conf_state: None };
    for job in [round(1), round(2), Job::Install(snapshot), round(3), Job::Installed { index: 9 }] {
        jobs.send(job).unwrap();
    }
    drop(jobs);
    let seen = Arc::new(Mutex::new(Vec::new()));
    let thread = WalThread {
        log: RecordingLog { passed_on, seen: seen.clone() },
        jobs: jobs_end,
        apply,
        outbox: Arc::new(NoOutbox),
        shared: Arc::new(Shared::new(Leadership::default(), 0)),
    };
    thread.run().unwrap();
    assert_eq!(*seen.lock().unwrap(), ["append 2", "mark 9", "install 9", "append 1", "release 9"]);
}
