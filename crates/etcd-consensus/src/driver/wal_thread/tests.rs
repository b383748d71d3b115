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

/// The number of rounds in a write, and the snapshot that was passed on since the last one.
type Append = (usize, Option<raftpb::SnapshotMetadata>);

/// A log that records, for each append, which installation was passed on before it.
struct RecordingLog {
    passed_on: Receiver<apply_thread::Job>,
    seen: Arc<Mutex<Vec<Append>>>,
}

impl Log for RecordingLog {
    fn append(&mut self, rounds: &[Round<'_>], _: bool) -> Result<Appended, AppendError> {
        let installed = self.passed_on.try_recv().ok().map(|job| match job {
            apply_thread::Job::Install(snapshot) => snapshot,
            other => panic!("{other:?}"),
        });
        self.seen.lock().unwrap().push((rounds.len(), installed));
        Ok(Appended::default())
    }

    fn save_mark(&mut self, _: &raftpb::SnapshotMetadata) -> Result<Appended, AppendError> {
        Ok(Appended::default())
    }

    fn release_to(&mut self, _: u64) -> Result<(), ReleaseError> {
        Ok(())
    }
}

#[test]
fn a_snapshot_is_installed_after_all_earlier_rounds_are_durable() {
    let (jobs, jobs_end) = channel();
    let (apply, passed_on) = channel();
    let round = |round| Job::Round(Persist { round, must_sync: true, ..Persist::default() });
    let snapshot = raftpb::SnapshotMetadata { index: 9, term: 1, conf_state: None };
    for job in [round(1), round(2), Job::Install(snapshot.clone()), round(3)] {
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
    assert_eq!(*seen.lock().unwrap(), [(2, None), (1, Some(snapshot))]);
}
